import { setTimeout as sleep } from 'node:timers/promises'
import { renewLease } from '@synod/client/internal/cluster'
import type { Cluster } from '@synod/client/internal/cluster'
import { describe, expect, test } from 'vitest'
import { rpc } from '../../../src/proto/codec.ts'
import { useUpJournal } from '../../../../../verify/campaigns/server/kept-leases.ts'
import { addUser, enableAuthentication } from '../../../../../verify/campaigns/server/permissions.ts'
import { unlessFailed } from '../../../../../verify/campaigns/server/renewals.ts'
import { StreamHolder } from '../../../../../verify/campaigns/server/stream-holder.ts'
import { root, type Trial } from '../../../../../verify/campaigns/server/trial.ts'
import { simulateCheck, type CheckOptions } from '../../../../../verify/campaigns/server/campaign-runs.ts'

// Goal: a renewal waits only for what it needs, and its lease does not expire meanwhile. Method: simulated members with
// narrow links or failing disks. A `StreamHolder` renews leases as etcd's Go client does.

async function simulate(options: CheckOptions, scenario: (trial: Trial) => Promise<void>): Promise<void> {
  const { failure } = await simulateCheck({ timeLimit: 200_000, ...options }, async (trial) => {
    if (trial.hasUsers) await enableAuthentication(trial)
    await scenario(trial)
  })
  if (failure !== undefined) throw failure.error
}

async function grant(admin: Cluster, ttl: number): Promise<bigint> {
  const { id } = await admin.ask(...rpc('/etcdserverpb.Lease/LeaseGrant', { ttl }))
  return id
}

async function exists(admin: Cluster, id: bigint): Promise<boolean> {
  const { ttl } = await admin.ask(...rpc('/etcdserverpb.Lease/LeaseTimeToLive', { id }))
  return ttl >= 0
}

async function logIn(admin: Cluster, user = root): Promise<string> {
  const { token } = await admin.ask(...rpc('/etcdserverpb.Auth/Authenticate', user))
  return token
}

async function rolesOf({ world }: Trial): Promise<{ leader: string; follower: string }> {
  const leader = await world.leader()
  const follower = world.members.find((name) => name !== leader) ?? ''
  return { leader, follower }
}

/** First opens a stream that requires a leader at each member, so that none freezes in a sync on its main thread. */
async function stallAllDisks(trial: Trial, duration: number): Promise<void> {
  const { world } = trial
  const idleHolders = world.members.map((name) => new StreamHolder(trial, [name]))
  await sleep(1000)

  for (const name of world.members) world.inject('hanging-disk', name, { duration })
  void sleep(duration).then(() => idleHolders.forEach((holder) => holder.close()))
}

/** Waits, and returns the longest time for which the holder had no acknowledgement for the lease, in milliseconds. */
async function longestSilence(trial: Trial, holder: StreamHolder, id: bigint, ms: number): Promise<number> {
  const start = trial.now
  let longest = 0
  while (trial.now < start + ms) {
    await sleep(100)
    longest = Math.max(longest, trial.now - (holder.renewedAt.get(id) ?? start))
  }
  return longest
}

describe('at a follower that is far behind', () => {
  // The links to m3 carry 50 KB per second.
  const speeds = { bandwidth: (_: string, to: string) => (to === 'm3' ? 0.4 : Infinity) }

  /** Leaves m3 about 15 s behind. Returns a client of the leader. */
  async function leaveBehind(trial: Trial): Promise<Cluster> {
    if ((await trial.world.leader()) === 'm3') {
      trial.world.inject('pause', 'm3', { duration: 4000 })
      await sleep(6000)
    }

    const admin = trial.connectAdmin(await trial.world.leader())
    const put = rpc('/etcdserverpb.KV/Put', { key: Buffer.from('bulk'), value: new Uint8Array(10_000) })
    for (let i = 0; i < 75; i++) await admin.change(...put)
    return admin
  }

  test.each([
    { engine: 'raft', members: 3, hasUsers: true },
    { engine: 'multi-paxos', members: 3, hasUsers: true },
    { engine: 'raft', members: 5, hasUsers: false },
    { engine: 'multi-paxos', members: 5, hasUsers: false },
  ] as const)('a renewal does not wait: $engine, $members members, users $hasUsers', (options) =>
    simulate({ ...options, speeds }, async (trial) => {
      const admin = await leaveBehind(trial)
      // The follower knows neither the token nor the lease.
      const holder = new StreamHolder(trial, ['m3'], trial.hasUsers ? await logIn(admin) : undefined)
      const id = await grant(admin, 5)
      holder.leases.add(id)

      // This outlasts the TTL, and ends before the follower has caught up.
      const silence = await longestSilence(trial, holder, id, 7000)

      expect(silence).toBeLessThan(2500)
      expect([...holder.errors]).toEqual([])
      expect(await exists(admin, id)).toBe(true)
    }),
  )

  test.each([3, 5])('the leader of %i checks the caller, and a refused renewal does not count', (members) =>
    simulate({ members, speeds }, async (trial) => {
      // The follower does not even know that authentication is enabled.
      const admin = await leaveBehind(trial)
      const stranger = { name: 'stranger', password: 'secret' }
      for (const user of [root, stranger]) await addUser(admin, user)
      const id = await grant(admin, 5)
      await admin.change(...rpc('/etcdserverpb.KV/Put', { key: Buffer.from('owned'), lease: id }))
      await admin.change(...rpc('/etcdserverpb.Auth/AuthEnable'))

      const tokens = [undefined, 'forged', await logIn(admin, stranger)]
      const holders = tokens.map((token) => new StreamHolder(trial, ['m3'], token))
      for (const holder of holders) holder.leases.add(id)
      await sleep(7000)

      expect(holders.map(({ errors }) => Array.from(errors))).toEqual([
        ['etcdserver: user name is empty'],
        ['etcdserver: invalid auth token'],
        ['etcdserver: permission denied'],
      ])
      expect(await exists(admin, id)).toBe(false)
    }),
  )
})

