import { setTimeout as realSetTimeout, clearTimeout as realClearTimeout } from 'node:timers'

/** How long to wait for a fake `setImmediate`. Fake timers that advance by themselves do so every 20 ms by default. */
const timeoutMs = 250

/**
 * Throws if a test's fake timers hold back `setImmediate`. A member ends each tick with it, so it would wait forever.
 * Vitest, Jest and Sinon mark their fake functions with the property `clock`.
 */
export async function refuseFrozenTimers(): Promise<void> {
  if (!('clock' in setImmediate)) return

  const isAdvancing = await new Promise<boolean>((resolve) => {
    // A pause of the process causes no false alarm: the real timer that advances the fake clock is then overdue too,
    // and runs before this one.
    const timer = realSetTimeout(() => resolve(false), timeoutMs)
    setImmediate(() => {
      realClearTimeout(timer)
      resolve(true)
    })
  })
  if (isAdvancing) return

  throw new Error(
    'replicate() needs timers that run, but fake timers have stopped them. Fake only the date, as with ' +
      "`vi.useFakeTimers({ toFake: ['Date'] })`, or test in simulated time with `simulateReplicas`",
  )
}
