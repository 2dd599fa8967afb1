import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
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

// Goal: random simulation of production's Multi-Paxos finds no violation, and has enough coverage. Method: run the
// first seeds with all faults and admin operations, and continue until all but the rare coverage goals are reached.
test('random runs violate no invariant and reach the coverage goals', () => {
  const missing = new Set(situations)

  // Run at least three seeds, and up to fifty while a goal is missing.
  for (let seed = 1; seed <= 3 || (missing.size > 0 && seed <= 50); seed++) {
    const { violation, reached } = simulate(multiPaxosSubject, drawPlan(multiPaxosSubject, seed))
    expect(violation, `seed ${seed}`).toBeUndefined()
    for (const name of reached) missing.delete(name)
  }

  expect([...missing]).toEqual([])
})

test('the same seed produces the same run', () => {
  const run = (): unknown => simulate(multiPaxosSubject, drawPlan(multiPaxosSubject, 7, { duration: 5000 })).trace

  expect(run()).toEqual(run())
})
