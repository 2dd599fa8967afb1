import { setTimeout as sleep } from 'node:timers/promises'
import {
  compareResults,
  compareTargets,
  putOf,
  rangeOf,
  sortOrders,
  sortTargets,
  writeRange,
  writeTxn,
  readRangeResponse,
  readTxnResponse,
  noBytes,
} from 'synod/internal/wire'
import type {
  Compare,
  RangeRequest,
  RequestOp,
  TxnRequest,
  RangeResponse,
  TxnResponse,
  ProtoWriter,
} from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { isLeaseGone, LeaseLost, Rejected } from '../errors.ts'
import { followRead } from '../watches/follow.ts'
import { bytesOf, keyRangeOf } from '../keys.ts'
import type { Lease } from '../leases/lease.ts'
import { retryThroughOutage, tryOnceUnlessStopped } from '../cluster/retry.ts'

// Locks and elections use the same scheme as etcd's clients, so they exclude each other. Each client writes the key
// NAME/LEASE, made of the lock's name and its own lease ID. These keys form a queue, ordered by the revision at which
// they were created. A client holds the lock (has its "turn") once no older key with that prefix is left.
//
// All requests here are safe to repeat, so they use `cluster.ask`, which may send them to several members. The helpers
// `tryOnceUnlessStopped` and `retryThroughOutage` return undefined once the signal `stop` is aborted.
//
// A cluster that is restored from a backup uses revisions a second time. The client calls each unbroken history of
// revisions a _timeline_. It checks responses for signs of a new one, and a watch ends together with its timeline.

/** The `timeout` argument with which `cluster.ask` uses the time limit from the client's options. */
const defaultTimeout = undefined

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

/** The function `guard` watches a holder's key only after this delay, so a lock that is held briefly needs no watch. */
const guardDelayMs = 1000

