import { setTimeout as sleep } from 'node:timers/promises'
import { Unknown } from '@synod/client'
import { replicate } from 'synod'
import { describe, expect, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { ignoreFailedCall, noClusterNoFaults, noRandomFaults } from '../../test/fixtures/simulation/single-seed.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Clusters, clients and `replicate()` react to scripted faults as they would to real ones. `world.process(name, main)`
// runs `main` on a simulated machine, and `world.inject(type, name)` begins a fault there.

describe('scripted faults', () => {
  const faults = [
    'power-failure',
    'crash',
    'shutdown',
    'pause',
    'partition',
    'drop-outgoing',
    'firewall',
    'hanging-disk',
  ] as const

  test.each(faults)('after %s at the leader, another member takes over and no write is lost', async (type) => {
    await simulateCluster(noRandomFaults, async (world) => {
      const client = world.connect()
      await client.put('key', 'kept')
      const leader = await world.leader()

      world.inject(type, leader)
      // This write may fail, while the client still talks to the old leader.
      await client.put('other', '').catch(ignoreFailedCall)
      await sleep(10_000)

      expect(await world.leader()).not.toBe(leader)
      await world.heal()
      expect((await client.get('key'))?.value).toBe('kept')
    })
  })

  test('a paused process loses its lock', async () => {
    await simulateCluster({ ...noRandomFaults, engine: 'multi-paxos' }, async (world) => {
      const held = await world.process('holder', async () => world.connect().lock('job', { ttl: 2 }))

      world.inject('pause', 'holder')

      const next = await world.connect().lock('job')

      expect(next.token).toBeGreaterThan(held.token)
    })
  })

  test('a write on a half-open connection has an unknown outcome, and the next one succeeds', async () => {
    await simulateCluster({ ...noRandomFaults, members: 1 }, async (world) => {
      const client = world.connect()
      await client.put('key', '1')

      world.inject('half-open', 'm1')

      await expect(client.put('key', '2')).rejects.toThrow(Unknown)
      await client.put('key', '3')
    })
  })

  test('replicate() runs in processes, and its data survives a power failure of all of them', async () => {
    const members = { a: 'a:7000', b: 'b:7000', c: 'c:7000' }
    const machine = { initial: () => 0, apply: (sum: number, n: number) => sum + n }
    await simulateCluster(noClusterNoFaults, async (world) => {
      const sums: number[] = []
      for (const node of Object.keys(members)) {
        void world.process(node, async () => {
          const replica = await replicate({ node, members, machine, data: 'data', insecure: true, create: today() })
          sums.push(await replica.propose(1))
        })
      }
      await sleep(5000)

      for (const node of Object.keys(members)) world.inject('power-failure', node, { duration: 1000 })
      await sleep(8000)

      // Each of the three processes adds 1 at each of its two starts. A lost command would repeat a sum.
      expect(sums.toSorted((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6])
    })
  })
})
