import type { Reporter, TestModule } from 'vitest/node'
import { testSeed } from '../seed.ts'

/** A unit test file that takes a larger share of the time of all of them is named, so that `npm test` stays quick. */
const largestShare = 0.05

/** In a run of fewer files, any of them may have a large share. */
const minFilesToCompare = 100

/** Prints how to repeat a failure, the unit tests that are too slow, and the line `N passed, N failed, N skipped`. */
export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], errors: readonly unknown[]): void {
    for (const module of modules) {
      // Only the projects of vitest.config.ts have names. Other configurations have their own commands.
      if (module.state() === 'failed' && module.project.name !== '')
        console.log(`repeat: TEST_SEED=${testSeed()} npx vitest run ${module.relativeModuleId}`)
    }

    for (const line of describeSlowUnitTests(modules)) console.log(line)

    const count = countTests(modules)
    // `npm run reference` sets it to the number of data sets that it lacks.
    const missingData = Number(process.env['SYNOD_SKIPPED'] ?? 0)
    const failed = count.failed + errors.length
    const skipped = count.skipped + count.pending + missingData
    console.log(`${count.passed} passed, ${failed} failed, ${skipped} skipped`)
  }
}

function countTests(modules: readonly TestModule[]): Record<'passed' | 'failed' | 'skipped' | 'pending', number> {
  const count = { passed: 0, failed: 0, skipped: 0, pending: 0 }

  for (const module of modules) {
    const states = [...module.children.allTests()].map((test) => test.result().state)
    for (const state of states) count[state]++

    // The file could not be loaded, or one of its hooks has failed.
    if (module.state() === 'failed' && !states.includes('failed')) count.failed++
  }

  return count
}

function describeSlowUnitTests(modules: readonly TestModule[]): string[] {
  const unitTests = modules.filter((module) => module.project.name === 'unit')
  if (unitTests.length < minFilesToCompare) return []

  const timeOf = (module: TestModule): number => module.diagnostic().duration
  const total = unitTests.reduce((sum, module) => sum + timeOf(module), 0)

  return unitTests
    .filter((module) => timeOf(module) > largestShare * total)
    .map((module) => {
      const percent = Math.round((100 * timeOf(module)) / total)
      return `${module.relativeModuleId} takes ${percent} % of the unit tests' time: see CONTRIBUTING.md`
    })
}
