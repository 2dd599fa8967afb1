import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { drawPlan, simulate, type Plan } from '../../../simulator/index.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { raftSubject } from '../../raft/index.ts'
import type { StoreSettings } from '../tested-engine.ts'

// `PlacementCheck` runs in every simulation with leader priorities. Once the cluster has been _calm_ (free of anything
// that could cause an election) for 12 election timeouts, it demands that leadership moves only to a higher priority,
// and reaches the highest. These tests show that it raises no false alarm. The mutants that name this file (see
// verify/mutants) show that it can fail.
//
// `drawPlan(subject, seed, options)` returns a plan, which `without: 'all'` leaves free of faults. In a plan,
// `operations` are the clients' requests, `errands` the admin operations, and a `patience` of 0 skips the liveness
// check. Times are in milliseconds.

test.each([{ a: 1 }, { b: 1, c: 1 }])('leadership settles with the priorities %o', (leaderPriorities) => {
  // A short plan is enough, because the check makes the run go on for 30 calm election timeouts.
  const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration: 1000, without: 'all' })
  const plan = { ...quiet, operations: [], settings: { member: {}, leaderPriorities } }

  expect(simulate(raftSubject, plan).violation).toBeUndefined()
})

test('an election is allowed if messages can take a whole election timeout', () => {
  const quiet = drawPlan(raftSubject, 1, { nodes: 2, duration: 60_000, without: 'all' })
  // Some messages straggle for up to two seconds, while the election timeout is one second. So leadership may move
  // between the equal priorities although there is no fault, and the cluster must not count as calm.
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
    // The check is in force after 6 calm seconds. From 9 s on, all connections are reset again and again. Resets leave
    // no trace in a machine's state, so the check must learn from the plan that the calm is over.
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
    // The leader's clock jumps ahead three times, each by ten election timeouts. Like the resets above, the jumps come
    // while the check is in force, and only the plan shows them.
    faults: [9000, 9001, 9002].map((at) => ({ type: 'jump', at, node: 'a', by: 5000 }) as const),
  }

  expect(simulate(raftSubject, plan).violation).toBeUndefined()
})

test('the time without a leader does not count toward a probation', () => {
  // Two distant voters split their votes eight times in a row, and the former leader then wins again.
  const file = new URL('testdata/split-ballots.json', import.meta.url)
  const { plan } = JSON.parse(readFileSync(file, 'utf8')) as { plan: Plan }

  expect(simulate(multiPaxosSubject, plan).violation).toBeUndefined()
})
