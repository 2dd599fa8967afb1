import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { WatchedLessor, type Operation } from 'synod/internal/store'
import { initialMemberIdentity } from '../../src/member/member-identity.ts'
import { configFor, ImmediateReplica, noLeader } from '../fixtures/one-node.ts'
import { createEtcdParts } from '../../src/etcd/parts.ts'
import type { EtcdParts } from '../../src/etcd/parts.ts'
import { lessorPorts } from '../../src/etcd/lease/lessor-ports.ts'

// In Byzantine mode, every member watches the leases with a `WatchedLessor`, and expires one that the leader does not.
// So that all members see a renewal, it goes through the log, as a `leaseRegrant`. A new leader claims the leases for
// its term with a `leaseLead`. PBFT calls the leader the primary, a follower a backup, and a term a view.
//
// Goal: a Byzantine leader cannot keep a lease from expiring, and neither an outage nor a new leader expires one early.
// Method: one backup whose leader does nothing, and a fake clock in milliseconds. So a lease of 5 seconds expires at
// 6000: after its TTL and `extraWaitMs`.
//
// After a view change or a restart, the first 2 seconds for which a lease was idle do not count against its TTL. This
// _grace period_ lets the lease's holder find the new leader.

const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }
let replica: ImmediateReplica
let etcd: EtcdParts
let lessor: WatchedLessor
/** How much longer than a lease's TTL the member waits for the leader to expire it. */
const extraWaitMs = 1000
let now: number

beforeEach(() => {
  const config = configFor('m1')
  const identity = initialMemberIdentity(config)
  replica = new ImmediateReplica(identity.self)
  const opened = { identity, replica, machine: replica.machine, applied: () => replica.index }
  etcd = createEtcdParts(opened, config, () => now)

  now = 0
  lessor = new WatchedLessor(
    etcd.member,
    lessorPorts(() => now),
    extraWaitMs,
  )
  replica.machine.observe(lessor)
  replica.leader = 'liar'
})
afterEach(() => lessor.stop())

/** Advances the clock to this time, and ticks the lessor every 500 ms and at the end. It ticks at least once. */
async function runUntil(time: number): Promise<void> {
  do {
    now = Math.min(time, now + 500)
    lessor.tick()
    // Let the operations that the tick has submitted be applied. That takes several turns of the event loop.
    for (let turn = 0; turn < 6; turn++) await new Promise(setImmediate)
  } while (now < time)
}

/** Grants lease 1. */
async function grant(ttlSeconds: number): Promise<void> {
  etcd.member.submit({ type: 'leaseGrant', id: 1n, ttlSeconds }, ignored)
  await runUntil(now)
}

function leaseCount(): number {
  return [...etcd.member.store.leases.values()].length
}

test('a lease that the leader does not expire is expired by another member', async () => {
  etcd.member.submit({ type: 'leaseGrant', id: 1n, ttlSeconds: 5 }, ignored)
  // The faulty member has claimed the highest possible term.
  etcd.member.submit({ type: 'leaseLead', term: Number.MAX_SAFE_INTEGER }, ignored)

  await runUntil(0)
  await runUntil(5900)
  expect(leaseCount()).toBe(1)

  await runUntil(6000)
  expect(leaseCount()).toBe(0)
})

test('leases that are overdue together expire in batches, so that clients are served too', async () => {
  for (let id = 1n; id <= 1200n; id++) etcd.member.submit({ type: 'leaseGrant', id, ttlSeconds: 5 }, ignored)
  await runUntil(0)

  await runUntil(6000)
  // A batch has 1,000 leases.
  expect(leaseCount()).toBe(200)

  await runUntil(6500)
  expect(leaseCount()).toBe(0)
})

test('a renewal that this member did not know of yet counts', async () => {
  etcd.member.submit({ type: 'leaseGrant', id: 1n, ttlSeconds: 5 }, ignored)
  await runUntil(0)
  await runUntil(5900)

  // The renewal is submitted, but not yet applied, when the tick at 6000 finds the lease overdue.
  now = 6000
  etcd.member.submit({ type: 'leaseRegrant', id: 1n }, ignored)
  await runUntil(6000)

  await runUntil(11_900)
  expect(leaseCount()).toBe(1)

  await runUntil(12_000)
  expect(leaseCount()).toBe(0)
})

test('leases are renewed although a faulty member has claimed them for a far later term', async () => {
  etcd.member.submit({ type: 'leaseLead', term: 2 ** 40 }, ignored)
  etcd.member.submit({ type: 'leaseGrant', id: 1n, ttlSeconds: 5 }, ignored)
  await runUntil(0)
  await runUntil(3500)

  const responses: number[] = []
  lessor.ask('leaseRenew', 1n, (seconds) => responses.push(seconds))
  await runUntil(4500)
  lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await runUntil(5000)

  // The renewal returns the full TTL, and a second later 4 seconds remain.
  expect(responses).toEqual([5, 4])
})

