import type { Change } from '../history.ts'
import type { Model } from '../model.ts'
import { hasWritten, narrowUnknownCalls } from './store-evidence.ts'
import type {
  Revision,
  StoreKeyValue,
  StoreOperation,
  StoreRequest,
  StoreResponse,
  StoreResult,
} from './store-operations.ts'
import { at, compareText, run } from './store-run.ts'
import type { StoreState } from './store-run.ts'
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

/**
 * Returns the state after an operation, or undefined if it cannot have this result in this state. A `result` of
 * undefined is an unknown outcome, which allows any result.
 */
function step(state: StoreState, operation: StoreOperation, result: StoreResult | undefined): StoreState | undefined {
  switch (operation.type) {
    case 'observe':
      // The observed revisions must exist by now, with the observed changes.
      return hasRevisions(state, operation.seen) ? state : undefined
    case 'within': {
      // A write with an unknown outcome (see `prepare`). It must change nothing, or create one of the listed revisions.
      const { after } = run(state, operation.request)
      return after === state || operation.revisions.includes(after.revision) ? after : undefined
    }
    case 'compact':
      return applyCompaction(state, operation.revision, result)
    case 'get':
    case 'put':
    case 'delete':
    case 'txn':
      return applyRequest(state, operation, result)
  }
}

/** Returns the state after a request, or undefined if the request cannot have this result in this state. */
function applyRequest(
  state: StoreState,
  request: StoreRequest,
  result: StoreResult | undefined,
): StoreState | undefined {
  // A serializable read may be served by a member that lags behind, so it is checked against the state at the revision
  // that its result names.
  const mayBeStale = request.type === 'get' && request.serializable === true && result?.type === 'get'
  const source = mayBeStale ? at(state, result.revision) : state
  if (source === undefined) return undefined

  const { after, response: expected } = run(source, request)
  if (result === undefined) return after
  if (expected.type === 'error' || result.type === 'error') {
    const isSameError = expected.type === 'error' && result.type === 'error' && expected.error === result.error
    return isSameError ? state : undefined
  }

  // These are the results of other kinds of operations.
  if (result.type === 'compact' || result.type === 'observe') return undefined
  if (result.revision !== after.revision || !responseMatches(expected, result)) return undefined
  // After a stale read, `after` is the old state, to which the store must not go back.
  return mayBeStale ? state : after
}

/** Like `applyRequest`, for a compaction. It creates no revision. */
function applyCompaction(state: StoreState, revision: number, result: StoreResult | undefined): StoreState | undefined {
  const error = compactionError(state, revision)
  if (error !== undefined) {
    const fits = result === undefined || (result.type === 'error' && result.error === error)
    return fits ? state : undefined
  }

  if (result !== undefined && (result.type !== 'compact' || result.revision !== state.revision)) return undefined
  return { ...state, compacted: revision }
}

function compactionError(state: StoreState, revision: number): 'future-revision' | 'compacted' | undefined {
  if (revision > state.revision) return 'future-revision'
  if (revision <= state.compacted) return 'compacted'
  return undefined
}

/** Whether the store's history has each of these revisions, with these changes. */
function hasRevisions(state: StoreState, seen: readonly Revision[]): boolean {
  // Go from the newest revision to the oldest, so that the chain of earlier states is walked only once.
  let earlier: StoreState | undefined = state
  for (const { revision, changes } of seen.toSorted((a, b) => b.revision - a.revision)) {
    earlier = earlier === undefined ? undefined : at(earlier, revision)
    if (earlier === undefined || canonicalText(earlier.changes) !== canonicalText(changes)) return false
  }
  return true
}

/** Returns a text for comparing changes. It ignores their order, because a revision changes each key at most once. */
function canonicalText(changes: readonly Change[]): string {
  const texts = changes.map((change) => JSON.stringify([change.key, change.type === 'put' ? change.value : null]))
  return texts.length < 2 ? texts.join() : texts.toSorted().join()
}

/** Whether a recorded response equals the model's. `count` is optional, and is compared only if it was recorded. */
function responseMatches(expected: StoreResponse, actual: StoreResponse): boolean {
  switch (expected.type) {
    case 'get':
      return (
        actual.type === 'get' &&
        (actual.count ?? expected.count) === expected.count &&
        actual.kvs.length === expected.kvs.length &&
        expected.kvs.every((kv, i) => isSameKeyValue(kv, actual.kvs[i]))
      )
    case 'put':
      return actual.type === 'put'
    case 'delete':
      return actual.type === 'delete' && actual.deleted === expected.deleted
    case 'txn':
      return (
        actual.type === 'txn' &&
        actual.succeeded === expected.succeeded &&
        actual.responses.length === expected.responses.length &&
        expected.responses.every((nested, i) => {
          const actualNested = actual.responses[i]
          return actualNested !== undefined && responseMatches(nested, actualNested)
        })
      )
  }
}

function isSameKeyValue(a: StoreKeyValue, b: StoreKeyValue | undefined): boolean {
  return (
    b !== undefined &&
    a.key === b.key &&
    a.value === b.value &&
    a.createRevision === b.createRevision &&
    a.modRevision === b.modRevision &&
    a.version === b.version
  )
}
