import { describe, expect, test } from 'vitest'
import { rareMembershipGoals, seeds } from '../../../test/fixtures/raft/simulated-runs.ts'
import { drawPlan, simulate, type FaultName } from '../../simulator/index.ts'
import type { EngineAdminOperation } from '../log-engine/store/admin-operations.ts'
import { adminOperationTypes } from '../log-engine/store/draw-admin-operations.ts'
import { raftSubject } from './index.ts'
import { membershipSituations } from './membership-situations.ts'
import { raftSituations } from './situations.ts'

// Goal: Raft passes random simulated runs, and those runs exercise every fault and admin operation.
//
// `drawPlan` draws everything that happens in a run from a seed, and `simulate` runs that plan. In its outcome, `fired`
// counts the faults and admin operations that took effect, and `reached` lists the coverage goals (or "situations")
// that occurred. `progress` is set if the liveness check at the end of the run has succeeded.

/** Adds a learner, promotes it, and removes it while it is down. Short random runs rarely do all three. */
function runWithLearner(): ReturnType<typeof simulate> {
  const quiet = drawPlan(raftSubject, 5, { nodes: 3, duration: 12_000, without: 'all' })
  const schedule: { at: number; operation: EngineAdminOperation }[] = [
    { at: 3000, operation: { type: 'addLearner', id: 'd' } },
    { at: 6000, operation: { type: 'promote', of: ['d'] } },
    { at: 9000, operation: { type: 'removeDown', of: ['a', 'b', 'c', 'd'] } },
  ]
  // A plan's `errands` are its admin operations. Each is sent to one of its `nodes`, and may start new machines.
  const errands = schedule.map(({ at, operation }) => ({
    at,
    nodes: ['a'],
    type: operation.type,
    newcomers: operation.type === 'addLearner' ? [{ id: 'd', after: 0 }] : [],
    operation,
  }))
  const crash = { type: 'crash', at: 8000, for: 3000, node: 'd' } as const
  return simulate(raftSubject, { ...quiet, operations: [], errands, faults: [crash] })
}

describe('random runs of Raft with the store', () => {
  // These runs are short: use `synod simulate` for a campaign. Seeds 87 and 183 reach rare goals and complete
  // rare admin operations. `strikes`, the faults that are aimed at particular moments, are left out.
  const outcomes = [...seeds(60), 87, 183].map((seed) => {
    const outcome = simulate(raftSubject, drawPlan(raftSubject, seed, { duration: 20_000, without: ['strikes'] }))
    return { seed, outcome }
  })

  test('violate no invariant', () => {
    const violations = outcomes.map(({ seed, outcome }) => ({ seed, violation: outcome.violation }))

    expect(violations.filter(({ violation }) => violation !== undefined)).toEqual([])
  })

  test('every fault takes effect in some run', () => {
    const fired = new Set(outcomes.flatMap(({ outcome }) => [...outcome.fired.keys()]))
    // A record, so that the compiler demands every name.
    const names: Record<FaultName, true> = {
      flapping: true,
      truncation: true,
      revert: true,
      partition: true,
      loss: true,
      duplication: true,
      corruption: true,
      reordering: true,
      latency: true,
      drift: true,
      jump: true,
      skew: true,
      slow: true,
      stall: true,
      crash: true,
      powerCut: true,
      blackout: true,
      tornWrite: true,
      lostWrite: true,
      wipe: true,
      bitFlip: true,
      misdirectedWrite: true,
      unreadable: true,
      failingSync: true,
      fullDisk: true,
      noDescriptors: true,
      stalledDisk: true,
      slowDisk: true,
    }

    expect(Object.keys(names).filter((name) => !fired.has(name as FaultName))).toEqual([])
  })

  test('every coverage goal is reached in some run', () => {
    const reached = new Set(outcomes.flatMap(({ outcome }) => outcome.reached))

    expect(raftSituations.map(({ name }) => name).filter((name) => !reached.has(name))).toEqual([])
  })

  test('all but the rare membership coverage goals are reached', () => {
    const reached = new Set(outcomes.flatMap(({ outcome }) => outcome.reached))
    const unreached = membershipSituations.map(({ name }) => name).filter((name) => !reached.has(name))

    expect(unreached.filter((name) => !rareMembershipGoals.has(name))).toEqual([])
  })

  test('every kind of admin operation succeeds in some run', () => {
    const runs = outcomes.map(({ outcome }) => outcome).concat(runWithLearner())

    expect(adminOperationTypes.filter((type) => !runs.some(({ fired }) => fired.has(type)))).toEqual([])
  })

  test('most runs end with a successful liveness check', () => {
    const lively = outcomes.filter(({ outcome }) => outcome.progress !== undefined)

    expect(lively.length).toBeGreaterThan(0.7 * outcomes.length)
  })
})
