import { expect, test } from 'vitest'
import { drawPlan, simulate, type Plan, type SimulatedNode, type Subject } from '../../../simulator/index.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { pbftSubject } from '../../pbft/index.ts'
import { raftSubject } from '../../raft/index.ts'
import { checkNames } from './store-checks.ts'
import type { StoreSettings } from '../tested-engine.ts'

// @module-tag slow
// Its quicker twin is lab/raft/raft-subject.sim.test.ts.

// Goal: no check of the simulator is silently off. A check is "in force" in a run once it has had something to verify.
// Method: draw short random plans (the settings and faults of a run), and run them until each check has been in force.
// Some checks need a special plan, such as one with admin operations. To save time, other plans are skipped until those
// checks have been in force.

/** The number of plans that are drawn for each engine. */
const seeds = 200
/** How many of them may be run. */
const runsMax = 30

const settingsOf = (plan: Plan): StoreSettings => plan.settings as StoreSettings
const hasOutage = (plan: Plan): boolean => plan.outage !== undefined
const hasSlowdown = (plan: Plan): boolean => plan.slowdown !== undefined
const hasExtraClients = (plan: Plan): boolean => settingsOf(plan).watchesAndLocks === true
const hasAdminOperations = (plan: Plan): boolean => plan.errands.length > 0

/**
 * What a plan needs for the checks that most plans leave out. Two of these are phases at the end of a run: in an
 * outage, a minority of the members fails for good, and in a slowdown, all disks become slow.
 */
const needs: Readonly<Record<string, (plan: Plan) => boolean>> = {
  'a healthy majority makes progress': hasOutage,
  'health is reported truly': hasOutage,
  'members recover': hasOutage,
  'a cluster of slow disks serves': hasSlowdown,
  'a cluster of slow disks keeps its leader': hasSlowdown,
  'only voters campaign': hasAdminOperations,
  'a removed leader goes': hasAdminOperations,
  'memberships change step by step': hasAdminOperations,
  [checkNames.changes]: hasAdminOperations,
  [checkNames.quorumAfterChange]: hasAdminOperations,
  [checkNames.releasedVoters]: hasAdminOperations,
  [checkNames.reverts]: (plan) => plan.faults.some(({ type }) => type === 'revert'),
  [checkNames.placement]: (plan) => settingsOf(plan).leaderPriorities !== undefined,
  [checkNames.watches]: hasExtraClients,
  [checkNames.leaseEnd]: hasExtraClients,
  [checkNames.leaseExpiry]: hasExtraClients,
  [checkNames.fence]: hasExtraClients,
}

/** Whether the plan has what the check needs. Any plan suits a check that `needs` does not list. */
function suits(plan: Plan, check: string): boolean {
  return needs[check]?.(plan) ?? true
}

/** Whether the plan suits a missing check that has special needs. Once no such check is missing, any plan will do. */
function isWorthRunning(plan: Plan, missing: readonly string[]): boolean {
  const withSpecialNeeds = missing.filter((check) => check in needs)
  return withSpecialNeeds.length === 0 || withSpecialNeeds.some((check) => suits(plan, check))
}

/** Returns the names of a subject's checks. Every run declares all of them, even an empty run. */
function checksOf<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>): string[] {
  const empty = drawPlan(subject, 1, { duration: 1, without: 'all' })
  // `checks` maps each check's name to whether it was in force. With a `patience` of 0, there is no liveness check.
  const { checks = new Map<string, boolean>() } = simulate(subject, { ...empty, patience: 0 })
  expect(checks.has(checkNames.linearizability)).toBe(true)
  return [...checks.keys()]
}

/** A plan for the smallest cluster that tolerates a failure, with few client operations. */
function shortPlan<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>, seed: number): Plan {
  const nodes = Math.max(3, Math.min(...subject.sizes))
  const plan = drawPlan(subject, seed, { nodes, duration: 20_000, load: 2 })
  return { ...plan, patience: 16_000 }
}

/**
 * Returns the checks that were in force in none of the runs. `firstSeeds` are known to reach all checks, so they are
 * run first. If this file becomes slow, print the seeds whose runs shorten `missing`, and list those.
 */
function neverInForce<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  firstSeeds: readonly number[],
): string[] {
  const allSeeds = Array.from({ length: seeds }, (_, seed) => seed)
  let missing = checksOf(subject)
  let runs = 0

  for (const seed of new Set([...firstSeeds, ...allSeeds])) {
    if (runs === runsMax || missing.length === 0) break

    const plan = shortPlan(subject, seed)
    if (!firstSeeds.includes(seed) && !isWorthRunning(plan, missing)) continue

    const { checks } = simulate(subject, plan)
    missing = missing.filter((name) => checks?.get(name) !== true)
    runs++
  }

  return missing
}

/** Returns the checks for which fewer than 4% of the plans have what they need. */
function rarelyPlanned<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>): string[] {
  const plans = Array.from({ length: seeds }, (_, seed) => shortPlan(subject, seed))

  const plansMin = (seeds * 4) / 100
  return checksOf(subject).filter((name) => plans.filter((plan) => suits(plan, name)).length < plansMin)
}

test('the plans of each engine give every check something to do', () => {
  expect(rarelyPlanned(raftSubject)).toEqual([])
  expect(rarelyPlanned(multiPaxosSubject)).toEqual([])
  expect(rarelyPlanned(pbftSubject)).toEqual([])
})

test('every check of Raft is in force in some run', () => {
  expect(neverInForce(raftSubject, [7, 9, 15, 17])).toEqual([])
})

test('every check of Multi-Paxos is in force in some run', () => {
  expect(neverInForce(multiPaxosSubject, [10, 16, 17, 35])).toEqual([])
})

test('every check of PBFT is in force in some run', () => {
  expect(neverInForce(pbftSubject, [13, 20, 25, 30, 387])).toEqual([])
})
