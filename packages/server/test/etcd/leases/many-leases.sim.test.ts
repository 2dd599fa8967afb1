import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateMembers } from '../../fixtures/simulated-cluster.ts'
import type { SimulatedCluster } from '../../fixtures/simulated-cluster.ts'

// Goal: leases expire by the thousands, and delete exactly their keys (etcd#9360, #12105, #8097). Method: simulated
// members. `npm run bench -- etcd --rows "leases expire"` measures how long the puts take meanwhile.

/** Consecutive leases, each with one key under the prefix `name/`. */
interface Leases {
  readonly name: string
  readonly firstId: number
  readonly count: number
  readonly ttl: number
}

// The test renews the `kept` leases, and lets the others expire. TTLs are in seconds. Each further thousand leases
// lasts one second longer, so that 5,000 leave work for both leaders.
const kept: Leases = { name: 'kept', firstId: 1, count: 200, ttl: 10 }
const expiring: Leases = { name: 'expiring', firstId: 1001, count: 5000, ttl: 5 }

function idsFrom(firstId: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => firstId + i)
}

/** Grants the leases and puts their keys. Here and below, `member` is the number of the member to ask, from 1 to 3. */
async function grant(cluster: SimulatedCluster, member: number, { name, firstId, count, ttl }: Leases): Promise<void> {
  const batch = 100
  for (let from = firstId; from < firstId + count; from += batch) {
    const ids = idsFrom(from, batch)
    const TTL = ttl + Math.floor((from - firstId) / 1000)
    await Promise.all(ids.map(async (ID) => cluster.ask(member, 'Lease/LeaseGrant', { ID, TTL })))

    const success = ids.map((lease) => ({ requestPut: { key: btoa(`${name}/${lease}`), lease } }))
    expect(await cluster.ask(member, 'KV/Txn', { success })).toHaveProperty('header')
  }
}

async function keysLeft(cluster: SimulatedCluster, member: number, { name }: Leases): Promise<number> {
  // "0" is the character after "/", so this range is the prefix.
  const range = { key: btoa(`${name}/`), rangeEnd: btoa(`${name}0`), countOnly: true }
  const response = await cluster.ask(member, 'KV/Range', range)
  expect(response).toHaveProperty('header')
  // The client omits a count of 0.
  return Number(response['count'] ?? 0)
}

/** Renews the kept leases about once a second, until the signal is aborted. */
async function renewKept(cluster: SimulatedCluster, member: number, signal: AbortSignal): Promise<void> {
  const stream = cluster.member(member).client.stream('Lease/LeaseKeepAlive')
  const ids = idsFrom(kept.firstId, kept.count)
  while (!signal.aborted) {
    for (const ID of ids) stream.send({ ID })

    const renewals: string[] = []
    while (renewals.length < ids.length) {
      const { ID, TTL } = (await stream.next()) as { ID: string; TTL: string }
      renewals.push(`${ID}: ${TTL}`)
    }
    expect(renewals).toEqual(ids.map((id) => `${id}: ${kept.ttl}`))
    await sleep(1000)
  }
}

test('thousands of leases expire, even if the leader changes midway, while puts and renewals continue', () =>
  simulateMembers(3, {}, async (cluster) => {
    const leader = await cluster.leader()
    const successor = (leader % 3) + 1
    await grant(cluster, leader, kept)
    const done = new AbortController()
    const renewing = renewKept(cluster, successor, done.signal)
    await grant(cluster, leader, expiring)

    const lastId = expiring.firstId + expiring.count - 1
    // Keeps writing and querying until fewer than this many of the expiring keys are left.
    const useUntilFewerThan = async (keys: number): Promise<void> => {
      while ((await keysLeft(cluster, successor, expiring)) >= keys) {
        expect(await cluster.ask(successor, 'KV/Put', { key: btoa('other') })).toHaveProperty('header')
        // The query succeeds whether or not the lease has expired yet.
        const timeToLive = await cluster.ask(successor, 'Lease/LeaseTimeToLive', { ID: lastId })
        expect(timeToLive).toMatchObject({ ID: String(lastId) })
        await sleep(50)
      }
    }

    await useUntilFewerThan(expiring.count / 2)

    // About half have expired. Change the leader, and check that some are left for the new one to expire.
    const targetID = String(cluster.member(successor).id)
    expect(await cluster.ask(leader, 'Maintenance/MoveLeader', { targetID })).not.toHaveProperty('error')
    expect(await keysLeft(cluster, successor, expiring)).toBeGreaterThan(0)

    await useUntilFewerThan(1)

    done.abort()
    await renewing
    expect(await keysLeft(cluster, successor, kept)).toBe(kept.count)
  }))
