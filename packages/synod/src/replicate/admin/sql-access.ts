/**
 * What `synod replicate sql` sends and gets, and what it needs from a storage.
 *
 * @module
 */
import type { Replica } from '../replica.ts'

/** A value in a query's result. A number is a safe integer. The tagged forms keep all other values exact. */
export type SqlCell =
  | null
  | string
  | number
  | { readonly $integer: string }
  | { readonly $real: string }
  | { readonly $base64: string }

/** The rows of one response have at most this size. A message may be somewhat larger. */
export const rowBytesMax: number = 16 * 2 ** 20

/** The first rows of a result. */
export interface LimitedRows<Row> {
  readonly rows: readonly Row[]
  /** Why further rows were left out: the requested `limit`, or the `size` of a response. Null if there are none. */
  readonly cutBy: 'limit' | 'size' | null
}

export interface QueryResult extends LimitedRows<readonly SqlCell[]> {
  /** Several columns may have the same name. */
  readonly columns: readonly string[]
}

export interface QueryRequest {
  readonly sql: string
  /** Maximum number of rows. */
  readonly limit: number
  /** In milliseconds. */
  readonly timeLimit: number
}

export interface WriteRequest {
  /** One or more statements. */
  readonly sql: string
  readonly isDryRun: boolean
}

export interface WriteResult {
  readonly statements: number
  /** Rows that a trigger or a foreign key has changed do not count. */
  readonly changes: number
  /** The rows that triggers and foreign keys have changed, if there are any. Only a dry run with pages counts them. */
  readonly indirectChanges?: number
  /** Present if the script has switched them off. */
  readonly foreignKeys?: false
}

/** The `code` of the error with which a dry run rolls itself back. The error's `data` is the `WriteResult`. */
export const dryRunCode = 'dry-run'

/** What the storages on SQLite offer to an operator. */
export interface SqlAccess {
  /** Runs a query on the state as it was last saved, without blocking the member. */
  querySaved(request: QueryRequest, signal: AbortSignal): Promise<QueryResult>
}

export function sqlAccessOf(storage: object): SqlAccess | undefined {
  return 'querySaved' in storage ? (storage as SqlAccess) : undefined
}

/** Aborting the signal stops the write, unless it has already run. */
type ScriptWriter = (request: WriteRequest, signal: AbortSignal) => Promise<WriteResult>

/** An operator's write is a command on the leader, unless the code that has started the replica adds a function here. */
export const scriptWriters: WeakMap<Replica, ScriptWriter> = new WeakMap()
