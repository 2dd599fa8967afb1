import type { Change } from '../history.ts'
import type { Model } from '../model.ts'
import { hasWritten, patch } from './store-evidence.ts'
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
 * Returns the model of Synod's and etcd's key-value store. It shares no code with either. Every response includes the
 * store's revision, which orders the writes and makes checking nearly linear. Leases, watches and sessions are not
 * modeled.
 */
export function store(
  { revision, kvs }: StoreInitial = { revision: 1, kvs: [] },
): Model<StoreOperation, StoreResult, StoreState> {
  const sorted = kvs.toSorted((a, b) => compareText(a.key, b.key))
  return {
    name: 'store',
    initial: { revision, compacted: 0, kvs: sorted, changes: [], before: undefined },
    step,
    // Different orders of writes give the keys different revisions, so they never lead to the same state. `lineage`
    // therefore identifies a state by how it was reached, without encoding it.
    encode: 'lineage',
    isPure({ type }, result) {
      if (type === 'observe' || type === 'get') return true
      return result !== undefined && type !== 'compact' && !hasWritten(result)
    },
    // Revisions only grow, so no later state can give a result whose revision has passed. Placing a write later would
    // give it a higher revision, and placing an observation later gains nothing.
    isPast(state, result) {
      if (result.type === 'error') return false
      if (result.revision < state.revision) return true
      return result.revision === state.revision && (result.type === 'observe' || hasWritten(result))
    },
    // An estimate in bytes: the state's own fields, and a reference to each key, whose contents are shared.
    sizeOf: (state) => 200 + 8 * state.kvs.length,
    describe,
    describeState,
    prepare: (calls) => patch(calls, revision),
    observe: ({ revision: seen, changes }) => ({
      operation: { type: 'observe', seen: [{ revision: seen, changes }] },
      result: { type: 'observe', revision: seen },
    }),
  }
}

/**
 * Returns the state after an operation, or undefined if it cannot have this result in this state. A `result` of
 * undefined is an unknown outcome, which allows any result.
 */
function step(state: StoreState, operation: StoreOperation, result: StoreResult | undefined): StoreState | undefined {
  switch (operation.type) {
    case 'observe':
      return hasRevisions(state, operation.seen) ? state : undefined
    case 'within': {
      // A write of unknown outcome, which must either change nothing or create one of the listed revisions.
      const { after } = run(state, operation.request)
      return after === state || operation.revisions.includes(after.revision) ? after : undefined
    }
    case 'compact':
      return compact(state, operation.revision, result)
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
  const isStale = request.type === 'get' && request.serializable === true && result?.type === 'get'
  // A lagging member responds from an older state.
  const source = isStale ? at(state, result.revision) : state
  if (source === undefined) return undefined

  const { after, response } = run(source, request)
  if (result === undefined) return after
  if (response.type === 'error' || result.type === 'error') {
    const isSameError = response.type === 'error' && result.type === 'error' && response.error === result.error
    return isSameError ? state : undefined
  }

  if (result.type === 'compact' || result.type === 'observe') return undefined
  if (result.revision !== after.revision || !isSame(response, result)) return undefined
  return isStale ? state : after
}

/** Like `applyRequest`, for a compaction. It creates no revision. */
function compact(state: StoreState, revision: number, result: StoreResult | undefined): StoreState | undefined {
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
  let earlier: StoreState | undefined = state
  for (const { revision, changes } of seen.toSorted((a, b) => b.revision - a.revision)) {
    earlier = earlier === undefined ? undefined : at(earlier, revision)
    if (earlier === undefined || textOf(earlier.changes) !== textOf(changes)) return false
  }
  return true
}

/** Returns a text for comparing changes. It ignores their order, because a revision changes each key at most once. */
function textOf(changes: readonly Change[]): string {
  const texts = changes.map((change) => JSON.stringify([change.key, change.type === 'put' ? change.value : null]))
  return texts.length < 2 ? texts.join() : texts.toSorted().join()
}

/** Whether a response matches the specification. `count` is compared only if the response has it. */
function isSame(expected: StoreResponse, found: StoreResponse): boolean {
  switch (expected.type) {
    case 'get':
      return (
        found.type === 'get' &&
        (found.count ?? expected.count) === expected.count &&
        found.kvs.length === expected.kvs.length &&
        expected.kvs.every((kv, i) => isSameKeyValue(kv, found.kvs[i]))
      )
    case 'put':
      return found.type === 'put'
    case 'delete':
      return found.type === 'delete' && found.deleted === expected.deleted
    case 'txn':
      return (
        found.type === 'txn' &&
        found.succeeded === expected.succeeded &&
        found.responses.length === expected.responses.length &&
        expected.responses.every((response, i) => isSame(response, found.responses[i] ?? expected))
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
