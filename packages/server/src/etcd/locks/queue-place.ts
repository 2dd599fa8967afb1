import { putOf, rangeOf, refuseReading, refuseRequest } from 'synod/internal/store'
import type { Caller, KeyValue } from 'synod/internal/store'
import type { WaitingCall } from '../cluster/leader-loss.ts'
import { failInDoubt } from '../failures.ts'
import { noLeader, serverStopped } from '../statuses.ts'
import type { Status } from '../statuses.ts'
import type { DelegatedCall, LockParts } from './delegated-call.ts'
import { KeyDeletion } from './key-deletion.ts'
import { deletionOf, ifCreatedAt, keysOf, lastCreatedBefore, queueLength, withdrawalOf } from './queue-keys.ts'

/** How long to wait before a failed withdrawal is proposed again. */
const withdrawalRetryMs = 1000
/** A queue with at most this many keys is cheap enough to scan at once. */
const shortQueueKeys = 100

/** The two results that a handler expects from a wait. */
interface Waiter {
  /** Called when the key is first in the queue. */
  readonly onFirst: () => void
  /** The call's error if the key is deleted before it is first. */
  readonly lost: Status
}

/**
 * One call's place in the queue of a lock or an election.
 *
 * The queue consists of keys named NAME/LEASE, in the order of their creation. The client with the first key holds the
 * lock or the leadership. Each key is attached to its client's lease, and is deleted when the lease expires.
 *
 * A handler calls `enter`, which puts the key, and then `whenFirst`, which waits for the keys before it to be deleted.
 * For example, if the queue is A, B, C, then C's call goes through these steps:
 *
 * 1. `wait` finds B right before C, and watches for the deletion of B or C.
 * 2. B is deleted. `wait` runs again, and now watches A and C.
 * 3. A is deleted. `wait` finds no key ahead, and `confirm` brings the store up to date.
 * 4. `grant` checks that C still exists, and tells the client.
 *
 * A client may retry with the same lease, on this member or another, and the new call then uses the same key. That is
 * why a call that ends early often has to leave its key alone. On this member, `etcd.queues` tracks which call is the
 * newest for each key: a call claims the key when it enters, and releases it when it is done.
 *
 * The wait can end in these ways:
 *
 *     what happens                                   method           the key
 *     the key is first, and the client is told       `grant`          stays
 *     the key is first, but the client is not told   `giveUpFirst`    is deleted if the client could never unlock
 *     the client cancels the call                    `withdraw`       is deleted, unless a retry may be using it
 *     the key or the user's permission is gone       `fail`           is left alone
 *     the member shuts down, or has no leader        `stop`, `abort`  stays
 */
export class QueuePlace implements WaitingCall {
  /** The parts of this member that locks use. */
  private readonly etcd: LockParts
  /** Makes requests to the store in the client's name. `call.unary` is the client's own gRPC call. */
  private readonly call: DelegatedCall
  /** The name of the lock or election. */
  private readonly name: Uint8Array
  readonly lease: bigint
  readonly key: Uint8Array
  /** The revision that created the key, or 0 until it is known. */
  createdAt = 0
  private deletionWatches: readonly KeyDeletion[] = []
  /** Whether the call has stopped waiting, for whatever reason. */
  isOver = false
  /** The client's user, if it has one. It is looked up at the start, because the token may expire during the wait. */
  private readonly caller: Caller | undefined

  constructor(call: DelegatedCall, name: Uint8Array, lease: bigint) {
    this.etcd = call.etcd
    this.call = call
    this.name = name
    this.lease = lease

    // For an invalid token, `callerOf` returns an error, which has a `type`. The error can be ignored here, because the
    // request that `enter` submits will fail for the same reason.
    const caller = call.etcd.access.callerOf(call.unary)
    this.caller = caller !== undefined && 'type' in caller ? undefined : caller

    // `keysOf` returns the range of the queue's keys, which starts at "NAME/".
    const prefix = keysOf(name).key
    this.key = Buffer.concat([prefix, Buffer.from(lease.toString(16))])
  }

