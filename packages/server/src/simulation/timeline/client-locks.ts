import type { Lease, Lock, Registration } from '@synod/client'
import type { Client } from '@synod/client/internal/cluster'
import { begin, settle } from './recording.ts'
import type { Invocation } from './recording.ts'
import { quoted } from './sketch.ts'
import { textOf } from './timeline.ts'
import type { Call, Text } from './timeline.ts'

// Records in the timeline, which is the log of events that a failed simulation prints, when a client waits for a lock,
// acquires it, and releases or loses it. Leases and registrations end in the same two ways.
//
// An `Invocation` is an intercepted call. It has the arguments (`values`), the calling `process`, and `proceed`, which
// runs the real method. Its `site` is what all simulated machines share: the `timeline`, and the store's `history`,
// which knows who holds each lock.
//
// `begin` adds a call to the timeline. `settle(call, promise, describe)` records the promise's outcome as that of the
// call, and passes it on. A `Text` is a string, or a function that formats one only when it is needed.

/** The lock's name is the call's first argument. This adds the client's key prefix to it. */
function lockNameOf({ self: client, values }: Invocation<Client>): string {
  return client.namespace.name(String(values[0]))
}

export function recordLock(invocation: Invocation<Client>): unknown {
  // Only `tryLock` can return without a lock.
  const describe = (lock: Lock | undefined): Text =>
    lock === undefined ? 'not acquired' : recordAcquisition(invocation, lock)
  return settle(beginWait(invocation), invocation.proceed(), describe)
}

/** Begins a call that waits for a lock. If it never returns, the report names the lock's holder. */
function beginWait(invocation: Invocation<Client>): Call {
  const waitsFor = (): string | undefined => {
    const holder = invocation.site.history.leases.holderOf(lockNameOf(invocation))
    return holder === undefined ? undefined : `the lock is held by ${holder}`
  }
  return begin(invocation, { waitsFor })
}

/** Notes that the process holds the lock now, and returns the text of the call's result. */
function recordAcquisition(invocation: Invocation<Client>, lock: Lock): Text {
  const { lastHolders } = invocation.site.history.leases
  const name = lockNameOf(invocation)
  const holder = invocation.process.host.name
  const { token } = lock
  const previousHolder = lastHolders.get(name)
  lastHolders.set(name, holder)

  recordReleaseOrLoss(invocation, lock, () => `lock ${quoted(name)} with token ${token}`)
  const isHandover = previousHolder !== undefined && previousHolder !== holder
  const handover = isHandover ? `, taking over from ${previousHolder}` : ''
  return () => `acquired with token ${token}${handover}`
}

/**
 * `lead` runs a loop: it waits for a lock, calls the user's function while it holds the lock, and then waits again. We
 * record each wait as a call of its own, by wrapping that function.
 */
export function recordLeadership(invocation: Invocation<Client>): unknown {
  const { values, proceed } = invocation
  // The user's function is the third argument. If it is invalid, let the client report that.
  const workIndex = 2
  const work = values[workIndex] as (lock: Lock) => unknown
  if (typeof work !== 'function') return proceed()

  let currentWait = beginWait(invocation)
  values[workIndex] = async (lock: Lock): Promise<unknown> => {
    currentWait.returned(recordAcquisition(invocation, lock))
    try {
      return await work(lock)
    } finally {
      currentWait = beginWait(invocation)
    }
  }

  // When `lead` returns or throws, its outcome ends whichever wait is open by then. So `currentWait` is read only after
  // `leading` has settled. `settle` then passes the same outcome on to the caller.
  const leading = proceed() as Promise<void>
  const endLastWait = async (): Promise<unknown> => settle(currentWait, leading, () => 'resigned')
  return leading.then(endLastWait, endLastWait)
}

/** Watches a lease, a lock or a registration. A release is recorded as a call, and an involuntary loss as a note. */
export function recordReleaseOrLoss(
  { site, process }: Invocation<Client>,
  held: Lease | Lock | Registration,
  name: Text,
): void {
  const { signal } = held
  const release = held.release.bind(held)
  let isReleased = false

  const recordedRelease = async (): Promise<unknown> => {
    isReleased = true
    const call = site.timeline.call(process, {
      method: 'release',
      isWrite: false,
      text: () => `release ${textOf(name)}`,
    })
    return settle(call, release(), () => 'released')
  }

  Object.defineProperty(held, 'release', { value: recordedRelease, writable: true, configurable: true })

  // The signal is aborted in both cases, but a release has been recorded above.
  signal.addEventListener('abort', () => {
    const { message } = signal.reason as Error
    if (isReleased) return

    const text = (): string => `no longer holds ${textOf(name)}: ${message.replace('the lease was lost: ', '')}`
    site.timeline.note(process.host.name, text)
  })
}
