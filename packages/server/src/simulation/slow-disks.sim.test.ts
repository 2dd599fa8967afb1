import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCluster } from './simulate-cluster.ts'

// Goal: the whole server works with its default settings if every sync takes three seconds. The simulated disk runs one
// sync at a time, so those of the other files delay the journal's.

test.each(['raft', 'multi-paxos'] as const)('a new %s cluster with syncs of 3 s starts and serves', async (engine) => {
  const options = { engine, syncTime: 3000, faults: [], seed: 1, determinism: 'off', timeLimit: 300_000 } as const

  await simulateCluster(options, async (world) => {
    const client = world.connect({ timeout: 10_000 })
    const leader = await world.leader()
    const lease = await client.lease(15)

    const puts: Promise<number>[] = []
    for (let i = 0; i < 40; i++) {
      const sentAt = performance.now()
      puts.push(client.put('key', String(i)).then(() => performance.now() - sentAt))
      await sleep(1000)
    }
    const durations = await Promise.all(puts)
    const median = durations.toSorted((a, b) => a - b)[20]

    expect(median, 'a put waits for a sync in progress and for its own').toBeLessThan(6000)
    expect(lease.signal.aborted).toBe(false)
    expect(await world.leader()).toBe(leader)
  })
})
