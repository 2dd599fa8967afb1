import { beforeEach, expect, test, vi } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { initialMemberIdentity } from '../../src/member/member-identity.ts'
import { configFor, ImmediateReplica, noLeader } from '../fixtures/one-node.ts'
import { createEtcdParts } from '../../src/etcd/parts.ts'
import type { EtcdParts } from '../../src/etcd/parts.ts'
import { AutomaticRaise } from '../../src/etcd/cluster/automatic-raise.ts'
import { publishedFeatures } from '../../src/etcd/cluster/features.ts'

// Goal: leases expire despite leader changes, never early, and at little cost.
//
// Only the leader counts leases down, in its _lessor_. So that its successor need not start over, it writes
// _checkpoints_ to the log. A checkpoint has two parts:
//
// - A reading of the _lease clock_, which shows how much time has passed. The leader takes a new reading after a tenth
//   of a lease's TTL, a third of its term so far, or a minute, whichever is shortest.
// - A list of renewed leases. Each of them may then be renewed for a minute without another write.
//
// A new leader takes the time for which a lease has been idle off its TTL, except for a grace period of 2 seconds.
//
// Method: each new leader is a new lessor that has only the replicated store. The test controls the time, in
// milliseconds. TTLs are in seconds, and `lessor.remaining(id)` returns the seconds left. `lessor.renewHere(id)`
// returns the TTL, or undefined if the renewal must first be listed in a checkpoint. While `replica.failure` is set,
// proposals fail.

const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }
let replica: ImmediateReplica
let etcd: EtcdParts
let now: number

beforeEach(async () => {
  replica = new ImmediateReplica(initialMemberIdentity(configFor('m1')).self)
  now = 0
  await changeLeader()
})

/** Lets pending proposals be applied, and those that they cause. */
async function settle(): Promise<void> {
  for (let i = 0; i < 6; i++) await new Promise(setImmediate)
}

/** Starts a new term, with a new lessor over the same store. */
async function changeLeader(): Promise<void> {
  const config = configFor('m1')
  const identity = initialMemberIdentity(config)
  replica.term++
  etcd = createEtcdParts({ identity, replica, machine: replica.machine, applied: () => 0 }, config, () => now)
  etcd.lessor.tick()
  await settle()
}

/** Raises the cluster to level 2, from which leaders write checkpoints. */
async function upgrade(): Promise<void> {
  new AutomaticRaise(etcd.member).tick()
  await settle()
}

/** Advances the clock, and ticks the lessor after every `step` milliseconds. */
async function wait(milliseconds: number, { step = 500 } = {}): Promise<void> {
  const end = now + milliseconds
  while (now < end) {
    now += step
    etcd.lessor.tick()
    await settle()
  }
}

/** Lets a minute of the term pass. Early in a term, the leader would read the lease clock at almost every tick. */
async function ageTerm(): Promise<void> {
  await wait(60_000, { step: 60_000 })
}

/** Grants the leases with the IDs from 1 to `count`. */
async function grant(ttlSeconds: number, { count = 1 } = {}): Promise<void> {
  for (let id = 1; id <= count; id++) etcd.member.submit({ type: 'leaseGrant', id: BigInt(id), ttlSeconds }, ignored)
  await settle()
}

/** Renews the leases as a keep-alive stream does, and returns how many renewals were acknowledged. */
async function renew(count = 1): Promise<number> {
  let acknowledged = 0
  for (let id = 1n; id <= count; id++) {
    if (etcd.lessor.renewHere(id) === undefined) etcd.lessor.ask('leaseRenew', id, () => acknowledged++)
    else acknowledged++
  }
  await settle()
  return acknowledged
}

test.each([1000, 4000])('a lease expires although the leader changes every %i ms', async (termMs) => {
  await upgrade()
  await grant(8)
  await renew()

  while (etcd.member.store.leases.count > 0 && now < 30_000) {
    await wait(termMs)
    await changeLeader()
  }

  expect(etcd.member.store.leases.count).toBe(0)
  expect(now).toBeGreaterThanOrEqual(8000)
})

