import { expect, test } from 'vitest'
import { knownSeedsFirst, withoutFinalPhase } from '../../../test/fixtures/simulator/cheap-runs.ts'
import { drawPlan, simulate, type Plan } from '../../simulator/index.ts'
import { multiPaxosSubject } from './index.ts'

/** The coverage goals that some run must reach. The rare ones are left to longer campaigns. */
const situations = [
  'a leader was deposed',
  'two led at once, in different ballots',
  'a slot was accepted before the one in front of it',
  'a leader proposed again what an older ballot had proposed',
  'a hole was filled with a no-op',
  'a log was compacted',
  'a read waited for a quorum',
  'leadership was handed over',
  'a restart found a log',
  'a change of voters waited for α slots',
]

// Goal: random simulation of production's Multi-Paxos finds no violation, and has enough coverage. Method: short
// runs of three members with all faults and admin operations, until all but the rare coverage goals are reached.
test('random runs violate no invariant and reach the coverage goals', () => {
  const missing = new Set(situations)

  for (const seed of knownSeedsFirst([1, 6, 8], { last: 100, isGoalMissing: () => missing.size > 0 })) {
    const plan = drawPlan(multiPaxosSubject, seed, { nodes: 3, duration: 15_000 })
    const { violation, reached } = simulate(multiPaxosSubject, withoutFinalPhase(plan))
    expect(violation, `seed ${seed}`).toBeUndefined()
    for (const name of reached) missing.delete(name)
  }

  expect([...missing]).toEqual([])
})

test('the same seed produces the same run', () => {
  const plan = (): Plan => withoutFinalPhase(drawPlan(multiPaxosSubject, 7, { nodes: 3, duration: 5000 }))
  const run = (): unknown => simulate(multiPaxosSubject, plan()).trace

  expect(run()).toEqual(run())
})
