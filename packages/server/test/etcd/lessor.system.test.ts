import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { putOf, type Lessor } from 'synod/internal/store'
import { createEtcdParts } from '../../src/etcd/parts.ts'
import type { EtcdParts } from '../../src/etcd/parts.ts'
import { initialMemberIdentity } from '../../src/member/member-identity.ts'
import { configFor, ImmediateReplica, noLeader } from '../fixtures/one-node.ts'

// Goal: the lessor, which tracks the leases' time on the leader, expires each lease on time and never early. A new
// leader first "takes over" the leases with a log entry. Method: one member, whose lessor's clock the test controls.
//
// The first `tickAt` of a test makes the member take over. Times are in milliseconds. `grant(1n, 5)` grants lease 1 for
// 5 seconds. `renew` and `remaining` return seconds, or undefined if this lessor cannot respond for the lease.

const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }

let replica: ImmediateReplica
let etcd: EtcdParts
let lessor: Lessor
let now: number

beforeEach(() => {
  // Otherwise the lessor would also tick on its own.
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const config = configFor('m1')
  const identity = initialMemberIdentity(config)
  replica = new ImmediateReplica(identity.self)
  etcd = createEtcdParts(
    { identity, replica, machine: replica.machine, applied: () => replica.index },
    config,
    () => now,
  )
  now = 0
  lessor = etcd.lessor
  lessor.start()
})
afterEach(() => {
  lessor.stop()
  vi.useRealTimers()
})

/** Lets pending proposals be applied. */
async function settle(): Promise<void> {
  for (let i = 0; i < 3; i++) await new Promise(setImmediate)
}

/** Waits until a question to the leader and its response have both gone through the log. */
async function settleRoundTrip(): Promise<void> {
  for (let i = 0; i < 3; i++) await settle()
}

/** Sets the clock, runs the lessor's periodic work once, and waits for what it proposes. */
async function tickAt(time: number): Promise<void> {
  now = time
  lessor.tick()
  await settle()
}

/** Grants a lease, and attaches the key to it if one is given. */
async function grant(id: bigint, ttlSeconds: number, key?: string): Promise<void> {
  etcd.member.submit({ type: 'leaseGrant', id, ttlSeconds }, ignored)
  if (key !== undefined) {
    const put = putOf(new TextEncoder().encode(key), new Uint8Array(0), { lease: id })
    etcd.member.submit(put, ignored)
  }
  await settle()
}

function activeLeases(): bigint[] {
  return [...etcd.member.store.leases.values()].map(({ id }) => id)
}

test("the primary of PBFT's first view, which is 0, renews and expires leases", async () => {
  replica.term = 0
  await tickAt(0)
  await grant(1n, 5)

  now = 4000
  expect([lessor.remaining(1n), lessor.renew(1n)]).toEqual([1, 5])

  await tickAt(8999)
  expect(activeLeases()).toEqual([1n])
  await tickAt(9000)
  expect(activeLeases()).toEqual([])
})

test('a lease expires with its keys after its TTL, and not before', async () => {
  await tickAt(0)
  await grant(1n, 5, 'a')
  await grant(2n, 60, 'b')

  await tickAt(4999)
  expect(activeLeases()).toEqual([1n, 2n])

  await tickAt(5000)
  expect(activeLeases()).toEqual([2n])
  expect([...etcd.member.store.keys.values()].filter((key) => key.exists).map((key) => key.text)).toEqual(['b'])
})

test("the leader reports a lease's remaining time, and other members ask the leader", async () => {
  await tickAt(0)
  await grant(1n, 5)

  now = 1500
  expect(etcd.lessor.remaining(1n)).toBe(3)
  expect(etcd.lessor.remaining(2n)).toBeUndefined()

  // `ask` sends a question through the log, as a follower does. Here the only member both asks and responds.
  const responses: number[] = []
  etcd.lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await settleRoundTrip()
  expect(responses).toEqual([3])

  // This member must not respond if another one leads.
  replica.leader = 'another'
  expect(etcd.lessor.remaining(1n)).toBeUndefined()
  const cancel = etcd.lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await settleRoundTrip()
  cancel()
  expect(responses).toEqual([3])
})

test('a renewed lease has its full TTL again', async () => {
  await tickAt(0)
  await grant(1n, 5)

  now = 4000
  expect(lessor.renew(1n)).toBe(5)

  await tickAt(8999)
  expect(activeLeases()).toEqual([1n])

  await tickAt(9000)
  expect(activeLeases()).toEqual([])
  expect(lessor.renew(1n)).toBeUndefined()
})

test('pitfall G5: an overdue lease is not renewed, even before its expiry commits', async () => {
  await tickAt(0)
  await grant(1n, 5)

  now = 5000
  expect(lessor.renew(1n)).toBeUndefined()

  // The expiry is proposed, but not applied yet.
  lessor.tick()
  expect(activeLeases()).toEqual([1n])
  expect(lessor.renew(1n)).toBeUndefined()

  await settle()
  expect(activeLeases()).toEqual([])
})