  /**
   * Adds the key to the end of the queue, and calls `then`. If the key already exists, it keeps its position and its
   * value, and `then` receives it as `existing`.
   */
  enter(value: Uint8Array, then: (revision: number, existing: KeyValue | undefined) => void): void {
    const { key, lease, etcd, call } = this
    etcd.queues.claim(this)

    // A user who may not read the queue could not withdraw the key later, and must be rejected now. The store checks
    // permissions for both branches of a transaction, so it is enough to include a read of the queue in either.
    const { key: from, rangeEnd } = keysOf(this.name)
    const queue = rangeOf(from, { rangeEnd, countOnly: true })

    // `ifCreatedAt(key, revision, success, ...failure)` builds a transaction. If the key does not exist (its create
    // revision is 0), this one puts it. Otherwise it reads the key and the queue.
    const put = putOf(key, value, { lease })
    call.submit(
      ifCreatedAt(key, 0, put, rangeOf(key), queue),
      (result) => {
        const [firstResponse] = result.type === 'txn' ? result.responses : []
        const existing = firstResponse?.type === 'range' ? firstResponse.kvs[0] : undefined
        this.createdAt = existing?.createRevision ?? result.revision
        // Even a key from an earlier attempt counts, because it may get the lock whatever becomes of this call.
        call.hasTakenEffect = true
        then(result.revision, existing)
      },
      // The request has failed, and `call` tells the client.
      () => this.end(),
    )
  }

  /** Calls `then` when the key is first in the queue. If the key is deleted before that, the call fails with `lost`. */
  whenFirst(lost: Status, then: () => void): void {
    const waiter: Waiter = { onFirst: then, lost }

    // Finding the predecessor scans the whole queue, so a long queue is scanned in a later tick.
    const length = queueLength(this.etcd.member.store, this.name)
    const isShort = length <= shortQueueKeys

    // The store has just applied this call's write, so it is up to date, and a free lock can be granted at once.
    if (isShort && this.predecessor() === undefined) return this.grant(waiter)

    const { unary } = this.call
    if (unary.cancelled) return this.withdraw()
    unary.onCancel?.(() => this.withdraw())

    // Register, so that the member calls `stop` when it shuts down, and `abort` when it has been without a leader.
    const { watches } = this.etcd
    if (watches.isStopped) return this.stop()
    watches.waiting.add(this)
    this.etcd.leaderLoss.watch(this)

    if (isShort) this.wait(waiter)
    else this.etcd.queues.scanLater(length, () => this.wait(waiter))
  }

  /** Checks the key's position, and does so again after each deletion of its predecessor or of the key itself. */
  private wait(waiter: Waiter): void {
    this.removeDeletionWatches()
    if (this.isOver) return
    if (!this.exists()) return this.fail(waiter.lost)

    const predecessor = this.predecessor()
    if (predecessor === undefined) return this.confirm(waiter)

    const storeWatches = this.etcd.watches.watches
    const again = (): void => this.wait(waiter)
    this.deletionWatches = [predecessor.key, this.key].map((key) => new KeyDeletion(storeWatches, key, again))
  }

  /**
   * The key is first in this member's store, but that store may lag behind, and the key's own lease may already have
   * expired. A linearizable read brings the store up to date before the lock is granted.
   */
  private confirm(waiter: Waiter): void {
    const onUpToDate = (): void => {
      if (!this.isOver) this.grant(waiter)
    }
    const onReadFailed = (): void => this.giveUpFirst()
    this.call.read(onUpToDate, onReadFailed)
  }

  /** Called when no key is ahead in an up-to-date store. After some last checks, `onFirst` tells the client. */
  private grant({ onFirst, lost }: Waiter): void {
    if (!this.exists()) return this.fail(lost)
    const refused = this.permissionError()
    if (refused !== undefined) return this.fail(refused)
    if (this.call.unary.cancelled) return this.giveUpFirst()

    this.end()
    onFirst()
  }

