import { expect, test } from 'vitest'
import { CheckCounts } from './check-counts.ts'

// A check is in force in a run if its precondition held there, so that it could have failed.

test('a campaign counts the runs in which each check was in force, and names those that never were', () => {
  const counts = new CheckCounts()

  // Two runs, each with whether each check was in force.
  counts.add(new Map(Object.entries({ agreement: true, progress: false, health: false })))
  counts.add(new Map(Object.entries({ agreement: true, progress: true, health: false })))

  expect(counts.json()).toEqual({ checksInForce: { agreement: 2, progress: 1, health: 0 }, neverInForce: ['health'] })
  expect(counts.lines()).toEqual([
    'In force in every run: 1 of 3 checks',
    'In force in some runs: progress (1)',
    'Never in force: health',
  ])
})
