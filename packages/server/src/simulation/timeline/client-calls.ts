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

type ClientCall = Invocation<Client>

/**
 * Records the calls of every `@synod/client` in the timeline, however the client was created. It wraps the methods on
 * the prototypes, so the client itself knows nothing of the simulation.
 */
export function recordClientCalls(): void {
  const { prototype } = Client

  recordUnary('get', entryText)
  recordUnary('list', resultText)
  recordUnary('count', (count: number) => sketch(count))
  recordUnary('mirror', ({ revision }: Mirror) => `loaded at revision ${revision}`)
  recordUnary('lease', (lease: Lease, invocation) => {
    const name = (): string => leaseText(lease.id)
    recordHolding(invocation, lease, name)
    return name
  })
  recordUnary('register', (registration: Registration, invocation) => {
    const key = sketch(invocation.values[0])
    recordHolding(invocation, registration, () => `registration ${key()}`)
    return 'registered'
  })

  for (const method of ['put', 'delete', 'transaction'] as const) record(prototype, method, recordWrite)
  for (const method of ['watch', 'pages'] as const)
    record(prototype, method, (invocation) => recordStream(invocation, resultText))
  record(prototype, 'leaders', (invocation) => recordStream(invocation, sketch))
  for (const method of ['lock', 'tryLock', 'campaign'] as const) record(prototype, method, recordLock)
  record(prototype, 'lead', recordLeadership)

  // A mirror applies each batch of changes from its watch. Such a batch is shown as an event of the mirror.
  record(Mirror.prototype, 'apply', (invocation) => {
    const batch = invocation.values[0] as Changes
    if (batch.changes.length > 0) recordItem({ ...invocation, method: 'mirror' }, resultText(batch))
    return invocation.proceed()
  })
  // Remember which process owns each lease, so that the timeline can say whose lease has expired.
  record(Leases.prototype, 'grant', async ({ site, process, proceed }) => {
    const lease = (await proceed()) as Lease
    site.history.leaseOwners.set(lease.id, process.host.name)
    return lease
  })

  // A write that changes nothing creates no revision, so only the member that responds to it knows of it.
  redirectMethod(WriteCall.prototype, 'applied', ({ process, self, original }, result: OperationResult) => {
    const { history } = machineOf(process).site
    if (result.type === 'txn' && !result.succeeded) history.responding('transaction', self.call.peer)
    if (result.type === 'deleteRange' && result.deleted === 0) history.responding('delete', self.call.peer)
    original(result)
  })
}

/** Records the calls of a method that has one result. `describe` formats that result. */
function recordUnary(method: keyof Client & string, describe: (result: never, invocation: ClientCall) => Text): void {
  record(Client.prototype, method, (invocation) =>
    settle(begin(invocation), invocation.proceed(), (result) => describe(result, invocation)),
  )
}

/**
 * Records a put, a delete or a transaction. It also tells the store's history of the write, so that the history can
 * find out what became of it if its outcome is unknown.
 */
function recordWrite(invocation: ClientCall): unknown {
  const { history } = invocation.site
  const branches = branchesOf(invocation)
  const isWrite = branches.some(({ length }) => length > 0)
  const call = begin(invocation, { isWrite })
  if (isWrite) history.writeBegan(call, branches)

  const describe = (result: StoreResult): Text => {
    history.writeSettled(call, hasWritten(result) ? result.revision : undefined)
    return resultText(result)
  }
  return settle(call, invocation.proceed(), describe, (error) => {
    // Any other error means that the write has created no revision.
    if (!(error instanceof Unknown)) history.writeSettled(call, undefined)
  })
}

/** The mutations that the call makes if its conditions hold, and those that it makes otherwise. */
function branchesOf({ self, method, values: [first, value] }: ClientCall): Mutation[][] {
  const mutationsOf = (operation: Operation): Mutation[] => {
    if ('get' in operation) return []

    const { key, rangeEnd } = self.namespace.range('put' in operation ? operation.put : operation.delete)
    const checksum = 'put' in operation ? nativeChecksum(Buffer.from(operation.value)) : undefined
    return [{ keys: interval(key, rangeEnd), checksum }]
  }

  // A single put or delete is treated as a transaction without conditions.
  const given = method === 'transaction' ? first : { do: [{ [method]: first, value }] }
  try {
    const { do: then = [], else: otherwise = [] } = given as Transaction<Operation[], Operation[]>
    return [then.flatMap(mutationsOf), otherwise.flatMap(mutationsOf)]
  } catch (error) {
    // The client rejects these arguments too, with a better message.
    if (isInstance(error, TypeError)) return []
    throw error
  }
}

function recordStream(invocation: ClientCall, describe: (item: never) => Text): AsyncGenerator<unknown, void, void> {
  const items = invocation.proceed() as AsyncGenerator<never, void, void>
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
    call.returned('ended')
  }
}

/** Records one item of a stream as a call of its own, so that faults are also aimed at the code that handles it. */
function recordItem({ site, process, method }: Invocation<unknown>, item: Text): void {
  const text = `${method} event`

  site.timeline.call(process, { method: text, isWrite: false, text }).returned(item)
}

function lockNameOf({ self, values }: ClientCall): string {
  return self.namespace.name(String(values[0]))
}

function recordLock(invocation: ClientCall): unknown {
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
  const previous = lastHolders.get(name) ?? holder
  lastHolders.set(name, holder)

  recordHolding(invocation, lock, () => `lock ${quoted(name)} with token ${token}`)
  const handover = previous === holder ? '' : `, taking over from ${previous}`
  return () => `acquired with token ${token}${handover}`
}

/** Each term of leadership is recorded as one wait for the lock. */
function recordLeadership(invocation: ClientCall): unknown {
  const { values, proceed } = invocation
  // The third argument of `lead` is the function that runs in each term. If it is invalid, the client will say so.
  const work = values[2] as (lock: Lock) => unknown
  if (typeof work !== 'function') return proceed()

  let call = beginWait(invocation)
  values[2] = async (lock: Lock): Promise<unknown> => {
    call.returned(recordAcquisition(invocation, lock))
    try {
      return await work(lock)
    } finally {
      call = beginWait(invocation)
    }
  }

  const done = proceed() as Promise<void>
  const end = async (): Promise<unknown> => settle(call, done, () => 'resigned')
  return done.then(end, end)
}

/** Records the release or the loss of a lease, a lock or a registration. */
function recordHolding({ site, process }: ClientCall, held: Lease | Lock | Registration, name: Text): void {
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

  signal.addEventListener('abort', () => {
    const { message } = signal.reason as Error
    if (isReleased) return

    const text = (): string => `no longer holds ${textOf(name)}: ${message.replace('the lease was lost: ', '')}`
    site.timeline.note(process.host.name, text)
  })
}
