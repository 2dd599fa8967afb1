import { setTimeout as sleep } from 'node:timers/promises'
import { Compacted } from '@synod/client'
import { describe, expect, test } from 'vitest'
import { cache, retry } from '../../test/fixtures/planted-bugs.ts'
import { simulateCluster } from './simulate-cluster.ts'

// Compactions, replacements of members and restores have the effects that the manual describes, and a fault that cannot
// apply is refused. `world.inject(type, name)` begins a fault, and returns the function that ends it.

/** One seed, one member, and no random faults. */
const noRandomFaults = { seeds: 1, faults: [], members: 1 } as const

describe('faults of the whole cluster', () => {
  test('compaction fails a watch that was cut off, and world.compact one that starts too early', async () => {
    await simulateCluster(noRandomFaults, async (world) => {
      const client = world.connect()
      const watched = world.process('watcher', async () =>
        expect(world.connect().watch('key').next()).rejects.toThrow(Compacted),
      )
      await sleep(100)

      // This fault cuts the watcher off, and compacts the store before the watcher reconnects.
      world.inject('compaction', 'watcher', { duration: 1000 })
      for (const value of 'ab') await client.put('key', value)
      await watched

      // `world.compact` discards all revisions before the newest one.
      const { revision } = await client.put('key', 'c')
      await world.compact()
      await expect(client.watch('key', { from: revision - 1 }).next()).rejects.toMatchObject({ oldest: revision })
    })
  })

  test('the replacement of a leader has its data and its vote', async () => {
    await simulateCluster({ ...noRandomFaults, members: 3 }, async (world) => {
      await world.connect().put('key', 'kept')
      const leader = await world.leader()

      world.inject('replace-member', leader, { duration: 1000 })
      await sleep(1000)
      await world.heal()

      // The cluster now has a quorum only if the replacement votes.
      world.inject('crash', leader === 'm1' ? 'm2' : 'm1')
      expect(await retry(async () => world.connect().get('key'))).toMatchObject({ value: 'kept' })
    })
  })

  test('restore loses the writes since its backup, and clients notice', async () => {
    await simulateCluster(noRandomFaults, async (world) => {
      const client = world.connect()
      const mirror = await client.mirror('key')
      const lock = await client.lock('job', { ttl: 3 })
      await client.put('key', 'saved')

      // This fault takes a backup when it begins, and restores it when it ends.
      const restore = world.inject('restore', 'm1')
      const lost = await client.put('key', 'lost')
      restore()
      await sleep(5000)

      // The mirror (a local copy of the key) has gone back, and the lock is lost. A new lock's fencing token is still
      // higher than any revision before the restore.
      expect(mirror.get('key')?.value).toBe('saved')
      expect(lock.signal.aborted).toBe(true)
      const newLock = await client.lock('job')
      expect(newLock.token).toBeGreaterThan(lost.revision)
    })
  })
})

describe('faults that cannot apply', () => {
  test('a random fault that needs more members is refused', async () => {
    // A compaction needs a store, and so at least one member. The scenario does not matter.
    const anyScenario = cache()
    const simulation = simulateCluster({ members: 0, extraFaults: ['compaction'] }, anyScenario)

    await expect(simulation).rejects.toThrow('at least 1, not 0')
  })

  test('world.inject says why it refuses a fault', async () => {
    await simulateCluster(noRandomFaults, async (world) => {
      world.inject('restore', 'm1')
      expect(() => world.inject('restore', 'm1')).toThrow('a restore is in progress')

      // A JavaScript caller may forget to await the leader's name.
      const unawaitedLeader = world.leader() as never
      expect(() => world.inject('crash', unawaitedLeader)).toThrow('await world.leader()')

      expect(() => world.inject('replace-member', 'm1')).toThrow('`members` to be at least 3')
      expect(() => world.inject('lost-response', 'm1')).toThrow('name the process that makes the write')
      expect(() => world.inject('crash', 'm1', { offset: 1 })).toThrow('offset applies only to clock-jump')
      expect(() => world.inject('clock-jump', 'm1', { offset: Number.NaN })).toThrow('`offset` must be an integer')
    })
  })
})
