import { setTimeout as realSetTimeout, clearTimeout as realClearTimeout } from 'node:timers'

/**
 * How long to wait for a fake `setImmediate`. Some fake timers advance by themselves, by default every 20 ms, and those
 * are acceptable.
 */
const timeoutMs = 250

/**
 * Throws if a user's test has installed fake timers that stand still. A member relies on `setImmediate` to make
 * progress, so it would otherwise hang without an explanation.
 */
export async function refuseFrozenTimers(): Promise<void> {
  // Vitest, Jest and Sinon mark their fake functions with the property `clock`.
  const isFake = 'clock' in setImmediate
  if (!isFake) return

  // Race the fake `setImmediate` against a real timer. A pause of the whole process cannot make the real timer win
  // unfairly: the timer that advances the fake clock is then overdue too, and runs first.
  const isAdvancing = await new Promise<boolean>((resolve) => {
    const timer = realSetTimeout(() => resolve(false), timeoutMs)
    setImmediate(() => {
      realClearTimeout(timer)
      resolve(true)
    })
  })
  if (isAdvancing) return

  throw new Error(
    'a member needs timers that run, but fake timers have stopped them. Fake only the date, as with ' +
      "`vi.useFakeTimers({ toFake: ['Date'] })` (docs/replicate/testing.md)",
  )
}