test.each(['leader', 'backup'])('the time without a quorum does not count at a %s', async (role) => {
  if (role === 'leader') replica.leader = replica.self
  await grant(5)

  // The lessor's clock stops soon after the outage begins. The rest of the TTL runs once the outage is over.
  replica.failure = noLeader
  await runUntil(20_000)
  replica.failure = undefined

  await runUntil(22_000)
  expect(leaseCount()).toBe(1)

  await runUntil(26_000)
  expect(leaseCount()).toBe(0)
})

test('a long lease costs an idle cluster few writes, and expires on time', async () => {
  await grant(120)

  await runUntil(120_500)
  expect(leaseCount()).toBe(1)
  // An idle member makes empty writes, to check that the cluster still has a quorum.
  expect(replica.index).toBeLessThan(20)

  await runUntil(121_000)
  expect(leaseCount()).toBe(0)
})

test('a new view gives every lease its full TTL again', async () => {
  await grant(5)
  await runUntil(5500)

  // The next tick, at 6000, notices the new view. From then, the lease has its TTL and the extra wait.
  replica.term++

  await runUntil(11_500)
  expect(leaseCount()).toBe(1)

  await runUntil(12_000)
  expect(leaseCount()).toBe(0)
})

test.each(['leader', 'backup'])('frequent view changes do not keep a lease alive at a %s', async (role) => {
  if (role === 'leader') replica.leader = replica.self
  await grant(5)

  for (let changes = 0; changes < 3; changes++) {
    await runUntil(now + 2500)
    expect(leaseCount()).toBe(1)
    replica.term++
  }

  // Only the first change restarts the countdown, at the tick at 3000. After the TTL and the grace period, the lease
  // expires at 10,000, or at 11,000 with a backup's extra wait.
  await runUntil(role === 'leader' ? 9500 : 10_500)
  expect(leaseCount()).toBe(1)

  await runUntil(now + 500)
  expect(leaseCount()).toBe(0)
})

/** Applies two checkpoints, by which the primary reports that lease 1 has had no renewal for `time` milliseconds. */
function reportIdleTime(time: number): void {
  // The checkpoints cover the first grant, and list no lease as renewed. They belong to an upgraded store's format.
  const checkpoint = { type: 'leaseCheckpoint', term: 0, grantedThrough: 1, renewed: [], renewableUntil: 0 } as const
  etcd.member.store.apply({ type: 'upgrade' })
  for (const at of [0, time]) etcd.member.store.apply({ ...checkpoint, time: at })
}

test('a member that has just started continues from the checkpoints', async () => {
  etcd.member.store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 10 })
  reportIdleTime(8000)

  // 2 seconds remain. With the grace period of 2 seconds and the extra wait, the lease expires at 5000.
  await runUntil(0)
  await runUntil(4500)
  expect(leaseCount()).toBe(1)

  await runUntil(5000)
  expect(leaseCount()).toBe(0)
})

test.each(['leader', 'backup'])("a faulty primary's checkpoint shortens no lease at the next %s", async (role) => {
  await grant(5)
  reportIdleTime(Number.MAX_SAFE_INTEGER)

  if (role === 'leader') replica.leader = replica.self
  replica.term++

  // The lease gets its full TTL in the new view, although the checkpoint says that it ran out long ago.
  await runUntil(5000)
  expect(leaseCount()).toBe(1)

  await runUntil(7000)
  expect(leaseCount()).toBe(0)
})

test.each<[string, Operation]>([
  ['a renewal', { type: 'leaseRegrant', id: 1n }],
  ['a new leader that takes over', { type: 'leaseLead', term: 3 }],
])('%s just before the expiry commits saves the lease', async (_, other) => {
  await grant(5)

  // Slip the other operation into the log just before the expiry.
  const submit = etcd.member.submit.bind(etcd.member)
  const spy = vi.spyOn(etcd.member, 'submit').mockImplementation((operation, context) => {
    if (operation.type === 'leaseExpire') submit(other, ignored)
    submit(operation, context)
  })

  await runUntil(6000)
  expect(spy.mock.calls.map(([{ type }]) => type)).toContain('leaseExpire')
  expect(leaseCount()).toBe(1)
})

test('a renewal that commits after the expiry reports the lease as lost', async () => {
  await grant(5)
  const responses: number[] = []

  // A revocation ends the lease, as an expiry would.
  etcd.member.submit({ type: 'leaseRevoke', id: 1n }, ignored)
  lessor.ask('leaseRenew', 1n, (seconds) => responses.push(seconds))
  await runUntil(500)

  const lostLease = -1
  expect(responses).toEqual([lostLease])
})
