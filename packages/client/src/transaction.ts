import type { Entry } from './entry.ts'
import type { Bytes, Keys } from './keys.ts'
import type { Lease } from './leases/lease.ts'

// The public types of transactions, and of the results of reads and writes.

/**
 * A condition on one key in a transaction. It tests one of `exists`, `value`, `version`, `createRevision`,
 * `modRevision` and `lease`.
 *
 * `is` selects the comparison and defaults to `'equal'`. For example, `{ key: 'a', is: 'greater', version: 3 }` holds
 * if the key's version is greater than 3.
 */
export type Condition = { readonly key: Bytes; readonly is?: 'equal' | 'greater' | 'less' | 'not equal' } & (
  | { readonly exists: boolean; readonly is?: never }
  | { readonly value: Bytes }
  | { readonly version: number }
  | { readonly createRevision: number }
  | { readonly modRevision: number }
  | { readonly lease: Lease | bigint }
)

/** A transaction operation that sets a key. */
export interface Put {
  readonly put: Bytes
  readonly value: Bytes
  /** A lease, or its ID, to attach the key to. The key is deleted when the lease expires or is released. */
  readonly lease?: Lease | bigint
  /** If true, the result's `previous` holds the entry that was replaced. */
  readonly previous?: boolean
}
/** A transaction operation that reads keys. */
export interface Get {
  readonly get: Keys
  /** The maximum number of entries to return. By default there is no limit. */
  readonly limit?: number
  /** If true, values are not transferred, and every entry's value is empty. */
  readonly keysOnly?: boolean
}
/** A transaction operation that deletes keys. */
export interface Delete {
  readonly delete: Keys
  /** If true, the result's `previous` holds the deleted entries. */
  readonly previous?: boolean
}
/** One operation of a transaction. */
export type Operation = Put | Get | Delete

/** The result of reading a range of keys. */
export interface Found {
  readonly entries: readonly Entry[]
  /** The total number of keys in the range, regardless of `limit`. */
  readonly count: number
}
/** The result of a write. */
export interface Written {
  /** The store's revision after the operation. */
  readonly revision: number
}
/** The result of a put. */
export interface Stored extends Written {
  /** With `previous: true`, the entry that was replaced. It is missing if the key is new. */
  readonly previous?: Entry
}
/** The result of a delete. */
export interface Deleted {
  /** The number of keys that were deleted. */
  readonly deleted: number
  /** With `previous: true`, the entries that were deleted. It is missing if there were none. */
  readonly previous?: readonly Entry[]
}

/** The result type of one transaction operation: `Found` for a get, `Deleted` for a delete, `Stored` for a put. */
export type AnswerOf<One> = One extends Get ? Found : One extends Delete ? Deleted : Stored
/** The results of a list of transaction operations, in the same order. */
export type AnswersOf<All extends readonly Operation[]> = { readonly [I in keyof All]: AnswerOf<All[I]> }

/** A transaction. It runs `do` if every condition in `if` holds, and `else` otherwise. */
export interface Transaction<Do extends readonly Operation[], Else extends readonly Operation[]> {
  /** The conditions, all of which must hold. If there are none, `do` runs. */
  readonly if?: readonly Condition[]
  /** The operations to run if all conditions hold. */
  readonly do?: Do
  /** The operations to run if any condition does not hold. */
  readonly else?: Else
}

/**
 * The result of a transaction. If `succeeded` is true, the conditions held and `answers` contains the results of `do`.
 * Otherwise it contains the results of `else`.
 */
export type Outcome<Do extends readonly Operation[], Else extends readonly Operation[]> =
  | { readonly succeeded: true; readonly revision: number; readonly answers: AnswersOf<Do> }
  | { readonly succeeded: false; readonly revision: number; readonly answers: AnswersOf<Else> }
