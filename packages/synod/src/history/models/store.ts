import type { Model } from '../model.ts'
import { narrowUnknownCalls } from './store-evidence.ts'
import { hasWritten } from './store-writes.ts'
import type { StoreKeyValue, StoreOperation, StoreResult } from './store-operations.ts'
import { compareText } from './store-keys.ts'
import type { StoreState } from './store-run.ts'
import { step } from './store-step.ts'
import { describe, describeState } from './store-text.ts'

/** The contents of the store before the first event of a history. Default: empty, at revision 1. */
export interface StoreInitial {
  readonly revision: number
  readonly kvs: readonly StoreKeyValue[]
}

/**
 * Returns the model of Synod's and etcd's key-value store: a specification, which shares no code with either. The
 * linearizability checker searches for an order of the clients' operations in which `step` accepts every result.
 *
 * Every response includes the store's revision, which orders the writes and makes checking nearly linear. Leases,
 * watches and sessions are not modeled.
 */
export function store(
  { revision, kvs }: StoreInitial = { revision: 1, kvs: [] },
): Model<StoreOperation, StoreResult, StoreState> {
  const sorted = kvs.toSorted((a, b) => compareText(a.key, b.key))
  return {
    name: 'store',
    // A state also has the `changes` of its revision, and links to the state `before` it. The first one has neither.
    initial: { revision, compacted: 0, kvs: sorted, changes: [], before: undefined },
    step,
    // The checker must recognize states that it has already searched. `lineage` tells it to do so by the sequence of
    // writes that led to a state, which is cheaper than encoding all keys. Nothing is lost: another order of writes
    // gives the keys other revisions, so it never leads to the same state.
    encode: 'lineage',
    isPure,
    isPast,
    // An estimate in bytes: the state's own fields, and a reference to each key, whose contents are shared.
    sizeOf: (state) => 200 + 8 * state.kvs.length,
    describe,
    describeState,
    // A write without a response could have happened at any time, or never. Before the search, this works out which
    // revisions each such write can have created, and wraps the write in a `within` operation that lists them.
    prepare: (calls) => narrowUnknownCalls(calls, revision),
    // Turns an observation, such as a watch event, into an operation that `step` can check.
    observe: (event) => ({
      operation: { type: 'observe', seen: [{ revision: event.revision, changes: event.changes }] },
      result: { type: 'observe', revision: event.revision },
    }),
  }
}

/** Whether the operation certainly leaves the state unchanged. The search then need not try it in several positions. */
function isPure({ type }: StoreOperation, result: StoreResult | undefined): boolean {
  if (type === 'observe' || type === 'get') return true
  // A write with an unknown outcome may have changed keys. A compaction changes none, but makes revisions unreadable.
  if (result === undefined || type === 'compact') return false
  // A write may have had no effect, like the deletion of a missing key.
  return !hasWritten(result)
}

/**
 * Whether an operation with this result must be tried in `state` at the latest. If it does not fit here, it will not
 * fit after further writes either, so the search can give up this order.
 */
function isPast(state: StoreState, result: StoreResult): boolean {
  // An error has no revision to judge by.
  if (result.type === 'error') return false
  // The store is already beyond the result's revision, and revisions only grow.
  if (result.revision < state.revision) return true
  // The store is exactly at the result's revision. A write can no longer create that revision, and an observation of
  // it can be checked right now.
  return result.revision === state.revision && (result.type === 'observe' || hasWritten(result))
}
