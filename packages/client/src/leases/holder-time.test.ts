import { expect, onTestFinished, test, vi } from 'vitest'
import { Cluster } from '../cluster/cluster.ts'
import { HolderTime } from './holder-time.ts'
import { LeaseClock } from './lease-clock.ts'
import { Renewals } from './renewal.ts'

// Goal: the thread that renews leases estimates the clock of the thread that holds them, and is never ahead of it.
// Method: a fake clock, and a holder whose clock has another origin. The test plays both threads.
//
// `HolderTime` is that estimate. A `LeaseClock` keeps a lease's expiry time in `memory` that both threads share, and
// its `left` is the number of milliseconds until then.

const millisecond = 1_000_000n
const hour = 3_600_000n * millisecond

/** Fakes the renewing thread's clock, and returns the holder's clock, which is `offset` nanoseconds ahead of it. */
function holderClock(offset: bigint): () => bigint {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime'] })
  onTestFinished(() => void vi.useRealTimers())
  // Start two hours in, so that a clock that is an hour behind is still positive.
  vi.advanceTimersByTime(2 * 3_600_000)
  return () => process.hrtime.bigint() + offset
}

test("the holder's time lags by the delay of the quickest message", () => {
  const holderNow = holderClock(hour)
  const time = new HolderTime()

  // Three messages carry a reading of the holder's clock, and take 300, 2 and 5000 ms to arrive.
  const lags = [300, 2, 5000].map((delay) => {
    const reading = holderNow()
    vi.advanceTimersByTime(delay)
    time.observe(reading)
    return (holderNow() - time.now()) / millisecond
  })

  expect(lags).toEqual([300n, 2n, 2n])
})

test.for([hour, -hour])(
  'a lease lasts as long as it is renewed, whatever the origin of its holder (%s)',
  async (offset) => {
    // The holder has a lease with a TTL of 10 seconds.
    const holderNow = holderClock(offset)
    const held = new LeaseClock(undefined, holderNow)
    held.renewed(held.now(), 10)

    // The renewing thread shares the lease's expiry time, but has only an estimate of the holder's clock. Every renewal
    // succeeds.
    const time = new HolderTime()
    time.observe(holderNow())
    const cluster = new Cluster({ endpoints: [], timeout: 10_000 })
    vi.spyOn(cluster, 'ask').mockResolvedValue({ id: 1n, ttl: 10 })
    const renewals = new Renewals(cluster)
    const clock = new LeaseClock(held.memory, () => time.now())
    renewals.keep(1n, { seconds: 10, clock, clusterId: 1n, ended: () => undefined })

    // With renewals, the lease outlives three TTLs.
    await vi.advanceTimersByTimeAsync(30_000)
    expect(held.left).toBeGreaterThan(0)

    // Without them, it ends within the nine tenths of its TTL that the client relies on.
    renewals.close()
    await vi.advanceTimersByTimeAsync(9000)
    expect(held.left).toBeLessThanOrEqual(0)
  },
)
