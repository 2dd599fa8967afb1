import { compareResults, compareTargets, rangeOf, sortOrders, sortTargets } from 'synod/internal/store'
import type { Compare, DeleteRangeRequest, KeyValue, RequestOp, Store, TxnRequest } from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'

// A lock or an election is a queue of keys. Each client puts the key NAME/LEASE, and the keys are ordered by the
// revision that created them. The client with the first key holds the lock or the leadership. This file builds the
// store requests for such a queue.

/** The range of all keys in the queue of the lock or election with this name. */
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

/** The last key in this name's queue that was created before this revision, if any. Its value is left out. */
export function lastCreatedBefore(store: Store, name: Uint8Array, revision: number): KeyValue | undefined {
  const { key, rangeEnd } = keysOf(name)
  const order = { sortTarget: sortTargets.createRevision, sortOrder: sortOrders.descend, limit: 1, keysOnly: true }
  const found = store.range(rangeOf(key, { rangeEnd, ...order, maxCreateRevision: revision - 1 }))
  return found.type === 'range' ? found.kvs[0] : undefined
}

/** The number of keys in this name's queue. */
export function queueLength(store: Store, name: Uint8Array): number {
  const { key, rangeEnd } = keysOf(name)
  const counted = store.range(rangeOf(key, { rangeEnd, countOnly: true }))
  return counted.type === 'range' ? counted.count : 0
}

/**
 * A transaction that runs `success` if the key was created at this revision, and otherwise runs `failure`. A key that
 * does not exist has the create revision 0.
 */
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

/** A transaction that deletes the key that was created at `createdAt`, unless that key is the first in its queue. */
export function withdrawalOf(name: Uint8Array, key: Uint8Array, createdAt: number): TxnRequest {
  // The key is the first if every key in the queue was created at `createdAt` or later. A comparison on a range must
  // hold for every key in it. etcd has no "at least", so this asks for "greater than `createdAt - 1`".
  const noneIsOlder: Compare = {
    result: compareResults.greater,
    target: compareTargets.createRevision,
    ...keysOf(name),
    operand: { field: 'createRevision', number: createdAt - 1 },
  }

  const deleteUnlessRecreated = ifCreatedAt(key, createdAt, deletionOf(key))
  return { type: 'txn', compare: [noneIsOlder], success: [], failure: [deleteUnlessRecreated] }
}