  /**
   * Called when the key is first, but the client cannot be told. A client may call without a lease, and the member then
   * creates one for it. Such a client does not know the key and could never unlock, so the key is deleted. If the lease
   * is the client's own, the key stays, because the client may have retried on another member and now hold the lock.
   */
  private giveUpFirst(): void {
    if (this.call.memberCreatedLease) this.withdraw()
    else this.end()
  }

  /** Deletes the key of a client that has stopped waiting. Otherwise the key would acquire a lock that nobody uses. */
  withdraw(): void {
    this.stopWaiting()
    const { etcd, key, createdAt } = this
    const { queues } = etcd

    // The key stays if the client has called this member again with the same lease, or if the member is shutting down.
    if (!queues.isNewest(this) || etcd.watches.isStopped) return queues.release(this)

    // If the member has created the lease, no other call can be using the key, so it is simply deleted. A client with
    // its own lease may have retried on another member, and may hold the lock by the time the deletion is applied. For
    // such a client, `withdrawalOf` deletes the key only if it is not first in the queue.
    const operation = this.call.memberCreatedLease
      ? ifCreatedAt(key, createdAt, deletionOf(key))
      : withdrawalOf(this.name, key, createdAt)

    // The deletion runs with the permissions of the client's user.
    const asCaller = this.caller === undefined ? operation : ({ type: 'caller', ...this.caller, operation } as const)
    const done = (): void => queues.release(this)
    etcd.member.submit(asCaller, {
      applied: done,
      // The interface requires `readable`, although only a read ends that way.
      readable: done,
      failed: () => void setTimeout(() => this.withdraw(), withdrawalRetryMs).unref(),
    })
  }

  // The member ends a waiting call with `stop` or `abort`. Both leave the key in the queue, so that the client keeps
  // its position if it retries on another member. For that reason, `failInDoubt` reports the call's outcome as unknown.

  /** Called when the member shuts down. */
  stop(): void {
    this.end()
    failInDoubt(this.call.unary, serverStopped)
  }

  /** Called when the member has been without a leader for too long. */
  abort(): void {
    this.end()
    failInDoubt(this.call.unary, noLeader)
  }

  /** Whether the client has asked that its call be aborted when there is no leader. */
  get requiresLeader(): boolean {
    return this.call.unary.metadata('hasleader') === 'true'
  }

  // Queries of this member's store

  /** Whether the key is still there, and has not been deleted and created again. */
  private exists(): boolean {
    const found = this.etcd.member.store.range(rangeOf(this.key, { keysOnly: true }))
    return found.type === 'range' && found.kvs[0]?.createRevision === this.createdAt
  }

  /** The key right before this one in the queue: the newest of those that were created earlier. */
  private predecessor(): KeyValue | undefined {
    return lastCreatedBefore(this.etcd.member.store, this.name, this.createdAt)
  }

  /** Returns an error if the user has lost the permission to read the queue or to delete the key while it waited. */
  private permissionError(): Status | undefined {
    const { caller, name, key } = this
    const { store } = this.etcd.member
    return refuseReading(store, caller, keysOf(name)) ?? refuseRequest(store, caller, deletionOf(key))
  }

  // Cleaning up

  private fail(error: Status): void {
    this.end()
    this.call.refuse(error)
  }

  /** Stops waiting, and also releases the claim on the key. */
  private end(): void {
    this.stopWaiting()
    this.etcd.queues.release(this)
  }

  private stopWaiting(): void {
    this.isOver = true
    this.removeDeletionWatches()
    this.etcd.watches.waiting.delete(this)
  }

  private removeDeletionWatches(): void {
    for (const watch of this.deletionWatches) watch.stop()
    this.deletionWatches = []
  }
}
