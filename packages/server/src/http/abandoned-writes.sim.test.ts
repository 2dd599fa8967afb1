import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCluster } from '../simulation/simulate-cluster.ts'

// Goal: a write whose client has given up while it was queued is never applied. Method: a leader's peers are paused,
// and its proposals in flight are at their limit, so that further writes wait in its queue.

test('the gateway drops queued writes whose timeout has passed or whose connection has closed', async () => {
  await simulateCluster({ seeds: 1, faults: [] }, async (world) => {
    const leader = await world.leader()
    const url = `http://${leader}:2379`
    const put = async (key: string, options: RequestInit = {}): Promise<Response> =>
      fetch(`${url}/v3/kv/put`, { method: 'POST', body: JSON.stringify({ key: btoa(key) }), ...options })
    await put('first')

    // Pause the followers for 700 ms, and use up the leader's proposals in flight with writes whose clients keep
    // waiting.
    for (const name of world.members) if (name !== leader) world.inject('pause', name, { duration: 700 })
    const served = []
    for (let i = 0; i < 40; i++) {
      served.push(put('patient'))
      await sleep(5)
    }

    // One client's timeout passes (`100m` is 100 ms), and another client disconnects.
    const expired = put('expired', { headers: { 'grpc-timeout': '100m' } })
    await expect(put('closed', { signal: AbortSignal.timeout(100) })).rejects.toThrow('abort')

    await Promise.all(served)

    await using client = world.connect()
    expect((await expired).headers.get('synod-outcome')).toBe('rejected')
    expect([await client.get('expired'), await client.get('closed')]).toEqual([undefined, undefined])
    expect(await client.get('patient')).toBeDefined()

    const metrics = await fetch(`${url}/metrics`)
    expect(await metrics.text()).toContain('synod_proposals_dropped_total{reason="abandoned"} 2')
  })
})
