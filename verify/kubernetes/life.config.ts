import { defineConfig } from 'vitest/config'
import checks from './vitest.config.ts'

/** main.ts runs this in the cluster's namespaces. */
export default defineConfig({
  test: { ...checks.test, include: ['verify/kubernetes/life.ts'], testTimeout: 900_000, maxConcurrency: 1 },
})
