import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../../simulator/index.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { raftSubject } from '../../raft/index.ts'
import type { StoreSettings } from '../tested-engine.ts'

// Goal: `PlacementCheck`, the simulator's check that leadership settles on the highest priority, reports nothing for
// correct members. Method: nearly fault-free runs with leader priorities. The mutants that name this file (see
// verify/mutants) show that the check can fail, even if only the end of a run is calm for long.
//
// `drawPlan(subject, seed, options)` returns a plan, which `without: 'all'` leaves free of faults. In a plan, `errands`
// are the admin operations, and a `patience` of 0 skips the liveness check.

test.each([{ a: 1 }, { b: 1, c: 1 }])('leadership settles with the priorities %o', (leaderPriorities) => {
  const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration: 1000, without: 'all' })
  const plan = { ...quiet, operations: [], settings: { member: {}, leaderPriorities } }

  expect(simulate(raftSubject, plan).violation).toBeUndefined()
})

test('an election is allowed if messages can take a whole election timeout', () => {
  const quiet = drawPlan(raftSubject, 1, { nodes: 2, duration: 60_000, without: 'all' })
  // Some messages straggle for up to two seconds, while the election timeout is one second.
  const latency = { kind: 'stragglers', min: 1, max: 5, straggle: 2000 } as const
  const plan = { ...quiet, latency, operations: [], settings: { member: {}, leaderPriorities: { a: 1, b: 1 } } }

  expect(simulate(raftSubject, plan).violation).toBeUndefined()
})

test('some plans have priorities, and others have none', () => {
  const plans = Array.from({ length: 20 }, (_, seed) => drawPlan(raftSubject, seed, { duration: 1000 }))

  const hasPriorities = plans.map(({ settings }) => (settings as StoreSettings).leaderPriorities !== undefined)
  expect(new Set(hasPriorities)).toEqual(new Set([true, false]))
})

test('a failover after connection resets is not reported', () => {
  const links = ['a>b', 'a>c', 'b>a', 'b>c', 'c>a', 'c>b']
  const exact = { kind: 'uniform', min: 1, max: 1 } as const
  const plan = {
    ...drawPlan(multiPaxosSubject, 1, { nodes: 3, duration: 14_000, without: 'all' }),
    settings: {
      multiPaxos: { electionTimeoutMin: 500, heartbeatInterval: 50 },
      member: { electionTimeout: 500 },
      leaderPriorities: { a: 2, c: 2 },
    },
    latency: exact,
    syncTime: exact,
    patience: 0,
    operations: [],
    errands: [],
    // Once the cluster has long been calm, all connections are reset again and again.
    faults: [{ type: 'flapping', at: 9000, for: 4000, every: 220.9, links } as const],
  }

  expect(simulate(multiPaxosSubject, plan).violation).toBeUndefined()
})

test("an election after jumps of the leader's clock is not reported", () => {
  const exact = { kind: 'uniform', min: 5, max: 5 } as const
  const plan = {
    ...drawPlan(raftSubject, 1, { nodes: 3, duration: 12_000, without: 'all' }),
    settings: {
      raft: { electionTimeoutMin: 500, heartbeatInterval: 50 },
      member: { electionTimeout: 500 },
      leaderPriorities: { a: 1 },
    },
    latency: exact,
    syncTime: exact,
    patience: 0,
    operations: [],
    errands: [],
    // Once the cluster has long been calm, the leader's clock jumps ahead three times, each by ten election timeouts.
    faults: [9000, 9001, 9002].map((at) => ({ type: 'jump', at, node: 'a', by: 5000 }) as const),
  }

  expect(simulate(raftSubject, plan).violation).toBeUndefined()
})
