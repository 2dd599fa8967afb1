import { expect, onTestFinished, test, vi } from 'vitest'
import { Cluster } from '../cluster/cluster.ts'
import { Rejected } from '../errors.ts'
import { LeaseClock } from './lease-clock.ts'
import { Renewals } from './renewal.ts'

// `Renewals` renews the leases that it is told to `keep`, by sending requests with `cluster.ask`. A `LeaseClock` tracks
// how many milliseconds a lease certainly has `left`. It counts from when the request for the lease was sent.

test('a lease whose response was slow is renewed before it is lost', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime'] })
  onTestFinished(() => void vi.useRealTimers())

  const cluster = new Cluster({ endpoints: [], timeout: 10_000 })
  const clock = new LeaseClock()
  // A lease with a shorter TTL gets its first renewal early in any case.
  const ttlSeconds = 60
  const grantSentAt = process.hrtime.bigint()
  clock.renewed(grantSentAt, ttlSeconds)
  // The client relies on nine tenths of the TTL. The response to the grant takes 42 of those 54 seconds, so a renewal
  // after the usual third of the TTL would come too late.
  vi.advanceTimersByTime(42_000)

  // Every renewal succeeds at once.
  const id = 1n
  vi.spyOn(cluster, 'ask').mockResolvedValue({ id, ttl: ttlSeconds })
  const renewals = new Renewals(cluster)
  renewals.keep(id, { seconds: ttlSeconds, clock, clusterId: 1n, ended: () => undefined })

  // The lease has time left at every check during two TTLs.
  for (let ms = 0; ms < 120_000; ms += 500) {
    await vi.advanceTimersByTimeAsync(500)
    expect(clock.left).toBeGreaterThan(0)
  }
  renewals.close()
})

test('a lease whose renewals are denied is lost with that reason, shortly before its time is up', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime'] })
  onTestFinished(() => void vi.useRealTimers())

  const cluster = new Cluster({ endpoints: [], timeout: 10_000 })
  const permissionDenied = 7
  vi.spyOn(cluster, 'ask').mockRejectedValue(new Rejected('permission denied', permissionDenied))
  const clock = new LeaseClock()
  clock.renewed(process.hrtime.bigint(), 10)
  const ended = vi.fn<(why: string) => void>()

  new Renewals(cluster).keep(1n, { seconds: 10, clock, clusterId: 1n, ended })

  await vi.advanceTimersByTimeAsync(8000)
  expect(ended).not.toHaveBeenCalled()
  await vi.advanceTimersByTimeAsync(900)
  expect(ended).toHaveBeenCalledExactlyOnceWith('it was not renewed within its TTL: permission denied')
})