test('a new leader continues from the checkpoint, and adds the grace period only once', async () => {
  await upgrade()
  await grant(10)
  await wait(5500)

  // 5 seconds remain at the last checkpoint, and the grace period is 2.
  for (let changes = 0; changes < 3; changes++) {
    await changeLeader()
    expect(etcd.lessor.remaining(1n)).toBe(7)
  }
})

test('the time without a leader does not count', async () => {
  await upgrade()
  await grant(10)
  await wait(500)

  now += 3_600_000
  await changeLeader()

  expect(etcd.lessor.remaining(1n)).toBe(10)
})

test('the next leader honors a renewal that was acknowledged after a checkpoint', async () => {
  await upgrade()
  await grant(10)
  await wait(9000)

  expect(await renew()).toBe(1)
  await changeLeader()

  expect(etcd.lessor.remaining(1n)).toBe(10)
})

test("a renewal is recorded once in each leader's term, also if it comes through another member", async () => {
  await upgrade()
  await grant(10)
  await renew()
  await changeLeader()
  await wait(9000)

  // A follower passes a renewal on through the log, as a numbered question. `told` receives the leader's response.
  const question = 77n
  const told = vi.spyOn(etcd.lessor, 'told')
  etcd.member.submit({ type: 'leaseRenew', id: 1n, question }, ignored)
  // The question, a checkpoint and the response follow one another in the log.
  await settle()
  await settle()
  expect(told.mock.calls).toEqual([[question, 10]])

  await changeLeader()
  expect(etcd.lessor.remaining(1n)).toBe(10)
})

test('a renewal that cannot be recorded is not acknowledged', async () => {
  await upgrade()
  await grant(10)
  await wait(5000)

  replica.failure = noLeader
  expect(await renew()).toBe(0)

  replica.failure = undefined
  expect(await renew()).toBe(1)
})

test('the first renewals of new leases do not wait for the log', async () => {
  await upgrade()
  await ageTerm()
  await grant(600, { count: 5 })

  for (let id = 1n; id <= 5n; id++) {
    expect(etcd.lessor.renewHere(id)).toBe(600)
    await wait(1000)
  }
})

/**
 * Grants leases with a TTL of 100, and renews them 8 seconds after the first checkpoint. The renewals are acknowledged,
 * but no checkpoint lists them yet. The next reading of the lease clock is due 2 seconds later.
 */
async function renewBetweenCheckpoints(count = 1): Promise<void> {
  await upgrade()
  await ageTerm()
  await grant(100, { count })
  await wait(500) // This tick writes the first checkpoint.
  await wait(8000, { step: 8000 })
  for (let id = 1n; id <= count; id++) expect(etcd.lessor.renewHere(id)).toBe(100)
}

test('a renewal that is acknowledged before its record is listed in the next checkpoint', async () => {
  await renewBetweenCheckpoints()

  await wait(2000, { step: 2000 })
  await changeLeader()

  expect(etcd.lessor.remaining(1n)).toBe(100)
})

test('an acknowledged renewal outlasts a checkpoint that fails', async () => {
  await renewBetweenCheckpoints()

  replica.failure = noLeader
  await wait(500)
  replica.failure = undefined
  await wait(2000, { step: 2000 })
  await changeLeader()

  expect(etcd.lessor.remaining(1n)).toBe(100)
})

test('a checkpoint that cannot list every renewal does not advance the clock', async () => {
  // One renewal more than a checkpoint can list.
  await renewBetweenCheckpoints(10_001)

  // The leader needs two checkpoints, and is lost after the first. Had that one advanced the lease clock, the lease
  // that it does not list would seem to have been idle for 10 seconds.
  now += 2000
  etcd.lessor.tick()
  vi.spyOn(etcd.member, 'submit').mockImplementation(() => {})
  await settle()
  await changeLeader()

  expect(etcd.lessor.remaining(10_001n)).toBe(100)
})

