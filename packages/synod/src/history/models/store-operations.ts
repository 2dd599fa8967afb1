import type { Change } from '../history.ts'

// The operations and results of the `store` model, which specifies an etcd-like key-value store for the linearizability
// checker. The store has a revision number, which grows by one with each request that changes a key.

/**
 * An operation of the `store` model. Keys and values are strings. As in etcd, `end` selects the range from `key` up to
 * but not including `end`, and `'\0'` means no upper bound.
 */
export type StoreOperation =
  | StoreRequest
  /** Discards the history before this revision, so that older revisions can no longer be read. */
  | { readonly type: 'compact'; readonly revision: number }
  // The other two operations come from no client. The checker derives them from the history.
  /** The history reports that these revisions were seen with these changes, so they must exist at this instant. */
  | { readonly type: 'observe'; readonly seen: readonly Revision[] }
  /** Replaces a write whose outcome is unknown. If the write took effect, it has created one of these revisions. */
  | { readonly type: 'within'; readonly request: StoreRequest; readonly revisions: readonly number[] }

/** A revision and its changes. */
export interface Revision {
  readonly revision: number
  readonly changes: readonly Change[]
}

/** A request in the `store` model, which can also appear in a branch of a transaction. */
export type StoreRequest =
  | {
      readonly type: 'get'
      readonly key: string
      readonly end?: string
      /** Reads the store at this revision. */
      readonly revision?: number
      readonly limit?: number
      /** Allows the response to come from an older state. */
      readonly serializable?: boolean
    }
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'delete'; readonly key: string; readonly end?: string }
  | {
      readonly type: 'txn'
      /** `success` runs if all comparisons hold, and `failure` otherwise. */
      readonly compare: readonly StoreCompare[]
      readonly success: readonly StoreRequest[]
      readonly failure: readonly StoreRequest[]
    }

/**
 * A comparison in a transaction: it holds if the key's `target` is in the relation `is` to `operand`. The targets
 * `create` and `mod` are the key's `createRevision` and `modRevision`. For a missing key, `version`, `create` and `mod`
 * are 0, and a `value` comparison fails.
 */
export type StoreCompare = { readonly key: string; readonly is: '=' | '!=' | '<' | '>' } & (
  | { readonly target: 'version' | 'create' | 'mod'; readonly operand: number }
  | { readonly target: 'value'; readonly operand: string }
)

/** The result of a `store` operation. `revision` is the store's revision afterwards, as in etcd's response header. */
export type StoreResult =
  | (StoreResponse & { readonly revision: number })
  | { readonly type: 'compact'; readonly revision: number }
  /** The request failed and changed nothing, because its revision is compacted or in the future. */
  | StoreRefusal
  /** The result of `observe`: the newest revision observed. */
  | { readonly type: 'observe'; readonly revision: number }

/** An error response in the `store` model: the requested revision is not available. */
export interface StoreRefusal {
  readonly type: 'error'
  readonly error: 'compacted' | 'future-revision'
}

/** The response to one `StoreRequest`, without the revision. */
export type StoreResponse =
  | {
      readonly type: 'get'
      /** The keys that were found, in ascending order. */
      readonly kvs: readonly StoreKeyValue[]
      /** The number of keys in the range, ignoring `limit`. */
      readonly count?: number
    }
  | { readonly type: 'put' }
  | { readonly type: 'delete'; readonly deleted: number }
  | { readonly type: 'txn'; readonly succeeded: boolean; readonly responses: readonly StoreResponse[] }

/** A key in the `store` model, with its value and revisions. */
export interface StoreKeyValue {
  readonly key: string
  readonly value: string
  /** The revision that created the key. */
  readonly createRevision: number
  /** The revision that last changed the key. */
  readonly modRevision: number
  /** The number of times that the key was written since it was created. */
  readonly version: number
}
