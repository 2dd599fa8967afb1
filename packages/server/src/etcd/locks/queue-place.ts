import {
  compareResults,
  compareTargets,
  putOf,
  rangeOf,
  refuseReading,
  refuseRequest,
  sortOrders,
  sortTargets,
} from 'synod/internal/store'
import type {
  Caller,
  Compare,
  DeleteRangeRequest,
  KeyValue,
  RequestOp,
  Store,
  TxnRequest,
  Watch,
  Watches,
  WatchReader,
} from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'
import type { DelegatedCall, LockParts } from './delegated-call.ts'
import { leaveOpen, noLeader, serverStopped } from '../failures.ts'
import type { Status } from '../failures.ts'
import type { WaitingCall } from '../cluster/leader-loss.ts'

// Locks and elections are queues of keys. A call puts the key NAME/LEASE, waits until the keys that were created before
// it are deleted, and then holds the lock or the leadership until its own key is deleted.

/** The retry interval for a failed withdrawal. */
const repeatMs = 1000
/** A new waiter in a longer queue looks for its predecessor in a later tick. */
const shortQueueKeys = 100

/**
 * The range of keys under a lock's or an election's name. They form a queue, ordered by create revision, and the first
 * key holds the lock or the leadership.
 */
export function keysOf(name: Uint8Array): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  // '0' is the byte after '/'.
  return { key: Buffer.concat([name, Buffer.from('/')]), rangeEnd: Buffer.concat([name, Buffer.from('0')]) }
}

/** The first key in this name's queue, if any. */
export function firstUnder(store: Store, name: Uint8Array): KeyValue | undefined {
  const { key, rangeEnd } = keysOf(name)
  const order = { sortTarget: sortTargets.createRevision, sortOrder: sortOrders.ascend, limit: 1 }
  const found = store.range(rangeOf(key, { rangeEnd, ...order }))
  return found.type === 'range' ? found.kvs[0] : undefined
}

/** A transaction that succeeds if the key has this create revision. With 0, it succeeds if the key does not exist. */
export function ifCreatedAt(
  key: Uint8Array,
  revision: number,
  success: RequestOp,
  ...failure: readonly RequestOp[]
): TxnRequest {
  const compare: Compare = {
    result: compareResults.equal,
    target: compareTargets.createRevision,
    key,
    rangeEnd: noBytes,
    operand: { field: 'createRevision', number: revision },
  }
  return { type: 'txn', compare: [compare], success: [success], failure }
}

export function deletionOf(key: Uint8Array): DeleteRangeRequest {
  return { type: 'deleteRange', key, rangeEnd: noBytes, prevKv: false }
}

/** Deletes the key that this revision created, unless the key is the first in the queue of this name. */
function withdrawalOf(name: Uint8Array, key: Uint8Array, createdAt: number): TxnRequest {
  const noneIsOlder: Compare = {
    result: compareResults.greater,
    target: compareTargets.createRevision,
    ...keysOf(name),
    operand: { field: 'createRevision', number: createdAt - 1 },
  }

  return { type: 'txn', compare: [noneIsOlder], success: [], failure: [ifCreatedAt(key, createdAt, deletionOf(key))] }
}

/**
 * One call's position in a queue. It is a key attached to the call's lease, and is deleted when the lease expires.
 *
 * The handler calls `enter` and then `whenFirst`. While the key is not first, the place watches its predecessor's key
 * and its own, and checks again when either is deleted. If the client cancels, the place withdraws its key.
 */
export class QueuePlace implements WaitingCall {
  private readonly etcd: LockParts
  private readonly call: DelegatedCall
  private readonly name: Uint8Array
  readonly lease: bigint
  readonly key: Uint8Array
  /** The key's create revision, or 0 until it is known. */
  createdAt = 0
  private deletionWatches: readonly KeyDeletion[] = []
  /** Whether the call has stopped waiting, for whatever reason. */
  isOver = false
  /** The user is recorded at the start, because the token may expire while the client waits. */
  private readonly caller: Caller | undefined