test('the renewal of a new lease waits after two checkpoints that may still be applied', async () => {
  await upgrade()
  await grant(100)

  // Two checkpoints fail, but the leader cannot rule out that they are applied later. The lease would then seem idle
  // from the first reading to the second, so a renewal must be listed in a checkpoint before it is acknowledged.
  replica.failure = noLeader
  await wait(20_000, { step: 10_000 })

  expect(etcd.lessor.renewHere(1n)).toBeUndefined()
})

test('a checkpoint says nothing about a lease that was granted after the leader read its clock', async () => {
  await upgrade()
  now = 9000
  await grant(10)

  // A checkpoint arrives late. It was read at time 0, when no lease had been granted. If it counted for the new lease,
  // the next checkpoint would make that lease seem idle for more than 9 seconds.
  const { term } = replica
  etcd.member.store.apply({ type: 'leaseCheckpoint', term, time: 0, grantedThrough: 0, renewed: [], renewableUntil: 0 })
  await wait(500)
  await changeLeader()

  expect(etcd.lessor.remaining(1n)).toBe(10)
})

test('a leader change adds at most a minute to a long lease', async () => {
  await upgrade()
  await grant(3600)
  await renew()
  await wait(500)
  await wait(1_800_000, { step: 60_000 })

  await changeLeader()

  // Half the TTL is really left. The lease also gets the minute in which it could have been renewed without a write,
  // and the grace period.
  expect(etcd.lessor.remaining(1n)).toBe(1800 + 60 + 2)
})

test('after a leader of an earlier release, every lease has its full TTL', async () => {
  await upgrade()
  await grant(10)
  await wait(9000)

  // Such a leader writes no checkpoints, and may have renewed the lease.
  replica.term++
  etcd.member.store.apply({ type: 'leaseLead', term: replica.term })
  await changeLeader()

  expect(etcd.lessor.remaining(1n)).toBe(10)
})

test('an idle cluster writes nothing without leases, and little for a long one', async () => {
  await upgrade()

  const before = replica.index
  await wait(600_000, { step: 10_000 })
  expect(replica.index).toBe(before)

  await grant(3600)
  await wait(600_000, { step: 10_000 })
  // The grant, and at most one checkpoint in each of the 10 minutes.
  expect(replica.index - before).toBeLessThanOrEqual(1 + 10)
})

test('leases that are renewed all the time cost two entries a minute, and no renewal waits', async () => {
  await upgrade()
  await grant(30, { count: 200 })
  const before = replica.index
  const ask = vi.spyOn(etcd.lessor, 'ask')

  expect(await renew(200)).toBe(200)
  while (now < 180_000) {
    await wait(10_000, { step: 5000 })
    expect(await renew(200)).toBe(200)
  }

  expect(ask).not.toHaveBeenCalled()
  // Two entries in each of the three minutes, and one to spare.
  expect(replica.index - before).toBeLessThanOrEqual(1 + 2 * 3)
})

test('nothing new is written until every member supports it', async () => {
  const publish = (supported: readonly string[]): void => {
    const contacts = { other: writeContact({ features: supported }) }
    replica.membership = { ...simpleMembership([replica.self, 'other']), contacts }
  }

  // The other member runs an older release, so the level stays 0, and the grant is the only write.
  publish(['users'])
  const submit = vi.spyOn(replica, 'submit')
  await upgrade()
  await grant(10)
  await wait(5000)

  expect(await renew()).toBe(1)
  expect(submit).toHaveBeenCalledTimes(1)
  expect(etcd.member.store.level).toBe(0)

  publish(publishedFeatures())
  await upgrade()
  expect(etcd.member.store.level).toBe(2)
})
