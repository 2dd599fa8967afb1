import { rangeOf } from 'synod/internal/store'
import type { KeyValue, RangeRequest, RequestOp, Store } from 'synod/internal/store'

// Estimates the size of KV responses, so that a handler can reserve memory before it builds one.

/** The size of a response with more pairs than this is not measured before it is built. */
export const measuredPairsMax = 1000
/** Keys are not counted at a revision with more than this many changes after it. */
const laterChangesMax = 16 * measuredPairsMax

/** The maximum encoded size of a pair, excluding its key and value. */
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
 * Estimates the size of the response from the current state of the store, for both branches of a transaction together.
 * Returns Infinity if there are too many pairs to measure.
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

/** An upper bound on the number of pairs that a range returns. */
function pairsAtMost(store: Store, { key, rangeEnd, limit, revision, countOnly }: RangeRequest): number {
  if (countOnly) return 0
  if (rangeEnd.length === 0) return 1

  // Counting at an old revision reads all changes since. A `revision` of 0 means the newest.
  const isFarBack = revision > 0 && store.log.end - store.log.endOf(revision) > laterChangesMax
  if (isFarBack) return Infinity
  if (limit > 0 && limit <= measuredPairsMax) return limit

  const counted = store.range(rangeOf(key, { rangeEnd, revision, countOnly: true }))
  return counted.type === 'range' ? counted.count : 0
}

/** The ranges whose pairs appear in the response. */
function returnedRanges(request: RequestOp): RangeRequest[] {
  if (request === undefined) return []
  if (request.type === 'txn') return [...request.success, ...request.failure].flatMap(returnedRanges)
  if (request.type === 'range') return request.countOnly ? [] : [request]

  // A put or a deletion returns the previous pairs, if the request asks for them.
  if (!request.prevKv) return []
  return [request.type === 'put' ? rangeOf(request.key) : rangeOf(request.key, { rangeEnd: request.rangeEnd })]
}