  constructor(call: DelegatedCall, name: Uint8Array, lease: bigint) {
    this.etcd = call.etcd
    this.call = call
    this.name = name
    this.lease = lease

    // An invalid token gives an error, which has a `type`. `enter` fails with it later.
    const caller = call.etcd.access.callerOf(call.call)
    this.caller = caller !== undefined && 'type' in caller ? undefined : caller
    this.key = Buffer.concat([keysOf(name).key, Buffer.from(lease.toString(16))])
  }

  /**
   * Adds the key to the end of the queue. If the lease already has a key there, it keeps its position, and `then`
   * receives it unchanged.
   */
  enter(value: Uint8Array, then: (revision: number, found: KeyValue | undefined) => void): void {
    const { key, lease, etcd, call } = this
    etcd.queues.claim(this)

    const put = putOf(key, value, { lease })
    // The store checks permissions for both branches. This range rejects a user who may not read the queue, and so
    // could not withdraw the key later.
    const { key: from, rangeEnd } = keysOf(this.name)
    const queue = rangeOf(from, { rangeEnd, countOnly: true })
    call.submit(
      ifCreatedAt(key, 0, put, rangeOf(key), queue),
      (result) => {
        // If the key existed, the first response is the range that read it.
        const [response] = result.type === 'txn' ? result.responses : []
        const found = response?.type === 'range' ? response.kvs[0] : undefined
        this.createdAt = found?.createRevision ?? result.revision
        then(result.revision, found)
      },
      () => this.end(),
    )
  }

  /** Calls `then` when the key is first in the queue. If the key is deleted before that, the call fails with `lost`. */
  whenFirst(lost: Status, then: () => void): void {
    const length = this.queueLength()
    // Finding the predecessor scans the whole queue, so only a short queue is scanned at once.
    const isShort = length <= shortQueueKeys
    if (isShort && this.predecessor() === undefined) return this.grant(lost, then)

    const { call } = this.call
    if (call.cancelled) return this.withdraw()
    call.onCancel?.(() => this.withdraw())

    const { watches } = this.etcd
    if (watches.isStopped) return this.stop()
    watches.waiting.add(this)
    this.etcd.leaderLoss.watch(this)

    if (isShort) this.wait(lost, then)
    else this.etcd.queues.scanLater(length, () => this.wait(lost, then))
  }

  private queueLength(): number {
    const { key, rangeEnd } = keysOf(this.name)
    const counted = this.etcd.member.store.range(rangeOf(key, { rangeEnd, countOnly: true }))
    return counted.type === 'range' ? counted.count : 0
  }

  /** Checks the key's position, and does so again after each deletion of its predecessor or of the key itself. */
  private wait(lost: Status, then: () => void): void {
    this.stopWatching()
    if (this.isOver) return
    if (!this.exists()) return this.fail(lost)

    const predecessor = this.predecessor()
    if (predecessor === undefined) return this.confirm(lost, then)

    const { watches } = this.etcd.watches
    const again = (): void => this.wait(lost, then)
    this.deletionWatches = [predecessor.key, this.key].map((key) => new KeyDeletion(watches, key, again))
  }

  /** Reads linearizably first, because the lease may have expired without this member knowing yet. */
  private confirm(lost: Status, then: () => void): void {
    const readable = (): void => {
      if (!this.isOver) this.grant(lost, then)
    }
    this.call.read(readable, () => this.giveUpFirst())
  }

  /** Called when the key is first in an up-to-date state. */
  private grant(lost: Status, then: () => void): void {
    if (!this.exists()) return this.fail(lost)
    const refused = this.refusal()
    if (refused !== undefined) return this.fail(refused)
    if (this.call.call.cancelled) return this.giveUpFirst()

    this.end()
    then()
  }

  /**
   * Called when the key is first, but the client will not be told. If the member created the lease, the client cannot
   * know the key, so it is deleted. With the client's lease it stays, because the client may have retried elsewhere.
   */
  private giveUpFirst(): void {
    if (this.call.hasOwnLease) this.withdraw()
    else this.end()
  }

