import type { Changes, Lease, Registration } from '@synod/client'
import { Client, Leases, Mirror } from '@synod/client/internal/cluster'
import { interruptible } from 'synod/internal/core'
import { recordLeadership, recordLock, recordReleaseOrLoss } from './client-locks.ts'
import { entryText, resultText } from './client-results.ts'
import { recordWrite, trackWritesWithoutEffect } from './client-writes.ts'
import { begin, record, settle } from './recording.ts'
import type { Invocation } from './recording.ts'
import { leaseText, sketch } from './sketch.ts'
import type { Text } from './timeline.ts'

// Records the calls of Synod's client in the timeline, which is the log of events that a failed simulation prints.
//
// The client knows nothing of the simulation. We wrap the methods on its prototypes, using three helpers:
//
// - `record(prototype, method, recorder)` sends each call to `recorder` as an `Invocation`. The recorder runs the real
//   method with `invocation.proceed()`.
// - `begin(invocation)` adds the call to the timeline, and returns its entry, a `Call`.
// - `settle(call, promise, textOfResult)` records the outcome when the promise settles, and passes it on.
//
// An invocation has the call's arguments (`values`), the calling `process`, and the simulated world (`site`).

export function recordClientCalls(): void {
  recordReads()
  recordLeasesAndRegistrations()

  const { prototype } = Client
  for (const method of ['put', 'delete', 'transaction'] as const) record(prototype, method, recordWrite)
  for (const method of ['watch', 'pages'] as const)
    record(prototype, method, (invocation) => recordStream(invocation, resultText))
  record(prototype, 'leaders', (invocation) => recordStream(invocation, sketch))
  for (const method of ['lock', 'tryLock', 'campaign'] as const) record(prototype, method, recordLock)
  record(prototype, 'lead', recordLeadership)

  recordMirrorUpdates()
  trackLeaseOwners()
  trackWritesWithoutEffect()
}

function recordReads(): void {
  recordUnary('get', entryText)
  recordUnary('list', resultText)
  recordUnary('count', (count: number) => sketch(count))
  recordUnary('mirror', ({ revision }: Mirror) => `loaded at revision ${revision}`)
}

/** These calls return something that the process then holds, so its release or loss is recorded too. */
function recordLeasesAndRegistrations(): void {
  recordUnary('lease', (lease: Lease, invocation) => {
    const name = (): string => leaseText(lease.id)
    recordReleaseOrLoss(invocation, lease, name)
    return name
  })
  recordUnary('register', (registration: Registration, invocation) => {
    const keyText = sketch(invocation.values[0])
    recordReleaseOrLoss(invocation, registration, () => `registration ${keyText()}`)
    return 'registered'
  })
}

/** A mirror is a local copy of some keys. Each batch of changes that it applies is shown as a "mirror event". */
function recordMirrorUpdates(): void {
  record(Mirror.prototype, 'apply', (invocation) => {
    const batch = invocation.values[0] as Changes
    if (batch.changes.length > 0) recordItem({ ...invocation, method: 'mirror' }, resultText(batch))
    return invocation.proceed()
  })
}

/** Remembers which process has asked for each lease, so that the timeline can say whose lease has expired. */
function trackLeaseOwners(): void {
  record(Leases.prototype, 'grant', async ({ site, process, proceed }) => {
    const lease = (await proceed()) as Lease
    site.history.leases.owners.set(lease.id, process.host.name)
    return lease
  })
}

/** Records the calls of a method that has a single result, as opposed to a stream. */
function recordUnary(
  method: keyof Client & string,
  textOfResult: (result: never, invocation: Invocation<Client>) => Text,
): void {
  record(Client.prototype, method, (invocation) =>
    settle(begin(invocation), invocation.proceed(), (result) => textOfResult(result, invocation)),
  )
}

/** Records a call that yields many items, such as a watch. */
function recordStream(
  invocation: Invocation<Client>,
  describe: (item: never) => Text,
): AsyncGenerator<unknown, void, void> {
  const items = invocation.proceed() as AsyncGenerator<never, void, void>

  // A plain generator cannot be closed while it waits for an item. `interruptible` closes the inner stream at once.
  return interruptible(recordedItems(invocation, items, describe), () => void items.return())
}

async function* recordedItems(
  invocation: Invocation<Client>,
  items: AsyncIterable<never>,
  describe: (item: never) => Text,
): AsyncGenerator<unknown, void, void> {
  const call = begin(invocation, { isStream: true })
  try {
    for await (const item of items) {
      recordItem(invocation, describe(item))
      yield item
    }
  } catch (error) {
    call.failed(error)
    throw error
  } finally {
    // A call keeps only its first outcome, so this does nothing after a failure.
    call.returned('ended')
  }
}

/**
 * Records one item of a stream as a call of its own, which ends at once. The simulator times its faults by calls, so
 * this lets it also hit the code that handles the item.
 */
function recordItem({ site, process, method }: Invocation<unknown>, item: Text): void {
  const text = `${method} event`
  site.timeline.call(process, { method: text, isWrite: false, text }).returned(item)
}
