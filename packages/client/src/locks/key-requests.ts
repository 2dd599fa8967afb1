import {
  compareResults,
  compareTargets,
  noBytes,
  rangeOf,
  readTxnResponse,
  sortTargets,
  writeTxn,
} from 'synod/internal/wire'
import type { Compare, KeyValue, RangeRequest, ResponseOp, TxnRequest, TxnResponse } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { isLeaseGone } from '../cluster/member-errors.ts'
import { LeaseLost, Rejected } from '../errors.ts'
import { followRead } from '../watches/follow.ts'
import { keyRangeOf } from '../keys.ts'

// The requests from which locks, elections and registrations are built. A lock's queue consists of the keys under
// `NAME/`, ordered by the revision at which they were created.

/**
 * Waits until a key is deleted, and then returns true. Returns false if `stop` is aborted first, or if the watch ends
 * without a result and the key must be read again.
 *
 * The watch begins at `startRevision`. `failoverTimeout` is how many milliseconds it may spend on finding a member.
 */
export async function waitForDeletion(
  cluster: Cluster,
  key: Uint8Array,
  startRevision: number,
  failoverTimeout: number,
  stop: AbortSignal,
): Promise<boolean> {
  const followed = { key, rangeEnd: noBytes, startRevision, prevKv: false }
  const options = { timeline: cluster.timelines.current, failoverTimeout, signal: stop }
  // `followRead` is a watch that ends, instead of resuming, after a compaction or a lost connection. It also ends with
  // its _timeline_, which is one history of revisions. A new timeline begins if the cluster is recovered or replaced,
  // because the same revision numbers then stand for other changes.
  for await (const { events } of followRead(cluster, followed, options))
    if (events.some(({ isDeletion }) => isDeletion)) return true
  return false
}

/** A request for one key of a lock's queue: the oldest with the ascending order, and the newest with the descending. */
export function endOfQueue(name: string, sortOrder: number): RangeRequest {
  const { key, rangeEnd } = keyRangeOf({ prefix: `${name}/` })
  return rangeOf(key, { rangeEnd, sortOrder, sortTarget: sortTargets.createRevision, limit: 1 })
}

/** A condition on a key's create revision. Revision 0 means that the key does not exist. */
export function isCreatedAt(key: Uint8Array, revision: number): Compare {
  const operand = { field: 'createRevision', number: revision } as const
  return { target: compareTargets.createRevision, result: compareResults.equal, key, rangeEnd: noBytes, operand }
}

/**
 * Runs a linearizable transaction that is safe to repeat: `success` if all of `compare` hold, or else `failure`.
 * Rejects with `LeaseLost` if it puts a key whose lease is gone.
 */
export async function transact(
  cluster: Cluster,
  { compare = [], success = [], failure = [] }: Partial<TxnRequest>,
  stop: AbortSignal,
): Promise<TxnResponse> {
  const request: TxnRequest = { type: 'txn', compare, success, failure }
  // `checking` wraps the decoder, so that the client notices if the response is from a recovered or replaced cluster.
  const read = cluster.timelines.checking(readTxnResponse)
  const defaultTimeout = undefined
  try {
    return await cluster.ask('/etcdserverpb.KV/Txn', (out) => writeTxn(out, request), read, defaultTimeout, stop)
  } catch (error) {
    if (error instanceof Rejected && isLeaseGone(error)) throw new LeaseLost('it expired or was revoked')
    throw error
  }
}

/** Returns the first entry that a transaction's read has found. Returns undefined if it has found none. */
export function firstEntryOf(response: ResponseOp | undefined): KeyValue | undefined {
  return response?.type === 'range' ? response.kvs[0] : undefined
}
