import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCluster } from './simulate-cluster.ts'

// Goal: the whole server works with its default settings if every sync takes three seconds. The simulated disk runs one
// sync at a time, so those of the other files delay the journal's.

const syncMs = 3000

test.each(['raft', 'multi-paxos'] as const)('a new %s cluster with syncs of 3 s starts and serves', async (engine) => {
  const options = { engine, syncTime: syncMs, faults: [], seed: 1, determinism: 'off', timeLimit: 300_000 } as const

  await simulateCluster(options, async (world) => {
    const client = world.connect({ timeout: 10_000 })
    const leader = await world.leader()
    // The client keeps renewing this lease, and aborts its signal if the slow syncs let it expire.
    const ttlSeconds = 15
    const lease = await client.lease(ttlSeconds)

    // One put per second, without waiting for the earlier ones.
    const puts: Promise<number>[] = []
    for (let i = 0; i < 40; i++) {
      const sentAt = performance.now()
      puts.push(client.put('key', String(i)).then(() => performance.now() - sentAt))
      await sleep(1000)
    }
    const durations = await Promise.all(puts)
    const median = durations.toSorted((a, b) => a - b)[durations.length / 2]

    expect(median, 'a put waits for a sync in progress and for its own').toBeLessThan(2 * syncMs + 500)
    expect(lease.signal.aborted).toBe(false)
    expect(await world.leader()).toBe(leader)
  })
})

// A member freezes if a sync hangs on its main thread, or while a snapshot of its virtual machine is taken.
test('a pause of all members does not count against leases', async () => {
  await simulateCluster({ faults: [], seed: 1, determinism: 'off' }, async (world) => {
    const client = world.connect()
    const leader = await world.leader()
    const callLease = async (method: string, request: object): Promise<unknown> => {
      const body = JSON.stringify(request)
      const response = await fetch(`http://${leader}:2379/v3/lease/${method}`, { method: 'POST', body })
      return response.json()
    }

    // The gateway is used because the client would renew both leases by itself. Only lease 1 is renewed below.
    await callLease('grant', { ID: 1, TTL: 10 })
    await callLease('grant', { ID: 2, TTL: 10 })
    await client.put('abandoned', '', { lease: 2n })
    // The countdowns begin once the new leader has taken the leases over.
    await sleep(1000)

    // The pause is longer than the TTL of 10 s.
    for (const member of ['m1', 'm2', 'm3']) world.inject('pause', member, { duration: 15_000 })
    await sleep(17_000)
    const renewal = await callLease('keepalive', { ID: 1 })

    expect(await world.leader()).toBe(leader)
    expect(renewal).toMatchObject({ result: { TTL: '10' } })

    await sleep(10_000)
    expect(await client.get('abandoned'), 'a lease that nobody renews still expires').toBeUndefined()
  })
})
