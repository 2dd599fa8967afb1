import { expect, test } from 'vitest'
import { LeaseClock } from './lease-clock.ts'

// The members count a TTL from the moment at which they receive a renewal. A holder that is cut off must give up its
// lock earlier than that, or two clients could hold it at once. lock-loss.system.test.ts shows this with a real member.

test('pitfall G4: a holder stops relying on a lease before its TTL has passed since it sent the renewal', () => {
  const second = 1_000_000_000n
  let now = 100n * second
  const clock = new LeaseClock(undefined, () => now)

  // The response to a renewal for ten seconds takes two.
  const sentAt = now
  now = sentAt + 2n * second
  clock.renewed(sentAt, 10)
  expect(clock.left).toBeGreaterThan(0)

  now = sentAt + 10n * second
  expect(clock.left).toBeLessThan(0)
})
