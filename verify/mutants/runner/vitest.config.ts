import { defaultExclude, defineConfig } from 'vitest/config'
import { bundleSetup, filesEndingWith, nodeSettings, sourceCondition } from '../../../scripts/vitest/settings.ts'

/** Runs a test of any kind that Node.js can load, with the mutant that SYNOD_MUTANT names or the runner provides. */
export default defineConfig({
  test: {
    ...nodeSettings,
    include: filesEndingWith('.test.ts'),
    exclude: [...defaultExclude, '**/*.{chromium,vite,reference}.test.ts'],
    globalSetup: bundleSetup,
    setupFiles: ['verify/mutants/runner/mutant-setup.ts'],
    // The test runs in a thread, so that the runner can count its CPU time. A thread cannot have V8 flags of its own.
    pool: 'threads',
    execArgv: ['-C', sourceCondition],
  },
})
