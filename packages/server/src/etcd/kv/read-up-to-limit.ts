import { assert } from 'synod/internal/core'
import { Pace } from 'synod/internal/store'
import type { KeyValue, RangeRequest, RangeResult, Steps, Store, StoreError, UnreadPairs } from 'synod/internal/store'

/** Reads a range in steps. Unlike KV/Range, it stops at the request's limit, without counting the keys that follow. */
export function* readUpToLimit(store: Store, request: RangeRequest): Steps<RangeResult | StoreError> {
  // `pace` measures the work, and says when a step is full.
  const pace = new Pace()

  // The store reads a single key at once. For a range of keys, it returns a result without key-value pairs, and passes
  // an object to `readLater` from which they can be read. That happens at most once, so the list has at most one item.
  const unread: UnreadPairs[] = []
  const lateReader = { readLater: (_: unknown, pairs: UnreadPairs) => unread.push(pairs) }
  const pairsMax = Infinity
  const result = yield* store.readInSteps(request, pairsMax, lateReader, pace)

  // Each of these steps appends pairs to `kvs`.
  const kvs: KeyValue[] = []
  const steps = unread[0]?.read(kvs, pace)
  assert(result.type !== 'txn', 'a range has the result of a range')
  // A single key or an error leaves nothing more to read.
  if (steps === undefined || result.type === 'error') return result

  let step = steps.next()
  while (step.done !== true) {
    if (request.limit > 0 && kvs.length === request.limit) return { ...result, kvs }
    yield
    step = steps.next()
  }

  // The last step returns the range's `count` and `more`, or an error. Only an error has a `type`.
  const totalsOrError = step.value
  return 'type' in totalsOrError ? totalsOrError : { ...result, kvs, ...totalsOrError }
}
