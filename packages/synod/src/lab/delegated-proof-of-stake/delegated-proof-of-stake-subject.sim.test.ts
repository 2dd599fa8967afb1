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
  // Seed 11 reaches its goals within the first minute, so it ends there, without a liveness check.
  const plans = [
    { ...drawPlan(delegatedProofOfStakeSubject, 11), duration: 60_000, patience: 0 },
    drawPlan(delegatedProofOfStakeSubject, 15),
  ]
  for (const plan of plans) {
    const run = simulate(delegatedProofOfStakeSubject, plan)
    expect(run.violation, `seed ${plan.seed}`).toBe(undefined)
    for (const situation of run.reached) reached.add(situation)
  }

  expect(reached.size, 'the number of coverage goals reached').toBe(11)
})
