/**
 * What `synod replicate status` shows of the statements that are running, and what `stop-statement` does. Both print
 * these objects with `--json`, so fields may only be added.
 *
 * @module
 */
import type { Replica } from '../replica.ts'

export interface RunningStatement {
  /** The member's name, a colon, and some random digits. All statements of a transaction or a batch have the same ID. */
  readonly id: string
  /** `query`, `write`, `transaction`, or `idle transaction` for one that waits for its client. */
  readonly kind: string
  /** The age of the query, or of the whole write or transaction. */
  readonly seconds: number
  /** Its beginning, without literals and comments. An idle transaction has its last statement, if that has succeeded. */
  readonly sql: string
}

export interface StatementActivity {
  /** Null while the lock is free. */
  readonly writeLock: { readonly member: string; readonly seconds: number } | null
  /** Those of all members that have responded, the oldest first. */
  readonly statements: readonly RunningStatement[]
  /** The names of the other members. */
  readonly silentMembers: readonly string[]
}

/** It needs no quorum. */
export interface StatementMonitor {
  activity(): Promise<StatementActivity>
  /**
   * Returns the statement that it has stopped, or null if none with this ID is running. Throws `Rejected`, or `Unknown`
   * if the statement's member does not respond.
   */
  stop(id: string): Promise<RunningStatement | null>
}

/** The code that has started a replica of `synod/libsql` adds its monitor here. */
export const statementMonitors: WeakMap<Replica, StatementMonitor> = new WeakMap()
