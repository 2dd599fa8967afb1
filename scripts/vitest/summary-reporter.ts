import type { Reporter, TestModule } from 'vitest/node'
import { testSeed } from '../seed.ts'

/** A file that takes a larger share of the time of `npm test` is named, so that all of them together stay fast. */
const largestShare = 0.03

const isQuick = process.env['THOROUGH'] === undefined

/** Prints the slowest files, how to repeat a failure, and the line `N passed, N failed, N skipped`. */
export default class Tally implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], errors: readonly unknown[]): void {
    // `npm run reference` sets it to the number of data sets that it lacks.
    const skipped = Number(process.env['SYNOD_SKIPPED'] ?? 0)
    const count = { passed: 0, failed: errors.length, skipped, pending: 0, leftOut: 0 }
    for (const module of modules) {
      const tests = [...module.children.allTests()]
      const states = tests.map((test) => (test.meta().isLeftOut === true ? 'leftOut' : test.result().state))
      for (const state of states) count[state]++
      if (module.state() !== 'failed') continue
      // The file could not be loaded, or one of its hooks has failed.
      if (!states.includes('failed')) count.failed++
      const variables = `${isQuick ? '' : 'THOROUGH=1 '}TEST_SEED=${testSeed()}`
      if (module.project.config.runner !== undefined)
        console.log(`repeat: ${variables} npx vitest run ${module.relativeModuleId}`)
    }
    for (const line of isQuick ? slowFiles(modules) : []) console.log(line)
    // .ci/run runs both commands, and reads this line to leave these tests out of its total.
    if (count.leftOut > 0)
      console.log(`${count.leftOut} skipped tests run in ${isQuick ? 'npm run test:thorough' : 'npm test'}`)
    console.log(
      `${count.passed} passed, ${count.failed} failed, ${count.skipped + count.pending + count.leftOut} skipped`,
    )
  }
}

/** Of a few files each has a large share, so those of a small run are not named. */
function slowFiles(modules: readonly TestModule[]): string[] {
  const times = modules.map((module) => {
    const { duration, collectDuration } = module.diagnostic()
    return { file: module.relativeModuleId, time: duration + collectDuration }
  })
  const whole = times.reduce((sum, { time }) => sum + time, 0)
  return times
    .filter(({ time }) => modules.length > 5 / largestShare && time > largestShare * whole)
    .map(({ file, time }) => `${file} takes ${Math.round((100 * time) / whole)} % of the time: see CONTRIBUTING.md`)
}
