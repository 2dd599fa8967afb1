import { availableParallelism, getPriority } from 'node:os'
import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { ruleSwitches } from './packages/web/plugins/rule-switches.ts'
import { testSeed } from './scripts/seed.ts'
import { ByProject } from './scripts/vitest/sequencer.ts'
import {
  bundleSetup,
  commonSettings,
  filesEndingWith,
  filesWithKind,
  nodeSettings,
  nodeSetupFiles,
  sourceCondition,
} from './scripts/vitest/settings.ts'

// A test file's name selects its project. CONTRIBUTING.md says which kind of test belongs in each.

/** `.ci/run` gives the simulations a low priority, so that they use the CPU time that its other jobs leave. */
const isInBackground = getPriority() > 0

/**
 * Ends a simulation that hangs. In the background, a test that needs 20 seconds of CPU time can take more than ten
 * minutes, so the limit must outlast the other jobs.
 */
const simulationTimeout = (isInBackground ? 60 : 10) * 60_000

const source = { conditions: [sourceCondition] }

/** The projects run in this order. Those that wait for processes come first, so that none waits alone at the end. */
const projects: TestProjectInlineConfiguration[] = [
  {
    test: { ...nodeSettings, name: 'browser', include: filesEndingWith('.chromium.test.ts'), globalSetup: bundleSetup },
  },
  {
    test: {
      ...nodeSettings,
      name: 'system',
      include: filesEndingWith('.system.test.ts'),
      globalSetup: bundleSetup,
      setupFiles: [...nodeSetupFiles, 'scripts/vitest/small-segments-setup.ts'],
    },
  },
  { test: { ...nodeSettings, name: 'smoke', include: filesEndingWith('.smoke.test.ts'), globalSetup: bundleSetup } },
  {
    plugins: [ruleSwitches()],
    resolve: source,
    ssr: { resolve: { ...source, externalConditions: source.conditions } },
    test: {
      ...commonSettings,
      name: 'playground',
      include: filesEndingWith('.vite.test.ts'),
      testTimeout: simulationTimeout,
      // The cache would keep a protocol's transformed code after a change to the playground's rules.
      fsModuleCache: false,
    },
  },
  {
    test: {
      ...nodeSettings,
      name: 'simulation',
      include: filesEndingWith('.sim.test.ts'),
      testTimeout: simulationTimeout,
      hookTimeout: simulationTimeout,
    },
  },
  {
    test: {
      ...nodeSettings,
      name: 'unit',
      include: filesEndingWith('.test.ts'),
      exclude: [...defaultExclude, filesWithKind],
    },
  },
]

export default defineConfig({
  test: {
    projects,
    // One more than there are cores, because many tests wait for the processes that they have started.
    maxWorkers: availableParallelism() + 1,
    reporters: ['./scripts/vitest/quiet-reporter.ts', './scripts/vitest/summary-reporter.ts'],
    sequence: { shuffle: { files: true, tests: true }, seed: testSeed(), sequencer: ByProject },
  },
})