  /** The user may have lost a permission while the client waited. */
  private refusal(): Status | undefined {
    const { caller, name, key } = this
    const { store } = this.etcd.member
    return refuseReading(store, caller, keysOf(name)) ?? refuseRequest(store, caller, deletionOf(key))
  }

  private fail(lost: Status): void {
    this.end()
    this.call.refuse(lost)
  }

  private exists(): boolean {
    const found = this.etcd.member.store.range(rangeOf(this.key, { keysOnly: true }))
    return found.type === 'range' && found.kvs[0]?.createRevision === this.createdAt
  }

  /** The key right before this one in the queue. */
  private predecessor(): KeyValue | undefined {
    const { key, rangeEnd } = keysOf(this.name)
    const order = { sortTarget: sortTargets.createRevision, sortOrder: sortOrders.descend, limit: 1, keysOnly: true }
    const found = this.etcd.member.store.range(
      rangeOf(key, { rangeEnd, ...order, maxCreateRevision: this.createdAt - 1 }),
    )
    return found.type === 'range' ? found.kvs[0] : undefined
  }

  /**
   * Deletes the key, which would otherwise acquire a lock that its client no longer waits for. The key stays if the
   * client has called this member again with the same lease.
   *
   * It also stays if it is first when the deletion is applied, because the client may have called another member with
   * the same lease and now hold the lock. That is impossible with a lease that this member created.
   */
  withdraw(): void {
    this.leave()
    const { etcd, key, createdAt } = this
    const { queues } = etcd
    if (!queues.isNewest(this) || etcd.watches.isStopped) return queues.release(this)

    const done = (): void => queues.release(this)
    const operation = this.call.hasOwnLease
      ? ifCreatedAt(key, createdAt, deletionOf(key))
      : withdrawalOf(this.name, key, createdAt)
    const asCaller = this.caller === undefined ? operation : ({ type: 'caller', ...this.caller, operation } as const)
    etcd.member.submit(asCaller, {
      applied: done,
      readable: done,
      failed: () => void setTimeout(() => this.withdraw(), repeatMs).unref(),
    })
  }

  /** Leaves the key in place, so that the client keeps its position if it retries on another member with its lease. */
  stop(): void {
    this.end()
    leaveOpen(this.call.call, serverStopped)
  }

  get requiresLeader(): boolean {
    return this.call.call.metadata('hasleader') === 'true'
  }

  /** Leaves the key in place, like `stop`. */
  abort(): void {
    this.end()
    leaveOpen(this.call.call, noLeader)
  }

  /** Stops waiting, and gives up the claim on the key. */
  private end(): void {
    this.leave()
    this.etcd.queues.release(this)
  }

  /** Stops waiting, but keeps the claim, which a withdrawal still needs. */
  private leave(): void {
    this.isOver = true
    this.stopWatching()
    this.etcd.watches.waiting.delete(this)
  }

  private stopWatching(): void {
    for (const watch of this.deletionWatches) watch.stop()
    this.deletionWatches = []
  }
}

const noEnd = new Uint8Array(0)

/** Waits until this member has applied a key's deletion, or a compaction may have hidden it. */
class KeyDeletion implements WatchReader {
  readonly isReady = true
  private readonly watches: Watches
  private readonly watch: Watch | undefined
  private readonly deleted: () => void
  private isOver = false

  /** The key must exist. `deleted` is called once, in a later tick, unless the wait is stopped first. */
  constructor(watches: Watches, key: Uint8Array, deleted: () => void) {
    this.watches = watches
    this.deleted = deleted
    this.watch = watches.add({ key, rangeEnd: noEnd, from: 0, puts: false, deletions: true }, this)
  }

  take(): void {
    this.end()
  }

  compacted(): void {
    this.end()
  }

  private end(): void {
    this.stopWatch()
    setImmediate(() => {
      if (!this.isOver) this.deleted()
      this.isOver = true
    })
  }

  private stopWatch(): void {
    if (this.watch !== undefined) this.watches.remove(this.watch)
  }

  stop(): void {
    this.isOver = true
    this.stopWatch()
  }
}
