import { describe, expect, test } from 'vitest'
import { hourLongRun } from '../../../../test/fixtures/study/made-up-run.ts'
import { Coverage } from './coverage.ts'

// `Coverage` adds up the runs of a campaign of `synod simulate`. Each `hourLongRun` has 10 events, one successful
// operation, two crashes, and a planned clock jump without effect. Seed 1 reaches the coverage goal a, and none reaches
// b. A run is "silent" for a fault that was planned, but never took effect ("fired").

/** The coverage four seconds into a campaign in which seed 1 has passed, seed 2 has failed, and seed 3 still runs. */
function coverageOfThreeSeeds(): Coverage {
  let now = 0
  const coverage = new Coverage(() => now)

  for (const seed of [1, 2, 3]) coverage.begin(seed)
  coverage.add(1, hourLongRun(1, { isViolated: false }))
  coverage.add(2, hourLongRun(2, { isViolated: true }))
  now = 4000
  return coverage
}

describe('coverage', () => {
  test('is the sum of all finished runs', () => {
    const coverage = coverageOfThreeSeeds()

    expect(coverage).toMatchObject({
      seeds: 2,
      events: 20,
      faultsFired: 4,
      hours: 2,
      seconds: 4,
      goalsReached: 1,
      lastSeed: 2,
    })
    expect(coverage.operations).toEqual({ ok: 2, rejected: 0, unknown: 0, unsent: 0 })
    expect(coverage.faults.get('crash')).toEqual({ runs: 2, fired: 4, silentRuns: 0 })
    expect([...coverage.runsByGoal]).toEqual([
      ['a', 1],
      ['b', 0],
    ])
  })

  test('ignores faults that a failed run did not reach', () => {
    const coverage = coverageOfThreeSeeds()

    // The jump had no effect in either run, but seed 2 may have failed before its time.
    expect(coverage.faults.get('jump')?.silentRuns).toBe(1)
  })

  test('lists the seeds in progress, but not one that has crashed its thread', () => {
    const coverage = coverageOfThreeSeeds()

    coverage.begin(4)
    coverage.begin(5)
    coverage.died(5)

    expect(coverage.inProgress).toEqual([
      { seed: 3, seconds: 4 },
      { seed: 4, seconds: 0 },
    ])
  })
})
