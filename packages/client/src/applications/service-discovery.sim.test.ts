import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { World } from '../../../server/src/api/testing.ts'
import {
  connectApp,
  duringOutage,
  inSimulatedCluster,
  reactionMs,
  ttlSeconds,
} from '../../test/fixtures/client/outage.ts'
import { Rejected } from '../api/index.ts'

// Service discovery needs no retry loop of its own: instances `register` their keys, and a consumer keeps a `mirror` (a
// local copy) of them. In an outage, all members crash for longer than the leases and the client's timeout.
//
// `connectApp` connects a new client. `duringOutage` runs its callback while the members are down, and returns once the
// cluster and its clients have recovered. `reactionMs` is long enough for a client to see a change and react to it.

interface Directory {
  addresses(): string[]
  leaseOf(key: string): bigint
}

/** The registered instances, as a consumer's mirror shows them. */
async function directoryOf(world: World): Promise<Directory> {
  const instances = await connectApp(world).mirror({ prefix: 'api/' }, { retry: true })
  return {
    addresses: () => instances.list().map(({ value }) => value),
    leaseOf: (key) => instances.get(key)?.lease ?? expect.unreachable(`${key} is not registered`),
  }
}

test('instances register again after an outage, and new ones wait for its end', () =>
  inSimulatedCluster(async (world) => {
    await connectApp(world).register('api/1', '10.0.0.1', { ttl: ttlSeconds, retry: true })
    const directory = await directoryOf(world)
    const original = directory.leaseOf('api/1')

    await duringOutage(world, async () => {
      // Only a registration with `retry` waits for the cluster.
      const late = connectApp(world)
      void late.register('api/2', '10.0.0.2', { ttl: ttlSeconds, retry: true })
      await expect(late.register('api/3', '10.0.0.3')).rejects.toBeInstanceOf(Rejected)
    })

    expect(directory.leaseOf('api/1')).not.toBe(original)
    expect(directory.addresses()).toEqual(['10.0.0.1', '10.0.0.2'])
  }))

test("an instance that is released leaves its successor's key alone", () =>
  inSimulatedCluster(async (world) => {
    const first = await connectApp(world).register('api/1', '10.0.0.1', { ttl: ttlSeconds, retry: true })
    const directory = await directoryOf(world)
    await duringOutage(world, async () => undefined)

    await connectApp(world).register('api/1', '10.0.0.9', { ttl: 600 })
    await first.release()
    await sleep(reactionMs)

    expect(directory.addresses()).toEqual(['10.0.0.9'])
  }))

test('an instance registers again if its lease is revoked or its key is deleted', () =>
  inSimulatedCluster(async (world) => {
    const operator = connectApp(world)
    // With so long a TTL, no renewal is due during the test. The instance can notice the loss only by watching its key.
    const instance = await connectApp(world).register('api/1', '10.0.0.1', { ttl: 600 })
    const directory = await directoryOf(world)

    // Each registration has a new lease.
    const firstLease = directory.leaseOf('api/1')
    const body = JSON.stringify({ ID: String(firstLease) })
    await fetch(`${world.endpoints[0]}/v3/lease/revoke`, { method: 'POST', body })
    await sleep(reactionMs)
    const secondLease = directory.leaseOf('api/1')
    expect(secondLease).not.toBe(firstLease)

    await operator.delete('api/1')
    await sleep(reactionMs)
    expect(directory.leaseOf('api/1')).not.toBe(secondLease)

    await instance.release()
    expect(await operator.count('api/1')).toBe(0)
  }))

test('an instance disappears when its client is closed', () =>
  inSimulatedCluster(async (world) => {
    const client = connectApp(world)
    const { signal } = await client.register('api/1', '10.0.0.1', { ttl: ttlSeconds, retry: true })
    const directory = await directoryOf(world)

    client.close()
    await sleep(ttlSeconds * 1000 + reactionMs)

    expect(directory.addresses()).toEqual([])
    expect(signal.reason).toMatchObject({ message: 'the client is closed' })
  }))