test('a follower asks the leader to renew a lease', async () => {
  await tickAt(0)
  await grant(1n, 5)

  // The only member plays both roles: it asks through the log, and responds as the leader.
  now = 4000
  const responses: number[] = []
  lessor.ask('leaseRenew', 1n, (seconds) => responses.push(seconds))
  await settleRoundTrip()

  expect(responses).toEqual([5])
  expect(lessor.remaining(1n)).toBe(5)

  replica.leader = 'another'
  expect(lessor.renew(1n)).toBeUndefined()
})

test('a new leader takes over the leases before it renews any', async () => {
  await tickAt(0)
  await grant(1n, 5)

  // The lease is overdue, but its expiry was never proposed. The takeover in the new term gives it its full TTL again.
  now = 6000
  replica.term = 7
  await tickAt(6000)

  expect(lessor.renew(1n)).toBe(5)
})

test("pitfall G5: a new leader renews nothing while its predecessor's expiry can still take effect", async () => {
  await tickAt(0)
  await grant(1n, 5)

  // The old leader's expiry is submitted, but not applied yet, when the term changes.
  const grantedAt = etcd.member.store.leases.lastGrantedAt
  etcd.member.submit({ type: 'leaseExpire', id: 1n, grantedAt, term: replica.term }, ignored)
  replica.term = 7

  expect([lessor.renew(1n), lessor.remaining(1n)]).toEqual([undefined, undefined])

  await settle()
  expect(activeLeases()).toEqual([])
})

test('a leader that learns late that its takeover failed does not restart the timers', async () => {
  await grant(1n, 5)
  const submit = vi.spyOn(etcd.member, 'submit')
  await tickAt(0)

  // The takeover has been applied, and the lease has become overdue since. Only now is that first proposal reported as
  // failed.
  now = 5000
  lessor.tick()
  submit.mock.calls[0]?.[1].failed(noLeader)

  expect(lessor.renew(1n)).toBeUndefined()
  // There is no second takeover (`leaseLead`), which would have restarted the timers.
  expect(submit.mock.calls.map(([{ type }]) => type)).toEqual(['leaseLead', 'leaseExpire'])
})

// "Pitfall own" marks a past bug of Synod itself. The numbered pitfalls are listed in verify/pitfalls.md.
test('pitfall own: a new leader does not respond to logged requests for earlier leaders', async () => {
  await tickAt(0)
  await grant(1n, 5)
  replica.term = 3

  // As after a restart, the member leads a new term, and applies questions from before its takeover.
  const indexBefore = replica.index
  for (let i = 0; i < 50; i++) lessor.ask('leaseAsk', 1n, () => {})
  await settle()
  await settle()
  // The requests share one log entry, and no response follows it.
  expect(replica.index).toBe(indexBefore + 1)

  // After its own takeover, it does respond.
  await tickAt(500)
  const responses: number[] = []
  lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await settleRoundTrip()
  expect(responses).toEqual([5])
})

test('leases are listed in order of expiry', async () => {
  await tickAt(0)
  await grant(30n, 100)
  await grant(10n, 300)
  await grant(20n, 200)

  expect(lessor.leases().map(({ id }) => id)).toEqual([30n, 20n, 10n])
})

test('only the leader expires leases', async () => {
  await tickAt(0)
  await grant(1n, 5)

  replica.leader = 'another'
  await tickAt(60_000)

  expect(activeLeases()).toEqual([1n])
})

test('pitfall G5: a new leader gives every lease its full TTL again', async () => {
  await tickAt(0)
  await grant(1n, 5)

  replica.leader = 'another'
  await tickAt(4000)

  replica.leader = replica.self
  replica.term = 7
  await tickAt(6000)

  await tickAt(10_999)
  expect(activeLeases()).toEqual([1n])
  await tickAt(11_000)
  expect(activeLeases()).toEqual([])
})

test('a lease granted again under the same ID has its own timer', async () => {
  await tickAt(0)
  await grant(1n, 5)

  etcd.member.submit({ type: 'leaseRevoke', id: 1n }, ignored)
  now = 4000
  await grant(1n, 5)

  await tickAt(8999)
  expect(activeLeases()).toEqual([1n])

  await tickAt(9000)
  expect(activeLeases()).toEqual([])
})

test('a failed expiry is proposed again', async () => {
  await tickAt(0)
  await grant(1n, 5)

  replica.failure = noLeader
  await tickAt(5000)
  replica.failure = undefined

  expect(activeLeases()).toEqual([1n])

  await tickAt(5500)
  expect(activeLeases()).toEqual([])
})

test('many leases expire over several ticks, so that writes can run in between', async () => {
  await tickAt(0)
  for (let id = 1n; id <= 2400n; id++) await grant(id, 5)

  await tickAt(5000)
  // One tick expires 1,000 leases.
  expect(activeLeases()).toHaveLength(1400)

  await tickAt(5500)
  await tickAt(6000)
  expect(activeLeases()).toEqual([])
})

test('a leader that could not take over retries before it expires any lease', async () => {
  await grant(1n, 5)

  replica.failure = noLeader
  await tickAt(0)
  replica.failure = undefined

  // This tick only repeats the takeover, which the store records with its term. The lease's timer starts then.
  await tickAt(5000)
  expect(activeLeases()).toEqual([1n])
  expect(etcd.member.store.leases.term).toBe(replica.term)

  await tickAt(10_000)
  expect(activeLeases()).toEqual([])
})
