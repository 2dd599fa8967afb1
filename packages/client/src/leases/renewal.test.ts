import { expect, onTestFinished, test, vi } from 'vitest'
import { Cluster } from '../cluster/cluster.ts'
import { LeaseClock } from './lease-clock.ts'
import { Renewals } from './renewal.ts'

test('a lease whose response was slow is renewed before it is lost', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime'] })
  onTestFinished(() => void vi.useRealTimers())

  const cluster = new Cluster({ endpoints: [], timeout: 10_000 })
  const clock = new LeaseClock()
  clock.renewed(process.hrtime.bigint(), 10)
  // The grant takes 7 of the 9 seconds that the client relies on.
  vi.advanceTimersByTime(7000)

  vi.spyOn(cluster, 'ask').mockResolvedValue({ id: 1n, ttl: 10 })
  const renewals = new Renewals(cluster)
  renewals.keep(1n, { seconds: 10, clock, clusterId: 1n, ended: () => undefined })

  for (let ms = 0; ms < 20_000; ms += 500) {
    await vi.advanceTimersByTimeAsync(500)
    expect(clock.left).toBeGreaterThan(0)
  }
  renewals.close()
})
