import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { delegatedProofOfStakeSubject } from './delegated-proof-of-stake-subject.ts'

// Goal: despite network, clock, disk and machine faults, no height has two irreversible blocks, and the chain grows.
// Method: random simulator runs. The _subject_ tells the simulator how to run the protocol and what to check, and a
// _plan_ lists the faults and requests of one run.
//
// The subject also lists eleven coverage goals (`situations`), such as a reorganization of the chain or a newly elected
// set of producers. The two runs together must reach all of them, or the checks would prove little.

test('random runs violate no invariant and reach the coverage goals', () => {
  const reached = new Set<string>()
  for (const seed of [11, 15]) {
    const plan = drawPlan(delegatedProofOfStakeSubject, seed)
    const run = simulate(delegatedProofOfStakeSubject, plan)
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const situation of run.reached) reached.add(situation)
  }

  expect(reached.size, 'the number of coverage goals reached').toBe(11)
})
