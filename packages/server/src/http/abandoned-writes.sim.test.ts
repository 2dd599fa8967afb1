import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCluster } from '../simulation/simulate-cluster.ts'

// If a client gives up on a write that is still queued at the leader, the write must never be applied.
//
// The test runs a cluster in simulated time, where `fetch` and `sleep` use the simulated network and clock. It sends
// its writes to the gateway, which is etcd's JSON API over HTTP.

test('the gateway drops queued writes whose timeout has passed or whose connection has closed', async () => {
  const oneRunWithoutRandomFaults = { seeds: 1, faults: [] }
  await simulateCluster(oneRunWithoutRandomFaults, async (world) => {
    const leader = await world.leader()
    const url = `http://${leader}:2379`
    const put = async (key: string, options: RequestInit = {}): Promise<Response> =>
      fetch(`${url}/v3/kv/put`, { method: 'POST', body: JSON.stringify({ key: btoa(key) }), ...options })
    // Wait until the cluster serves writes.
    await put('first')

    // While the followers are paused, nothing can commit. The leader proposes only a limited number of writes at a
    // time, and queues the rest. So send 40 writes, from clients that keep waiting, to get past that limit. That takes
    // 200 ms of the 700 ms pause.
    for (const name of world.members) if (name !== leader) world.inject('pause', name, { duration: 700 })
    const patientWrites = []
    for (let i = 0; i < 40; i++) {
      patientWrites.push(put('patient'))
      await sleep(5)
    }

    // Two more writes are queued, and their clients give up after 100 ms, still during the pause. The first tells the
    // server its timeout in a header, where the unit `m` means milliseconds. The second closes its connection.
    const expiredWrite = put('expired', { headers: { 'grpc-timeout': '100m' } })
    await expect(put('closed', { signal: AbortSignal.timeout(100) })).rejects.toThrow('abort')

    // The pause ends, and the leader works through its queue.
    await Promise.all(patientWrites)

    await using client = world.connect()
    // The outcome `rejected` promises the client that its write was not applied.
    expect((await expiredWrite).headers.get('synod-outcome')).toBe('rejected')
    expect(await client.get('expired')).toBeUndefined()
    expect(await client.get('closed')).toBeUndefined()
    expect(await client.get('patient')).toBeDefined()

    const metrics = await fetch(`${url}/metrics`)
    expect(await metrics.text()).toContain('synod_proposals_dropped_total{reason="abandoned"} 2')
  })
})
