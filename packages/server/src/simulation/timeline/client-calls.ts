import { Unknown } from '@synod/client'
import type { Changes, Lease, Lock, Operation, Registration, Transaction } from '@synod/client'
import { Client, Leases, Mirror } from '@synod/client/internal/cluster'
import { interruptible, isInstance } from 'synod/internal/core'
import { nativeChecksum } from 'synod/internal/runtime'
import { interval } from 'synod/internal/store'
import type { OperationResult } from 'synod/internal/store'
import { WriteCall } from '../../etcd/writes.ts'
import { redirectMethod } from '../node/redirect.ts'
import { machineOf } from '../os/machine.ts'
import { entryText, hasWritten, resultText } from './client-results.ts'
import type { StoreResult } from './client-results.ts'
import { begin, record, settle } from './recording.ts'
import type { Invocation } from './recording.ts'
import { leaseText, quoted, sketch } from './sketch.ts'
import type { Mutation } from './store-history.ts'
import { textOf } from './timeline.ts'
import type { Call, Text } from './timeline.ts'

// Records the calls of Synod's client in the timeline, which is the log of events that a failed simulation prints.
//
// The client knows nothing of the simulation. We wrap the methods on its prototypes, using three helpers:
//
// - `record(prototype, method, recorder)` sends each call to `recorder` as an `Invocation`. The recorder runs the real
//   method with `invocation.proceed()`.
// - `begin(invocation)` adds the call to the timeline, and returns its entry, a `Call`.
// - `settle(call, promise, textOfResult)` records the outcome when the promise settles, and passes it on.
//
// An invocation has the call's arguments (`values`), the calling `process`, and the simulated world (`site`). Besides
// the timeline, the site has the store's `history`: every revision that the cluster has applied. The timeline uses the
// history to say what the client cannot know, such as whether a write that timed out was applied after all.

type ClientCall = Invocation<Client>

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
    site.history.leaseOwners.set(lease.id, process.host.name)
    return lease
  })
}

/**
 * The store's history normally notices that a write was applied by seeing the revision that the write created. But a
 * transaction whose conditions fail, or a delete that finds no key, may create no revision. So we wrap the server's
 * method `applied`, and tell the history when the server is about to respond to such a write.
 */
function trackWritesWithoutEffect(): void {
  redirectMethod(WriteCall.prototype, 'applied', ({ process, self, original }, result: OperationResult) => {
    const { history } = machineOf(process).site
    if (result.type === 'txn' && !result.succeeded) history.responding('transaction', self.call.peer)
    if (result.type === 'deleteRange' && result.deleted === 0) history.responding('delete', self.call.peer)
    original(result)
  })
}

/** Records the calls of a method that has a single result, as opposed to a stream. */
function recordUnary(
  method: keyof Client & string,
  textOfResult: (result: never, invocation: ClientCall) => Text,
): void {
  record(Client.prototype, method, (invocation) =>
    settle(begin(invocation), invocation.proceed(), (result) => textOfResult(result, invocation)),
  )
}

/**
 * Records a put, a delete or a transaction. It also tells the store's history what the write asks for. If the client
 * never learns the outcome, the history can then find out whether the write was applied.
 */
function recordWrite(invocation: ClientCall): unknown {
  const { history } = invocation.site
  const branches = branchesOf(invocation)
  // A transaction is no write if neither its `do` branch nor its `else` branch changes anything.
  const isWrite = branches.some((mutations) => mutations.length > 0)
  const call = begin(invocation, { isWrite })
  if (isWrite) history.writeBegan(call, branches)

  const textOfResult = (result: StoreResult): Text => {
    history.writeSettled(call, hasWritten(result) ? result.revision : undefined)
    return resultText(result)
  }
  return settle(call, invocation.proceed(), textOfResult, (error) => {
    // `Unknown` leaves the write in doubt. Any other error means that it has certainly not been applied.
    if (!(error instanceof Unknown)) history.writeSettled(call, undefined)
  })
}

/**
 * What the call would change, as two lists of mutations: one for the case that its conditions hold, and one for the
 * case that they do not. Returns no lists if the arguments are invalid.
 */
function branchesOf({ self: client, method, values: [first, value] }: ClientCall): Mutation[][] {
  const mutationsOf = (operation: Operation): Mutation[] => {
    if ('get' in operation) return []

    // The namespace adds the client's key prefix, which gives the keys as the store sees them.
    const { key, rangeEnd } = client.namespace.range('put' in operation ? operation.put : operation.delete)
    const checksum = 'put' in operation ? nativeChecksum(Buffer.from(operation.value)) : undefined
    return [{ keys: interval(key, rangeEnd), checksum }]
  }

  // `put(key, value)` is treated as the transaction `{ do: [{ put: key, value }] }`, and `delete` likewise.
  const transaction = method === 'transaction' ? first : { do: [{ [method]: first, value }] }
  try {
    const { do: onSuccess = [], else: onFailure = [] } = transaction as Transaction<Operation[], Operation[]>
    return [onSuccess.flatMap(mutationsOf), onFailure.flatMap(mutationsOf)]
  } catch (error) {
    // The client rejects these arguments too, with a better message.
    if (isInstance(error, TypeError)) return []
    throw error
  }
}

/** Records a call that yields many items, such as a watch. */
function recordStream(invocation: ClientCall, describe: (item: never) => Text): AsyncGenerator<unknown, void, void> {
  const items = invocation.proceed() as AsyncGenerator<never, void, void>

  // A plain generator cannot be closed while it waits for an item. `interruptible` closes the inner stream at once.
  return interruptible(recordedItems(invocation, items, describe), () => void items.return())
}

async function* recordedItems(
  invocation: ClientCall,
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

/** The lock's name is the call's first argument. This adds the client's key prefix to it. */
function lockNameOf({ self: client, values }: ClientCall): string {
  return client.namespace.name(String(values[0]))
}

function recordLock(invocation: ClientCall): unknown {
  // Only `tryLock` can return without a lock.
  const describe = (lock: Lock | undefined): Text =>
    lock === undefined ? 'not acquired' : recordAcquisition(invocation, lock)
  return settle(beginWait(invocation), invocation.proceed(), describe)
}

/** Begins a call that waits for a lock. If it never returns, the report names the lock's holder. */
function beginWait(invocation: ClientCall): Call {
  const waitsFor = (): string | undefined => {
    const holder = invocation.site.history.holderOf(lockNameOf(invocation))
    return holder === undefined ? undefined : `the lock is held by ${holder}`
  }
  return begin(invocation, { waitsFor })
}

/** Notes that the process holds the lock now, and returns the text of the call's result. */
function recordAcquisition(invocation: ClientCall, lock: Lock): Text {
  const { lastHolders } = invocation.site.history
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
function recordLeadership(invocation: ClientCall): unknown {
  const { values, proceed } = invocation
  // The user's function is the third argument. If it is invalid, let the client report that.
  const work = values[2] as (lock: Lock) => unknown
  if (typeof work !== 'function') return proceed()

  let currentWait = beginWait(invocation)
  values[2] = async (lock: Lock): Promise<unknown> => {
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
function recordReleaseOrLoss({ site, process }: ClientCall, held: Lease | Lock | Registration, name: Text): void {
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
