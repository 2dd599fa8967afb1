import { putOf, rangeOf, sortOrders } from 'synod/internal/wire'
import type { Compare } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { LeaseLost } from '../errors.ts'
import { bytesOf, keyRangeOf } from '../keys.ts'
import type { Lease } from '../leases/lease.ts'
import { retryThroughOutage, tryOnceUnlessStopped } from '../cluster/retry.ts'
import { guard } from './guard.ts'
import { endOfQueue, firstEntryOf, isCreatedAt, transact, waitForDeletion } from './key-requests.ts'

// Locks and elections use the same scheme as etcd's clients, so they exclude each other. Each client writes the key
// NAME/LEASE, made of the lock's name and its own lease ID. These keys form a queue, ordered by the revision at which
// they were created. A client holds the lock (has its "turn") once no older key with that prefix is left.
//
// All requests here are safe to repeat. `tryOnceUnlessStopped` and `retryThroughOutage` return undefined once the
// signal `stop` is aborted.

/** This client's hold on a lock or election. */
export interface Turn {
  readonly key: Uint8Array
  /**
   * The fencing token: a revision at which this client held the lock. It increases with each holder, so a resource can
   * reject a former one.
   */
  readonly revision: number
}

export interface TurnOptions {
  /** The name of the lock or election. */
  readonly name: string
  /** The value to store in this client's key. */
  readonly value: Uint8Array
  /** How long failover to another member may take, in milliseconds. */
  readonly patience: number
  /** Cancels the wait. */
  readonly stop: AbortSignal
}

/** Waits for the lock. Returns undefined if `stop` is aborted first. Rejects with `LeaseLost` if the lease is lost. */
export async function takeTurn(cluster: Cluster, lease: Lease, options: TurnOptions): Promise<Turn | undefined> {
  const { name, value, patience: failoverTimeout } = options
  const key = keyOf(name, lease)
  const stop = AbortSignal.any([options.stop, lease.signal])

  // Join the queue. A create revision of 0 means that the key does not exist yet.
  const isNew = isCreatedAt(key, 0)
  const createRevision = await tryOnceUnlessStopped(stop, async () =>
    createKey(cluster, isNew, { key, value, lease: lease.id }, stop),
  )

  // Wait until the key directly ahead is deleted, and then look again. The deletion does not mean that it is our turn:
  // that key's client may have given up waiting, while others are still ahead.
  while (createRevision !== undefined && !stop.aborted) {
    const place = await retryThroughOutage(stop, async () => findPredecessor(cluster, name, key, createRevision, stop))
    if (place === undefined) break

    // With no key ahead in the queue, this client holds the lock.
    const { revision, keyAhead } = place
    if (keyAhead === undefined) {
      // The lease may have expired while the response was in flight.
      lease.signal.throwIfAborted()
      // In the background, `guard` marks the lease as lost if another client deletes the key.
      void guard(cluster, lease, key, createRevision)
      return { key, revision }
    }

    await retryThroughOutage(stop, async () => waitForDeletion(cluster, keyAhead, revision + 1, failoverTimeout, stop))
  }

  // The wait was stopped. A lost lease is an error, while a cancellation by the caller is not.
  lease.signal.throwIfAborted()
  return undefined
}

/**
 * Like `takeTurn`, but does not wait: it returns undefined if another client holds the lock. It does not join the queue
 * even briefly. If the holder left at that moment, our key would make the free lock look taken to other clients.
 */
export async function takeFreeTurn(cluster: Cluster, lease: Lease, options: TurnOptions): Promise<Turn | undefined> {
  const { name, value } = options
  const key = keyOf(name, lease)
  const stop = AbortSignal.any([options.stop, lease.signal])

  // Widen the condition "this key does not exist" to all keys with the lock's prefix: "the queue is empty".
  const isFree = { ...isCreatedAt(key, 0), ...keyRangeOf({ prefix: `${name}/` }) }
  const createRevision = await tryOnceUnlessStopped(stop, async () =>
    createKey(cluster, isFree, { key, value, lease: lease.id }, stop),
  )
  lease.signal.throwIfAborted()
  // Undefined means that the attempt was canceled, and 0 that the queue was not empty, so no key was written.
  if (createRevision === undefined || createRevision === 0) return undefined

  void guard(cluster, lease, key, createRevision)
  return { key, revision: createRevision }
}

function keyOf(name: string, lease: Lease): Uint8Array {
  return bytesOf(`${name}/${lease.id.toString(16)}`)
}

/**
 * Writes the key if the condition holds, and otherwise reads it. Returns its create revision, or 0 if it does not
 * exist. The key contains our lease ID, so if it exists already, an earlier attempt of this same request has written
 * it.
 */
async function createKey(
  cluster: Cluster,
  condition: Compare,
  entry: { readonly key: Uint8Array; readonly value: Uint8Array; readonly lease: bigint },
  stop: AbortSignal,
): Promise<number> {
  const { key, value, lease } = entry
  const put = putOf(key, value, { lease })
  const putOrRead = { compare: [condition], success: [put], failure: [rangeOf(key)] }
  const { succeeded, header, responses } = await transact(cluster, putOrRead, stop)
  if (succeeded) return header.revision
  return firstEntryOf(responses[0])?.createRevision ?? 0
}

/** Returns the key directly ahead of this one in the queue, if any, and the revision of that read. */
async function findPredecessor(
  cluster: Cluster,
  name: string,
  key: Uint8Array,
  createRevision: number,
  stop: AbortSignal,
): Promise<{ readonly revision: number; readonly keyAhead: Uint8Array | undefined }> {
  // Read the newest of the keys that are older than ours, on the condition that ours is still in the queue.
  const older = { ...endOfQueue(name, sortOrders.descend), maxCreateRevision: createRevision - 1 }
  const answer = await transact(cluster, { compare: [isCreatedAt(key, createRevision)], success: [older] }, stop)
  if (!answer.succeeded) throw new LeaseLost('its key is gone')
  return { revision: answer.header.revision, keyAhead: firstEntryOf(answer.responses[0])?.key }
}
