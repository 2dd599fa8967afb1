import { expect, onTestFinished, test, vi } from 'vitest'
import { Cluster } from '../cluster/cluster.ts'
import { LeaseLost } from '../errors.ts'
import { LeaseClock } from './lease-clock.ts'
import { Lease } from './lease.ts'

// A lease's `signal` is aborted as soon as the lease may have expired, and with it any lock that depends on the lease.
// A `LeaseClock` holds the time until which the lease is certainly valid, and `renewed` sets that time. The last
// argument of `new Lease` is called when the lease ends, which these tests ignore.

test('pitfall G4: after a pause, the signal shows that the lock is lost before any timer fires', () => {
  // The lease needs a cluster, but this test makes no calls.
  const cluster = new Cluster({ endpoints: [], timeout: 1 })
  const checks = [
    (signal: AbortSignal) => expect(signal.aborted).toBe(true),
    (signal: AbortSignal) => expect(() => signal.throwIfAborted()).toThrow(LeaseLost),
  ]

  // Each check gets a new lease, so that it is the first to read the clock after the pause.
  for (const expectAborted of checks) {
    const ttlSeconds = 600
    const clock = new LeaseClock()
    clock.renewed(clock.now(), ttlSeconds)
    const leaseId = 1n
    const { signal } = new Lease(cluster, leaseId, clock, () => undefined)
    signal.throwIfAborted()
    expect(signal.aborted).toBe(false)

    // `memory` holds the time at which the lease expires. Move that into the past, as a long pause would.
    new BigInt64Array(clock.memory).fill(0n)

    expectAborted(signal)
    expect(signal.reason).toBeInstanceOf(LeaseLost)
  }
})

test("a lost lease fires `abort` on a runtime whose `abort()` reads the signal's `aborted`, such as Deno", () => {
  // Imitate Deno, where `abort()` does nothing if the signal's `aborted` property is already true. A lease overrides
  // that property. If it turned true before the call of `abort()`, no listener would be notified.
  const { prototype } = AbortController
  const abort = Reflect.get(prototype, 'abort')
  const spy = vi.spyOn(prototype, 'abort').mockImplementation(function (this: AbortController, reason) {
    if (!this.signal.aborted) abort.call(this, reason)
  })
  onTestFinished(() => spy.mockRestore())

  const ttlSeconds = 600
  const clock = new LeaseClock()
  clock.renewed(clock.now(), ttlSeconds)
  const leaseId = 1n
  // The lease needs a cluster, but this test makes no calls.
  const cluster = new Cluster({ endpoints: [], timeout: 1 })
  const lease = new Lease(cluster, leaseId, clock, () => undefined)

  const listener = vi.fn<() => void>()
  lease.signal.addEventListener('abort', listener)
  const derived = AbortSignal.any([lease.signal])

  lease.lose('it was revoked')

  expect(listener).toHaveBeenCalledOnce()
  expect(lease.signal.aborted).toBe(true)
  expect(derived.aborted).toBe(true)
})