describe.each(['leader', 'follower'] as const)('at the %s', (role) => {
  test('a lease whose renewal waits for a checkpoint does not expire, unlike one that nobody renews', () =>
    simulate({}, async (trial) => {
      const member = (await rolesOf(trial))[role]
      const admin = trial.connectAdmin(member)
      const renewed = await grant(admin, 5)
      const abandoned = await grant(admin, 5)
      // Checkpoints now count both leases as idle, so a renewal must be recorded.
      await sleep(2000)

      await stallAllDisks(trial, 20_000)
      const response = await unlessFailed(renewLease(admin, renewed, 400))
      await sleep(22_000)

      expect(response).toBeUndefined()
      expect(await exists(admin, renewed)).toBe(true)
      expect(await exists(admin, abandoned)).toBe(false)

      await sleep(6000)
      expect(await exists(admin, renewed)).toBe(false)
    }))

  test("a renewal that waits for a checkpoint does not hold up the stream's other leases", () =>
    simulate({}, async (trial) => {
      const member = (await rolesOf(trial))[role]
      const admin = trial.connectAdmin(member)
      const holder = new StreamHolder(trial, [member])
      const busy = await grant(admin, 5)
      const idle = await grant(admin, 5)
      holder.leases.add(busy)
      await sleep(2000)

      await stallAllDisks(trial, 14_000)
      holder.leases.add(idle)
      const silence = await longestSilence(trial, holder, busy, 13_000)

      expect(silence).toBeLessThan(2500)
      expect(holder.renewedAt.has(idle)).toBe(false)

      await sleep(3000)
      expect(holder.renewedAt.has(idle)).toBe(true)
    }))

  test('a lease does not expire while the leader waits for a read', () =>
    simulate({ members: 5 }, async (trial) => {
      const roles = await rolesOf(trial)
      const admin = trial.connectAdmin(roles[role])
      const id = await grant(admin, 3)
      await renewLease(admin, id)

      // The renewal arrives 300 ms before the lease would expire, and a quorum responds only 400 ms after that time.
      await sleep(2700)
      const others = trial.world.members.filter((name) => name !== roles.leader && name !== roles.follower)
      for (const name of others) trial.world.inject('pause', name, { duration: 700 })
      const { ttl } = await renewLease(admin, id)

      expect(ttl).toBe(3)
    }))
})

test('renewals are acknowledged while all disks are full for longer than a checkpoint allows ahead', () =>
  simulate({}, async (trial) => {
    const admin = trial.connectAdmin()
    const holder = new StreamHolder(trial, trial.world.members)
    const id = await grant(admin, 5)
    holder.leases.add(id)
    await sleep(3000)

    for (const name of trial.world.members) trial.world.inject('full-disk', name)
    await useUpJournal(admin)
    // A checkpoint allows renewals for 60 seconds.
    const silence = await longestSilence(trial, holder, id, 70_000)

    expect(silence).toBeLessThan(2500)
  }))

test('a member that the leader does not hear still sends the holder to another member', () =>
  simulate({}, async (trial) => {
    const { leader, follower } = await rolesOf(trial)
    const id = await grant(trial.connectAdmin(leader), 60)
    for (const peer of trial.world.members.filter((name) => name !== follower))
      trial.world.inject('firewall', follower, { peer })
    await sleep(6000)

    const holder = new StreamHolder(trial, [follower, leader])
    holder.leases.add(id)
    await sleep(2000)

    expect([...holder.errors]).toEqual(['etcdserver: no leader'])
    expect(holder.renewedAt.has(id)).toBe(true)
  }))

test('pitfall G5: two of five members renew no lease without the others', () =>
  simulate({ members: 5 }, async (trial) => {
    const { leader, follower } = await rolesOf(trial)
    const admin = trial.connectAdmin(follower)
    const id = await grant(admin, 60)
    await renewLease(admin, id)

    const others = trial.world.members.filter((name) => name !== leader && name !== follower)
    for (const name of others) trial.world.inject('partition', name)
    const response = await unlessFailed(renewLease(admin, id, 3000))

    expect(response).toBeUndefined()
  }))

test("Synod's client keeps a new lease although the log stalls before a third of the TTL has passed", () =>
  simulate({}, async (trial) => {
    await using client = trial.connect()
    const lease = await client.lease(5)

    await stallAllDisks(trial, 10_000)
    await sleep(12_000)

    expect(lease.signal.aborted).toBe(false)
  }))

test('a new lease outlasts a burst that fills the links of five members', () => {
  // Each member proposes as much as a link carries in half a second, so a checkpoint takes longer than the TTL leaves.
  return simulate({ members: 5, speeds: { bandwidth: 2.5, latency: 30 } }, async (trial) => {
    const clients = trial.world.members.map((member) => trial.connectTo(member))
    const lease = await trial.connectTo('m1').lease(5)
    await sleep(1000)

    const value = new Uint8Array(50_000)
    const burst = clients.flatMap((client) => Array.from({ length: 5 }, async () => client.put('burst', value)))
    await Promise.allSettled(burst)
    await sleep(2000)

    expect(lease.signal.aborted).toBe(false)
  })
})
