import { defineConfig } from 'vitest/config'
import checks from './vitest.config.ts'

/** main.ts runs one of these files in the cluster's namespaces. */
export default defineConfig({
  test: {
    ...checks.test,
    include: ['verify/kubernetes/{life,web-service}.ts'],
    testTimeout: 1_800_000,
    maxConcurrency: 1,
  },
})
