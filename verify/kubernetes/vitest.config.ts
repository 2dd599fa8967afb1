import { defineConfig } from 'vitest/config'

/** The checks that need Helm, Kubernetes or Prometheus: `npm run kubernetes:check`. */
export default defineConfig({
  test: {
    include: ['verify/kubernetes/*.check.ts'],
    globalSetup: 'packages/server/test/fixtures/bundled-command.ts',
    pool: 'threads',
    execArgv: ['-C', '@synod/source'],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // The first run downloads the programs.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 100_000, interval: 100 } },
    reporters: ['default', './scripts/vitest/summary-reporter.ts'],
  },
})
