// Executes requests on the `store` model's state: a small, immutable version of etcd's key-value store.

import type { Change } from '../history.ts'
import type { StoreCompare, StoreKeyValue, StoreRefusal, StoreRequest, StoreResponse } from './store-operations.ts'

/** The state of the `store` model at one revision. */
export interface StoreState {
  readonly revision: number
  /** Earlier revisions can no longer be read. */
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
  const path = chooseBranches(state, request)
  const refused = findRefusal(state, path)
  if (refused !== undefined) return { after: state, response: refused }

  const draft: Draft = { state, kvs: state.kvs, changes: [] }
  const response = perform(draft, path)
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

/** A request with the chosen branch of each transaction: all comparisons are made before any operation runs. */
type Path =
  | Exclude<StoreRequest, { readonly type: 'txn' }>
  | { readonly type: 'txn'; readonly succeeded: boolean; readonly taken: readonly Path[] }

function chooseBranches(state: StoreState, request: StoreRequest): Path {
  if (request.type !== 'txn') return request
  const succeeded = request.compare.every((compare) => holds(state, compare))
  const taken = (succeeded ? request.success : request.failure).map((nested) => chooseBranches(state, nested))
  return { type: 'txn', succeeded, taken }
}

/** Returns the error of the first read whose revision is not available, if there is one. */
function findRefusal(state: StoreState, path: Path): StoreRefusal | undefined {
  if (path.type === 'txn') {
    for (const nested of path.taken) {
      const refused = findRefusal(state, nested)
      if (refused !== undefined) return refused
    }
  }

  // As in etcd, revision 0 means the current one.
  if (path.type !== 'get' || path.revision === undefined || path.revision === 0) return undefined
  if (path.revision > state.revision) return { type: 'error', error: 'future-revision' }
  return path.revision < state.compacted ? { type: 'error', error: 'compacted' } : undefined
}

/** The keys and changes of the revision that a request is building on top of `state`. */
interface Draft {
  readonly state: StoreState
  kvs: readonly StoreKeyValue[]
  readonly changes: Change[]
}

/**
 * Applies a request to the draft, and returns its response. As in etcd, 0 means no `limit`, or the current `revision`.
 */
function perform(draft: Draft, path: Path): StoreResponse {
  switch (path.type) {
    case 'get': {
      const { key, end, limit = 0, revision = 0 } = path
      const kvs = revision === 0 ? draft.kvs : (at(draft.state, revision)?.kvs ?? [])
      const [from, to] = interval(kvs, key, end)
      const count = to - from
      return { type: 'get', kvs: kvs.slice(from, limit > 0 ? Math.min(to, from + limit) : to), count }
    }
    case 'put':
      put(draft, path.key, path.value)
      return { type: 'put' }
    case 'delete': {
      const [from, to] = interval(draft.kvs, path.key, path.end)
      const deleted = draft.kvs.slice(from, to)
      for (const { key } of deleted) draft.changes.push({ type: 'delete', key })
      if (deleted.length > 0) draft.kvs = draft.kvs.toSpliced(from, to - from)
      return { type: 'delete', deleted: deleted.length }
    }
    case 'txn':
      return { type: 'txn', succeeded: path.succeeded, responses: path.taken.map((nested) => perform(draft, nested)) }
  }
}

function put(draft: Draft, key: string, value: string): void {
  const modRevision = draft.state.revision + 1
  const place = firstNotBelow(draft.kvs, key)
  const old = draft.kvs[place]
  if (old?.key === key) {
    draft.kvs = draft.kvs.with(place, { ...old, value, modRevision, version: old.version + 1 })
  } else {
    draft.kvs = draft.kvs.toSpliced(place, 0, { key, value, createRevision: modRevision, modRevision, version: 1 })
  }
  draft.changes.push({ type: 'put', key, value })
}

/** Whether a transaction's comparison holds in this state. */
function holds({ kvs }: StoreState, compare: StoreCompare): boolean {
  const place = firstNotBelow(kvs, compare.key)
  const found = kvs[place]?.key === compare.key ? kvs[place] : undefined
  if (compare.target === 'value') {
    // Every value comparison fails for a missing key, even `!=`.
    return found !== undefined && isOrdered(compareText(found.value, compare.operand), compare.is)
  }

  const field = ({ version: 'version', create: 'createRevision', mod: 'modRevision' } as const)[compare.target]
  return isOrdered((found?.[field] ?? 0) - compare.operand, compare.is)
}

function isOrdered(difference: number, is: StoreCompare['is']): boolean {
  switch (is) {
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

/** Whether a range contains `candidate`. Without an `end`, the range is just `key`, and `'\0'` means no upper bound. */
export function contains(key: string, end: string | undefined, candidate: string): boolean {
  if (end === undefined || end === '') return candidate === key
  return compareText(candidate, key) >= 0 && (end === '\0' || compareText(candidate, end) < 0)
}

/** Returns the half-open interval of `kvs` that a range covers. */
function interval(kvs: readonly StoreKeyValue[], key: string, end: string | undefined): [number, number] {
  const from = firstNotBelow(kvs, key)
  if (end === undefined || end === '') return [from, kvs[from]?.key === key ? from + 1 : from]
  return [from, end === '\0' ? kvs.length : Math.max(from, firstNotBelow(kvs, end))]
}

/** Returns the index of the first key that is at least `key`, by binary search. */
function firstNotBelow(kvs: readonly StoreKeyValue[], key: string): number {
  let low = 0
  let high = kvs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const found = kvs[middle]
    if (found !== undefined && compareText(found.key, key) < 0) low = middle + 1
    else high = middle
  }
  return low
}

/** Compares strings by their UTF-8 bytes. This equals code point order, but differs from UTF-16 order. */
export function compareText(a: string, b: string): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i)
    const y = b.charCodeAt(i)
    if (x === y) continue
    if (isSurrogate(x) === isSurrogate(y)) return x - y
    // Surrogates represent code points above all others.
    return isSurrogate(x) ? 1 : -1
  }
  return a.length - b.length
}

function isSurrogate(codeUnit: number): boolean {
  return (codeUnit & 0xf800) === 0xd800
}
