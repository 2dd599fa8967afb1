import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'
import type { SimulatedCluster } from '../fixtures/simulated-cluster.ts'

// Goal: leases expire by the thousands, and delete exactly their keys (etcd#9360, #12105, #8097). Method: simulated
// members. `npm run bench -- etcd --rows "leases expire"` measures how long the puts take meanwhile.

/** Consecutive leases, each with one key under the prefix `name/`. */
interface Leases {
  readonly name: string
  readonly firstId: number
  readonly count: number
  readonly ttl: number
}

const kept: Leases = { name: 'kept', firstId: 1, count: 1000, ttl: 10 }
const expiring: Leases = { name: 'expiring', firstId: 1001, count: 20_000, ttl: 5 }

function idsFrom(firstId: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => firstId + i)
}

async function grant(cluster: SimulatedCluster, at: number, { name, firstId, count, ttl }: Leases): Promise<void> {
  const batch = 100
  for (let from = firstId; from < firstId + count; from += batch) {
    const ids = idsFrom(from, batch)
    await Promise.all(ids.map(async (ID) => cluster.ask(at, 'Lease/LeaseGrant', { ID, TTL: ttl })))

    const success = ids.map((lease) => ({ requestPut: { key: btoa(`${name}/${lease}`), lease } }))
    expect(await cluster.ask(at, 'KV/Txn', { success })).toHaveProperty('header')
  }
}

async function keysLeft(cluster: SimulatedCluster, at: number, { name }: Leases): Promise<number> {
  const range = { key: btoa(`${name}/`), rangeEnd: btoa(`${name}0`), countOnly: true }
  const response = await cluster.ask(at, 'KV/Range', range)
  expect(response).toHaveProperty('header')
  return Number(response['count'] ?? 0)
}

/** Renews the kept leases about once a second, until the signal is aborted. */
async function renewKept(cluster: SimulatedCluster, at: number, signal: AbortSignal): Promise<void> {
  const stream = cluster.member(at).client.stream('Lease/LeaseKeepAlive')
  const ids = idsFrom(kept.firstId, kept.count)
  while (!signal.aborted) {
    for (const ID of ids) stream.send({ ID })

    const renewals: string[] = []
    while (renewals.length < ids.length) {
      const { ID, TTL } = Object(await stream.next())
      renewals.push(`${ID}: ${TTL}`)
    }
    expect(renewals).toEqual(ids.map((id) => `${id}: ${kept.ttl}`))
    await sleep(1000)
  }
}

test('20,000 leases expire, even if the leader changes midway, while puts and renewals continue', () =>
  simulateMembers(3, {}, async (cluster) => {
    const leader = await cluster.leader()
    const next = (leader % 3) + 1
    await grant(cluster, leader, kept)
    const done = new AbortController()
    const renewing = renewKept(cluster, next, done.signal)
    await grant(cluster, leader, expiring)

    const lastId = expiring.firstId + expiring.count - 1
    // Keeps writing and querying until fewer than this many of the expiring keys are left.
    const useUntilFewerThan = async (keys: number): Promise<void> => {
      while ((await keysLeft(cluster, next, expiring)) >= keys) {
        expect(await cluster.ask(next, 'KV/Put', { key: btoa('other') })).toHaveProperty('header')
        const { TTL = 0 } = await cluster.ask(next, 'Lease/LeaseTimeToLive', { ID: lastId })
        expect(Number(TTL)).toBeGreaterThanOrEqual(-1)
        await sleep(50)
      }
    }

    await useUntilFewerThan(expiring.count / 2)

    const targetID = String(cluster.member(next).id)
    expect(await cluster.ask(leader, 'Maintenance/MoveLeader', { targetID })).not.toHaveProperty('error')
    expect(await keysLeft(cluster, next, expiring)).toBeGreaterThan(0)

    await useUntilFewerThan(1)

    done.abort()
    await renewing
    expect(await keysLeft(cluster, next, kept)).toBe(kept.count)
  }))