/** Waits for the lock. Returns undefined if `stop` is aborted first. Rejects with `LeaseLost` if the lease is lost. */
export async function takeTurn(cluster: Cluster, lease: Lease, options: TurnOptions): Promise<Turn | undefined> {
  const { name, value, patience: failoverTimeout } = options
  const key = keyOf(name, lease)
  const stop = AbortSignal.any([options.stop, lease.signal])

  // Join the queue.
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
 * Runs in the background for as long as the lease lives, and marks the lease as lost if another client deletes the key.
 * Renewals would never notice that, because the lease itself still exists. `createRevision` tells our key from a later
 * one with the same name.
 */
export async function guard(cluster: Cluster, lease: Lease, key: Uint8Array, createRevision: number): Promise<void> {
  const stop = lease.signal
  while (!stop.aborted) {
    try {
      await sleep(guardDelayMs, undefined, { signal: stop })
      // Check that the key still exists, and then watch for its deletion from that revision on.
      //
      // The transaction contains a read only to make it linearizable. etcd treats one without operations as
      // serializable, so a lagging member that does not have the key yet could answer.
      const read = rangeOf(key, { countOnly: true })
      const { succeeded, header } = await transact(cluster, [isCreatedAt(key, createRevision)], [read], [], stop)
      const isGone =
        !succeeded || (await waitForDeletion(cluster, key, header.revision + 1, cluster.options.timeout, stop))
      if (isGone) lease.lose('its key was deleted')
    } catch (error) {
      // `Rejected` means an outage, for example, and the loop tries again. That is safe, because a lease that cannot be
      // renewed during a long outage counts as lost anyway.
      if (error instanceof Rejected) continue

      // If the error only says that `stop` has interrupted the sleep, the lease is lost already, and this does nothing.
      lease.lose(`its key cannot be read: ${String(error)}`)
    }
  }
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
  const { succeeded, header, responses } = await transact(cluster, [condition], [put], [rangeOf(key)], stop)
  return succeeded ? header.revision : (rangeIn(responses)?.kvs[0]?.createRevision ?? 0)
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
  const answer = await transact(cluster, [isCreatedAt(key, createRevision)], [older], [], stop)
  if (!answer.succeeded) throw new LeaseLost('its key is gone')
  return { revision: answer.header.revision, keyAhead: rangeIn(answer.responses)?.kvs[0]?.key }
}

/**
 * Waits until a key is deleted, and then returns true. Returns false if `stop` is aborted first, or if the watch ends
 * without a result and the key must be read again.
 */
async function waitForDeletion(
  cluster: Cluster,
  key: Uint8Array,
  startRevision: number,
  failoverTimeout: number,
  stop: AbortSignal,
): Promise<boolean> {
  const followed = { key, rangeEnd: noBytes, startRevision, prevKv: false }
  const options = { timeline: cluster.timelines.current, failoverTimeout, signal: stop }
  // `followRead` is a watch that ends, instead of resuming, after a compaction or a lost connection.
  for await (const { events } of followRead(cluster, followed, options))
    if (events.some(({ isDeletion }) => isDeletion)) return true
  return false
}

/** Reads the key and value of the current holder, if there is one. */
async function holderOf(cluster: Cluster, name: string, signal: AbortSignal): Promise<RangeResponse> {
  const oldest = endOfQueue(name, sortOrders.ascend)
  const write = (out: ProtoWriter): void => writeRange(out, oldest)
  // `checking` wraps the decoder, so that it ends the timeline if the response shows that a new one has begun.
  const read = cluster.timelines.checking(readRangeResponse)
  return cluster.ask('/etcdserverpb.KV/Range', write, read, defaultTimeout, signal)
}

/** The holder of a lock, or the leader of an election. */
export interface Holder {
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** The revision at which the holder wrote the value. */
  readonly revision: number
}

/** Yields the current holder, and then every change of the holder or its value. */
export async function* holders(
  cluster: Cluster,
  name: string,
  failoverTimeout: number,
  signal?: AbortSignal,
): AsyncGenerator<Holder, void, void> {
  for await (const holder of holdersAndVacancies(cluster, name, failoverTimeout, signal))
    if (holder !== undefined) yield holder
}

/**
 * Like `holders`, but yields undefined when there is no holder. With infinite `failoverTimeout`, it outlasts any
 * outage.
 */
export async function* holdersAndVacancies(
  cluster: Cluster,
  name: string,
  failoverTimeout: number,
  signal: AbortSignal = new AbortController().signal,
): AsyncGenerator<Holder | undefined, void, void> {
  // Without a limit on failover, the read below outlasts an outage too.
  const attempt = failoverTimeout === Infinity ? retryThroughOutage : tryOnceUnlessStopped
  // The fingerprint of what was yielded last, so that a change further back in the queue yields nothing.
  let reported: string | undefined
  while (!signal.aborted) {
    // Take the timeline before the read. If it ends at any later time, the watch below ends too.
    const timeline = cluster.timelines.current
    const found = await attempt(signal, async () => holderOf(cluster, name, signal))
    if (found === undefined) return

    const { header, kvs } = found
    const [holder] = kvs
    const current = fingerprintOf(holder)
    if (current !== reported) yield holder && { key: holder.key, value: holder.value, revision: holder.modRevision }
    reported = current

    // Wait for any change to the queue, and then read the holder again.
    const followed = { ...keyRangeOf({ prefix: `${name}/` }), startRevision: header.revision + 1, prevKv: false }
    for await (const { events } of followRead(cluster, followed, { timeline, failoverTimeout, signal }))
      if (events.length > 0) break
  }
}

/**
 * A string that changes when the holder or its value does, and is empty if there is no holder. The revision alone would
 * not do, because after a cluster has been recovered, another holder may have the same revision.
 */
function fingerprintOf(holder: RangeResponse['kvs'][number] | undefined): string {
  return holder === undefined ? '' : `${holder.modRevision} ${holder.key.join(',')} ${holder.value.join(',')}`
}

/** A request for one key of a lock's queue: the oldest with the ascending order, and the newest with the descending. */
function endOfQueue(name: string, sortOrder: number): RangeRequest {
  const { key, rangeEnd } = keyRangeOf({ prefix: `${name}/` })
  return rangeOf(key, { rangeEnd, sortOrder, sortTarget: sortTargets.createRevision, limit: 1 })
}

/** A condition on a key's create revision. Revision 0 means that the key does not exist. */
function isCreatedAt(key: Uint8Array, revision: number): Compare {
  const operand = { field: 'createRevision', number: revision } as const
  return { target: compareTargets.createRevision, result: compareResults.equal, key, rangeEnd: noBytes, operand }
}

/**
 * Runs a linearizable transaction that is safe to repeat: `success` if all of `compare` hold, or else `failure`.
 * Rejects with `LeaseLost` if it puts a key whose lease is gone.
 */
export async function transact(
  cluster: Cluster,
  compare: readonly Compare[],
  success: readonly RequestOp[],
  failure: readonly RequestOp[],
  stop: AbortSignal,
): Promise<TxnResponse> {
  const request: TxnRequest = { type: 'txn', compare, success, failure }
  const read = cluster.timelines.checking(readTxnResponse)
  try {
    return await cluster.ask('/etcdserverpb.KV/Txn', (out) => writeTxn(out, request), read, defaultTimeout, stop)
  } catch (error) {
    if (error instanceof Rejected && isLeaseGone(error)) throw new LeaseLost('it expired or was revoked')
    throw error
  }
}

/** Returns the first of a transaction's responses, if it is that of a read. */
export function rangeIn([response]: TxnResponse['responses']): RangeResponse | undefined {
  return response?.type === 'range' ? response : undefined
}
