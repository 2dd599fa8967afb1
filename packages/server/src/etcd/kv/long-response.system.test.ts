import { expect, test } from 'vitest'
import { writeRangeResult, writeTxnResult } from 'synod/internal/wire'
import { compareResults, compareTargets, putOf, rangeOf, sortOrders, sortTargets, Store } from 'synod/internal/store'
import type { Operation, RangeRequest, RequestOp, TxnRequest } from 'synod/internal/store'
import {
  deletionOf,
  keyCount,
  keyName,
  putManyKeys,
  respondDuringWrites,
  startNodeWithManyKeys,
} from '../../../test/fixtures/kv/many-keys.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { LongResponse } from './long-response.ts'
import { BulkWriteCall } from './bulk-write-call.ts'

// A response with many keys is built in steps, one per tick of the event loop, so that it does not block the member. It
// must equal the response that is built at once, although `respondDuringWrites` changes, deletes and compacts keys
// between the steps. It returns the response in base64.
//
// The node starts with `keyCount` keys. `keyName(i)` is the name of the i-th, `deletionOf(from, to)` deletes those with
// these numbers, and `rangeOfAll` is a request for all keys.

const rangeOfAll = (options: Partial<RangeRequest> = {}): RangeRequest =>
  rangeOf(Uint8Array.of(0), { rangeEnd: Uint8Array.of(0), ...options })
const txnOf = (...success: RequestOp[]): TxnRequest => ({ type: 'txn', compare: [], success, failure: [] })

/** Gives the store a lease, a large value and a deletion. */
const extraWrites: readonly Operation[] = [
  { type: 'leaseGrant', id: 7n, ttlSeconds: 3600 },
  putOf(Buffer.from(keyName(5)), new Uint8Array(100_000).fill(5), { lease: 7n }),
  deletionOf(100, 110),
]

/** The expected response in base64, from the codecs that take no steps. */
function encodeAtOnce({ responses }: OneNode['etcd'], result: ReturnType<Store['apply' | 'range']>): string {
  if (result.type === 'range') writeRangeResult(responses.begin(), result)
  else if (result.type === 'txn') writeTxnResult(responses.begin(), result)
  else return expect.unreachable(result.type)
  return Buffer.from(responses.finish(result.revision)).toString('base64')
}

/** An empty store has revision 1. Each of the keys adds one, and so do the put and the deletion in `extraWrites`. */
const revisionAtRequest = 1 + keyCount + 2

/**
 * A transaction with three kinds of reads: a short range, a nested transaction with a long one, and a single key.
 *
 * Each of its four comparisons scans all keys, and holds if every key was last modified before `revisionAtRequest`. So
 * they would fail if they saw one of the later writes.
 */
function readOnlyTxn(): TxnRequest {
  const allAreOlder = {
    result: compareResults.less,
    target: compareTargets.modRevision,
    ...rangeOfAll(),
    operand: { field: 'modRevision', number: revisionAtRequest } as const,
  }
  const compare = Array.from({ length: 4 }, () => ({ ...allAreOlder }))

  const nestedTxn = txnOf(rangeOfAll(), txnOf())
  const lastKey = rangeOf(Buffer.from(keyName(keyCount - 1)))
  return { ...txnOf(rangeOfAll({ limit: 3 }), nestedTxn, lastKey), compare }
}

test.each<[string, RangeRequest | TxnRequest]>([
  ['a plain range', rangeOfAll()],
  ['a range at a past revision', rangeOfAll({ revision: keyCount, limit: 3000 })],
  ['a filtered range', rangeOfAll({ minModRevision: 50 })],
  ['a range in descending order', rangeOfAll({ sortOrder: sortOrders.descend, keysOnly: true })],
  ['a range sorted by value', rangeOfAll({ sortTarget: sortTargets.value, sortOrder: sortOrders.descend, limit: 900 })],
  ['a transaction', readOnlyTxn()],
])('%s shows one revision, whatever is written and compacted meanwhile', async (_, request) => {
  const { etcd, store } = await startNodeWithManyKeys()
  for (const operation of extraWrites) store.apply(operation)
  const expected = encodeAtOnce(etcd, request.type === 'range' ? store.range(request) : store.read(request))

  const actual = await respondDuringWrites(store, (call) => new LongResponse(etcd, call).read(request))

  // Compared as a boolean, because a diff of such long strings would be of no use.
  expect(actual === expected).toBe(true)
})

test('a range in a transaction sees the writes before it and none after it', async () => {
  const { etcd, store } = await startNodeWithManyKeys()
  // The twin has the same data, and runs the transaction at once.
  const twin = new Store()
  putManyKeys(twin)
  for (const operation of extraWrites) {
    twin.apply(operation)
    store.apply(operation)
  }

  const put = putOf(Buffer.from(keyName(3000)), Buffer.from('changed'), { prevKv: true })
  const counted = rangeOfAll({ countOnly: true })
  const txn = txnOf(
    rangeOfAll(), // sees neither write
    put,
    counted,
    rangeOfAll({ revision: twin.revision }), // asks for the state before the transaction
    txnOf(deletionOf(0, 2000), counted), // deletes the first 2,000 keys, and counts the rest
    rangeOfAll(), // sees both writes
  )

  const actual = await respondDuringWrites(store, (call) => {
    // Apply the transaction as the member would after its commit, and pass the result to the call that waits for it.
    const waiting = new BulkWriteCall(etcd, call)
    // Without a limit on the keys per step, `beginFor` completes the transaction and returns its result.
    const keysPerStep = Infinity
    // `pairsMax` limits the key-value pairs in the result. The store hands long lists of pairs to the last argument,
    // which reads them later, in steps.
    const result = store.beginFor(txn, keysPerStep, waiting.pairsMax, waiting)
    waiting.applied(result ?? expect.unreachable())
  })

  const expected = encodeAtOnce(etcd, twin.apply(txn))
  expect(actual === expected).toBe(true)
})
