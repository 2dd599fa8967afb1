import { beforeAll, describe, expect, test } from 'vitest'
import { rareMembershipGoals } from '../../../test/fixtures/raft/simulated-runs.ts'
import { knownSeedsFirst, withoutFinalPhase } from '../../../test/fixtures/simulator/cheap-runs.ts'
import { drawPlan, simulate, type FaultName, type Outcome } from '../../simulator/index.ts'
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
function runWithLearner(): Outcome {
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

// A record, so that the compiler demands every name.
const faultNames: Record<FaultName, true> = {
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

const faults = Object.keys(faultNames)
const goals = raftSituations.map(({ name }) => name)
const membershipGoals = membershipSituations.map(({ name }) => name).filter((name) => !rareMembershipGoals.has(name))

/** Together, these seeds have every fault, goal and admin operation that the tests ask for. */
const knownSeeds = [12, 14, 21, 28, 38, 40, 44, 52, 57]

describe('random runs of Raft with the store', () => {
  /** The faults and admin operations that have taken effect in some run, and the goals that some run has reached. */
  const met = new Set<string>()
  const unmet = (names: readonly string[]): string[] => names.filter((name) => !met.has(name))
  const runs: { seed: number; outcome: Outcome }[] = []

  beforeAll(() => {
    const withLearner = runWithLearner()
    for (const type of adminOperationTypes) if (withLearner.fired.has(type)) met.add(type)

    const isGoalMissing = (): boolean =>
      unmet([...faults, ...goals, ...membershipGoals, ...adminOperationTypes]).length > 0
    for (const seed of knownSeedsFirst(knownSeeds, { last: 200, isGoalMissing })) {
      // These runs are short: use `synod simulate` for a campaign. `strikes`, the faults that are aimed at particular
      // moments, are left out.
      const plan = drawPlan(raftSubject, seed, { duration: 20_000, without: ['strikes'] })
      const outcome = simulate(raftSubject, withoutFinalPhase(plan))

      runs.push({ seed, outcome })
      for (const name of [...outcome.fired.keys(), ...outcome.reached]) met.add(name)
    }
  })

  test('violate no invariant', () => {
    const violations = runs.map(({ seed, outcome }) => ({ seed, violation: outcome.violation }))

    expect(violations.filter(({ violation }) => violation !== undefined)).toEqual([])
  })

  test('every fault takes effect in some run', () => {
    expect(unmet(faults)).toEqual([])
  })

  test('every coverage goal is reached in some run', () => {
    expect(unmet(goals)).toEqual([])
  })

  test('all but the rare membership coverage goals are reached', () => {
    expect(unmet(membershipGoals)).toEqual([])
  })

  test('every kind of admin operation succeeds in some run', () => {
    expect(unmet(adminOperationTypes)).toEqual([])
  })

  test('most runs end with a successful liveness check', () => {
    const lively = runs.filter(({ outcome }) => outcome.progress !== undefined)

    expect(lively.length).toBeGreaterThan(0.7 * runs.length)
  })
})
