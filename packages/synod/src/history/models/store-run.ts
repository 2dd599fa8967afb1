// Executes requests for the `store` model, which specifies etcd's key-value store for the linearizability checker.
//
// States are immutable, because the checker tries many orders of requests from the same state. Each state links to the
// state of the previous revision, and reads of old revisions follow those links.

import type { Change } from '../history.ts'
import { compareText, firstNotBelow, indexRange } from './store-keys.ts'
import type { StoreCompare, StoreKeyValue, StoreRefusal, StoreRequest, StoreResponse } from './store-operations.ts'

/** The state of the `store` model at one revision. */
export interface StoreState {
  readonly revision: number
  /** The revision of the last compaction, or 0. Revisions before it can no longer be read. */
  readonly compacted: number
  /** All keys, sorted by their UTF-8 bytes. */
  readonly kvs: readonly StoreKeyValue[]
  /** The changes of this revision. */
  readonly changes: readonly Change[]
  /** The store at the revision before. */
  readonly before: StoreState | undefined
}

/** The state after a request, and its response. */
export interface Execution {
  readonly after: StoreState
  readonly response: StoreResponse | StoreRefusal
}

/** Executes one get, put, delete or txn as in etcd's v3 API. A request creates one revision if it changes anything. */
export function run(state: StoreState, request: StoreRequest): Execution {
  // As in etcd, all comparisons and all checks of revisions come first, so a refused request changes nothing.
  const resolved = chooseBranches(state, request)
  const refusal = findRefusal(state, resolved)
  if (refusal !== undefined) return { after: state, response: refusal }

  const draft: Draft = { state, kvs: state.kvs, changes: [] }
  const response = perform(draft, resolved)
  if (draft.changes.length === 0) return { after: state, response }

  const { kvs, changes } = draft
  const after = { revision: state.revision + 1, compacted: state.compacted, kvs, changes, before: state }
  return { after, response }
}

/** Returns the store as it was at an earlier revision, or undefined if the history has no such revision. */
export function at(state: StoreState, revision: number): StoreState | undefined {
  let found: StoreState | undefined = state
  while (found !== undefined && found.revision > revision) found = found.before
  return found?.revision === revision ? found : undefined
}

/** A request in which each transaction, however deeply nested, has only the requests of the branch that it takes. */
type ResolvedRequest =
  | Exclude<StoreRequest, { readonly type: 'txn' }>
  | { readonly type: 'txn'; readonly succeeded: boolean; readonly taken: readonly ResolvedRequest[] }

function chooseBranches(state: StoreState, request: StoreRequest): ResolvedRequest {
  if (request.type !== 'txn') return request
  const succeeded = request.compare.every((compare) => comparisonHolds(state, compare))
  const taken = (succeeded ? request.success : request.failure).map((nested) => chooseBranches(state, nested))
  return { type: 'txn', succeeded, taken }
}

/** Returns the error of the first read whose revision is not available, if there is one. */
function findRefusal(state: StoreState, request: ResolvedRequest): StoreRefusal | undefined {
  if (request.type === 'txn') {
    for (const nested of request.taken) {
      const refusal = findRefusal(state, nested)
      if (refusal !== undefined) return refusal
    }
  }

  // Only a read of a specific revision can be refused. As in etcd, revision 0 means the current one.
  if (request.type !== 'get' || request.revision === undefined || request.revision === 0) return undefined
  if (request.revision > state.revision) return { type: 'error', error: 'future-revision' }
  return request.revision < state.compacted ? { type: 'error', error: 'compacted' } : undefined
}

/** The keys and changes of the revision that a request is building on top of `state`. */
interface Draft {
  readonly state: StoreState
  kvs: readonly StoreKeyValue[]
  readonly changes: Change[]
}

/** Applies a request to the draft, and returns its response. */
function perform(draft: Draft, request: ResolvedRequest): StoreResponse {
  switch (request.type) {
    case 'get': {
      // As in etcd, a `limit` of 0 means no limit, and a `revision` of 0 means the current one.
      const { key, end, limit = 0, revision = 0 } = request
      const kvs = revision === 0 ? draft.kvs : (at(draft.state, revision)?.kvs ?? [])
      const [from, to] = indexRange(kvs, key, end)
      const count = to - from
      return { type: 'get', kvs: kvs.slice(from, limit > 0 ? Math.min(to, from + limit) : to), count }
    }
    case 'put':
      put(draft, request.key, request.value)
      return { type: 'put' }
    case 'delete': {
      const [from, to] = indexRange(draft.kvs, request.key, request.end)
      const deleted = draft.kvs.slice(from, to)
      for (const { key } of deleted) draft.changes.push({ type: 'delete', key })
      if (deleted.length > 0) draft.kvs = draft.kvs.toSpliced(from, to - from)
      return { type: 'delete', deleted: deleted.length }
    }
    case 'txn':
      return {
        type: 'txn',
        succeeded: request.succeeded,
        responses: request.taken.map((nested) => perform(draft, nested)),
      }
  }
}

function put(draft: Draft, key: string, value: string): void {
  const modRevision = draft.state.revision + 1
  const index = firstNotBelow(draft.kvs, key)
  const old = draft.kvs[index]
  if (old?.key === key) {
    draft.kvs = draft.kvs.with(index, { ...old, value, modRevision, version: old.version + 1 })
  } else {
    draft.kvs = draft.kvs.toSpliced(index, 0, { key, value, createRevision: modRevision, modRevision, version: 1 })
  }
  draft.changes.push({ type: 'put', key, value })
}

/** Whether a transaction's comparison holds in this state. */
function comparisonHolds({ kvs }: StoreState, compare: StoreCompare): boolean {
  const index = firstNotBelow(kvs, compare.key)
  const found = kvs[index]?.key === compare.key ? kvs[index] : undefined
  if (compare.target === 'value') {
    // Every value comparison fails for a missing key, even `!=`.
    return found !== undefined && satisfiesOperator(compareText(found.value, compare.operand), compare.is)
  }

  const field = ({ version: 'version', create: 'createRevision', mod: 'modRevision' } as const)[compare.target]
  return satisfiesOperator((found?.[field] ?? 0) - compare.operand, compare.is)
}

/** `difference` is negative if the left operand is the smaller one, zero if both are equal, and otherwise positive. */
function satisfiesOperator(difference: number, operator: StoreCompare['is']): boolean {
  switch (operator) {
    case '=':
      return difference === 0
    case '!=':
      return difference !== 0
    case '<':
      return difference < 0
    case '>':
      return difference > 0
  }
}
