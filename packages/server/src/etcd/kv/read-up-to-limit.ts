import { assert } from 'synod/internal/core'
import { Pace } from 'synod/internal/store'
import type { KeyValue, RangeRequest, RangeResult, Steps, Store, StoreError, UnreadPairs } from 'synod/internal/store'

/**
 * Reads a range in steps. Each `yield` ends a step, and lets other calls be served. Unlike etcd's call KV/Range, this
 * stops at the request's limit, without counting the keys that follow.
 */
export function* readUpToLimit(store: Store, request: RangeRequest): Steps<RangeResult | StoreError> {
  // `pace` measures the work, and says when a step is full.
  const pace = new Pace()

  // First, start the read. A single key is in the result at once. For a range of keys, the result has no key-value
  // pairs yet, and the store calls `readLater`, once, with an object from which they can be read.
  const deferred: { pairs?: UnreadPairs } = {}
  const lateReader = {
    readLater: (_: unknown, pairs: UnreadPairs): void => {
      deferred.pairs = pairs
    },
  }
  // The store fails a read that has more than `pairsMax` pairs. Here, only the request's own limit applies.
  const pairsMax = Infinity
  const result = yield* store.readInSteps(request, pairsMax, lateReader, pace)
  assert(result.type !== 'txn', 'a range has the result of a range')
  if (result.type === 'error' || deferred.pairs === undefined) return result

  // Then read the pairs. Each step appends some to `kvs`. A limit of 0 means that there is none.
  const kvs: KeyValue[] = []
  const steps = deferred.pairs.read(kvs, pace)
  let step = steps.next()
  while (step.done !== true) {
    // This result keeps the placeholders `count: 0` and `more: false`. `RangeStream` counts in a separate read.
    if (request.limit > 0 && kvs.length === request.limit) return { ...result, kvs }
    yield
    step = steps.next()
  }

  // The last step returns the range's `count` and `more`, or an error. Only an error has a `type`.
  const totalsOrError = step.value
  return 'type' in totalsOrError ? totalsOrError : { ...result, kvs, ...totalsOrError }
}
