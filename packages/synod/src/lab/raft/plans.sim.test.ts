import { describe, expect, test } from 'vitest'
import { seeds } from '../../../test/fixtures/raft/simulated-runs.ts'
import { drawPlan, type FaultName, type Plan } from '../../simulator/index.ts'
import type { EngineAdminOperation } from '../log-engine/store/admin-operations.ts'
import { raftSubject } from './index.ts'

// A _plan_ lists everything that happens in one simulated run: client `operations`, `faults` at fixed times, `strikes`
// (faults that are aimed at particular moments) and `errands` (admin operations).
//
// Goal: the plans that `drawPlan` draws for Raft are reproducible and survivable, and disabling one kind of event with
// `without` leaves the others as they are. Strikes are the exception, because a plan with strikes is shorter and has
// fewer other faults. So the tests that compare two plans disable strikes in both.

/** The nodes that an operation may remove or demote. It lists its candidates in `of`, and picks one during the run. */
function removalCandidates(adminOperation: EngineAdminOperation): readonly string[] {
  switch (adminOperation.type) {
    case 'demote':
    case 'remove':
    case 'removeLeader':
    case 'removeDown':
    case 'replace':
      return adminOperation.of
    case 'addVoter':
    case 'addLearner':
    case 'promote':
    case 'update':
    case 'transfer':
      return []
  }
}

const faultsThatLoseData: ReadonlySet<FaultName> = new Set([
  'wipe',
  'bitFlip',
  'misdirectedWrite',
  'unreadable',
  'truncation',
  'revert',
])

/** The members that may lose data through a fault or a strike. `frail` is the member whose disk a strike may damage. */
function lossyMembers({ faults, strikes = [] }: Plan): Set<string> {
  const lossy = new Set<string>()
  for (const fault of faults) if (faultsThatLoseData.has(fault.type) && 'node' in fault) lossy.add(fault.node)
  for (const { frail } of strikes) if (frail !== undefined) lossy.add(frail)
  return lossy
}

describe('a plan', () => {
  const seed = 7

  test('is the same for the same seed', () => {
    expect(drawPlan(raftSubject, seed)).toEqual(drawPlan(raftSubject, seed))
  })

  test('keeps its other faults when one kind is disabled', () => {
    const whole = drawPlan(raftSubject, seed, { without: ['strikes'] })
    const kinds = new Set(whole.faults.map(({ type }) => type))
    expect(kinds.size).toBeGreaterThan(2)

    for (const kind of kinds) {
      const without = drawPlan(raftSubject, seed, { without: [kind, 'strikes'] })
      expect(without.faults).toEqual(whole.faults.filter(({ type }) => type !== kind))
      expect(without.operations).toEqual(whole.operations)
    }
  })

  // Admin operations add members, and those members get faults, client operations and bottlenecks of their own.
  test('loses only the events of added members when admin operations are disabled', () => {
    let plansWithAdminOperations = 0

    for (const planSeed of seeds(20)) {
      const whole = drawPlan(raftSubject, planSeed, { without: ['strikes'] })
      const without = drawPlan(raftSubject, planSeed, { without: ['errands', 'strikes'] })
      expect(without.errands).toEqual([])
      if (whole.errands.length > 0) plansWithAdminOperations++

      // Apart from faults, client operations and bottlenecks (slow links, disks and state machines), the two plans are
      // the same.
      const { faults, operations, bottlenecks } = whole
      const ignored = {
        faults: undefined,
        operations: undefined,
        bottlenecks: undefined,
        errands: undefined,
      }
      expect({ ...without, ...ignored }).toEqual({ ...whole, ...ignored })

      // The smaller plan has no bottleneck or fault that the whole plan lacks.
      expect(bottlenecks?.slice(0, without.bottlenecks?.length)).toEqual(without.bottlenecks)
      const wholeFaults = new Set(faults.map((fault) => JSON.stringify(fault)))
      expect(without.faults.filter((fault) => !wholeFaults.has(JSON.stringify(fault)))).toEqual([])

      // It lacks only the operations of the client `guest`, which talks to added members.
      expect(operations.filter(({ client }) => client !== 'guest')).toEqual(without.operations)
    }

    expect(plansWithAdminOperations).toBeGreaterThan(5)
  })

  // A member that loses data is repaired by its peers, so admin operations must not remove too many intact ones.
  test('has more permanent members with intact disks than members that may lose data', () => {
    let lossyPlans = 0

    for (const planSeed of seeds(200)) {
      const plan = drawPlan(raftSubject, planSeed)
      const { nodes, errands } = plan
      const lossy = lossyMembers(plan)
      if (lossy.size === 0 || errands.length === 0) continue
      lossyPlans++

      const removable = new Set(
        errands.flatMap(({ operation }) => removalCandidates(operation as EngineAdminOperation)),
      )
      const permanentAndIntact = nodes.filter((id) => !lossy.has(id) && !removable.has(id))

      expect(permanentAndIntact.length, `seed ${planSeed}`).toBeGreaterThan(lossy.size)
      expect([...lossy].every((id) => nodes.includes(id))).toBe(true)
    }

    expect(lossyPlans).toBeGreaterThan(20)
  })
})
