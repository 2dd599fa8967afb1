import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { proofOfWorkSubject } from './proof-of-work-subject.ts'

// Goal: despite network, clock, disk and machine faults, each node follows the chain with the most work, has that
// chain's ledger, and decides no height twice. All nodes converge on one chain. Method: random simulator runs.

test('random runs violate no invariant and reach the coverage goals', () => {
  const reached = new Set<string>()
  // Between them, these seeds reach every situation in the list below.
  for (const seed of [13, 23, 55]) {
    const run = simulate(proofOfWorkSubject, drawPlan(proofOfWorkSubject, seed))
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const situation of run.reached) reached.add(situation)
  }

  expect([...reached].toSorted()).toEqual([
    'a decided block left the chain',
    'a payment in a block',
    'a reorganization three blocks deep',
    'a reorganization twenty blocks deep',
    'a shorter chain with more work',
    'an invalid block was rejected',
    'another target',
  ])
})
