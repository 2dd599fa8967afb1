import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { bundleSetup, nodeSettings, nodeSetupFiles } from './settings.ts'

/** The tests of `synod/libsql`, as it runs outside Linux: `npm run test:slower-way`. */
export default defineConfig({
  test: {
    ...nodeSettings,
    include: ['packages/synod/src/libsql/**/*.test.ts'],
    // These choose their way themselves, or do not depend on it.
    exclude: ['packages/synod/src/libsql/{transactions,pages,replay,transfer}/**'],
    globalSetup: bundleSetup,
    setupFiles: [...nodeSetupFiles, 'scripts/vitest/small-segments-setup.ts', 'scripts/vitest/slower-way-setup.ts'],
    maxWorkers: availableParallelism() + 1,
    reporters: ['./scripts/vitest/quiet-reporter.ts', './scripts/vitest/summary-reporter.ts'],
  },
})
