import type { Change } from '../history.ts'
import type {
  Revision,
  StoreKeyValue,
  StoreOperation,
  StoreRequest,
  StoreResponse,
  StoreResult,
} from './store-operations.ts'
import { at, run } from './store-run.ts'
import type { StoreState } from './store-run.ts'

// The transition function of the `store` model. It runs an operation on the model's state, and compares the outcome
// with the result that the history has recorded.
//
// The model is a key-value store like etcd's. `run(state, request)` executes a request, and returns the state `after`
// it with the `response`. A state links to the one before it, so `at(state, revision)` can return an earlier state.
//
// The operations `observe` and `within` come from no client. The checker derives them from the history.

/**
 * Returns the state after an operation, or undefined if it cannot have this result in this state. A `result` of
 * undefined is an unknown outcome, which allows any result.
 */
export function step(
  state: StoreState,
  operation: StoreOperation,
  result: StoreResult | undefined,
): StoreState | undefined {
  switch (operation.type) {
    case 'observe':
      // The history reports that these revisions were seen. So they must exist by now, with the same changes.
      return hasRevisions(state, operation.seen) ? state : undefined
    case 'within': {
      // This replaces a write with an unknown outcome, and lists the revisions that the write could have created.
      const { after } = run(state, operation.request)
      const hasChangedNothing = after === state
      return hasChangedNothing || operation.revisions.includes(after.revision) ? after : undefined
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

  // A successful compaction reports the store's current revision.
  const fits = result === undefined || (result.type === 'compact' && result.revision === state.revision)
  return fits ? { ...state, compacted: revision } : undefined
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
