import { rangeOf } from 'synod/internal/store'
import type { KeyValue, RangeRequest, RequestOp, Store } from 'synod/internal/store'

// Estimates the size of KV responses, so that a handler can reserve memory before it builds one.

/** Measuring a response means reading its pairs, so a response with more pairs than this is not measured. */
export const measuredPairsMax = 1000
/** Counting keys at an old revision means reading all later changes, so it is not done if there are more than this. */
const laterChangesMax = 16 * measuredPairsMax

/** An allowance for what an encoded pair adds to its key and value: revisions, version, lease and framing. */
const bytesPerPair = 48

/** The approximate encoded size of these pairs. */
export function encodedBytes(kvs: readonly KeyValue[]): number {
  let bytes = 0
  for (const kv of kvs) bytes += encodedBytesOf(kv)
  return bytes
}

export function encodedBytesOf({ key, value }: KeyValue): number {
  return bytesPerPair + key.length + value.length
}

/**
 * Estimates the size of the response by reading the requested ranges from the store as it is now. For a transaction,
 * it adds up both branches. Returns Infinity if there are too many pairs to measure.
 */
export function expectedResponseBytes(store: Store, request: RequestOp): number {
  let pairs = 0
  let bytes = 0
  for (const range of returnedRanges(request)) {
    pairs += pairsAtMost(store, range)
    if (pairs > measuredPairsMax) return Infinity

    const { key, rangeEnd, limit, revision, keysOnly } = range
    const found = store.range(rangeOf(key, { rangeEnd, limit, revision, keysOnly }))
    if (found.type === 'range') bytes += encodedBytes(found.kvs)
  }
  return bytes
}

/** An upper bound on the number of pairs that a range returns, or Infinity if finding one would take too long. */
function pairsAtMost(store: Store, { key, rangeEnd, limit, revision, countOnly }: RangeRequest): number {
  if (countOnly) return 0
  const isSingleKey = rangeEnd.length === 0
  if (isSingleKey) return 1

  // A `revision` of 0 means the newest. The store's log has one position for each change, so the later changes lie
  // between the end of that revision and the end of the log.
  const laterChanges = revision > 0 ? store.log.end - store.log.endOf(revision) : 0
  if (laterChanges > laterChangesMax) return Infinity

  // A small limit is a good enough bound, and saves counting. A `limit` of 0 means no limit.
  if (limit > 0 && limit <= measuredPairsMax) return limit

  const counted = store.range(rangeOf(key, { rangeEnd, revision, countOnly: true }))
  // A range that fails, for example because its revision has been compacted, returns no pairs.
  return counted.type === 'range' ? counted.count : 0
}

/** The ranges whose pairs appear in the response. */
function returnedRanges(request: RequestOp): RangeRequest[] {
  // An operation of a transaction is undefined if the client has left it empty.
  if (request === undefined) return []
  if (request.type === 'txn') return [...request.success, ...request.failure].flatMap(returnedRanges)
  if (request.type === 'range') return request.countOnly ? [] : [request]

  // A put or a deletion returns the previous pairs, if the request asks for them.
  if (!request.prevKv) return []
  return [request.type === 'put' ? rangeOf(request.key) : rangeOf(request.key, { rangeEnd: request.rangeEnd })]
}
