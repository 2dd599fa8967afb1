/**
 * What a database whose schema changes at run time offers to `synod/libsql`.
 *
 * @module
 */
import type { Rejected } from '../../core/errors.ts'
import type { Eventual } from '../../platform/eventual.ts'
import type { WriteKind } from '../transactions/transaction-source.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import { SqlSession, type SessionNotes } from './session.ts'

/** A statement's parameters, by position, or by name without the prefix. Nobody may modify them afterward. */
export type SqlArguments = readonly SqlValue[] | Readonly<Record<string, SqlValue>>

export interface SqlStatement {
  readonly sql: string
  readonly values: SqlArguments
}

/** The outcome of a statement that has succeeded. Integers are of the type `bigint`. */
export interface SqlResult {
  readonly type: 'result'
  readonly columns: readonly string[]
  /** The declared type of each column, or an empty string. */
  readonly columnTypes: readonly string[]
  readonly rows: readonly (readonly SqlValue[])[]
  /** It is 0 for a statement that has columns. */
  readonly changes: number
  /** Undefined for a statement that has columns. With pages, an INSERT with RETURNING has it. */
  readonly lastInsertRowid: bigint | undefined
}

/** The outcome of a statement that SQLite or Synod has refused. */
export interface SqlFailure {
  readonly type: 'failure'
  readonly message: string
  /** SQLite's extended result code. */
  readonly code: number
  /** Whether the whole transaction must now be rolled back, as after `INSERT OR ROLLBACK`. */
  readonly endsTransaction: boolean
}

export type SqlOutcome = SqlResult | SqlFailure

/** Says on whose behalf statements run, and how. All statements of a transaction, in all its attempts, share one. */
export interface SqlContext extends SessionNotes {
  readonly session: SqlSession
  /** The value of `PRAGMA foreign_keys`. */
  readonly hasForeignKeys: boolean
  /** Whether the program has run the statement outside any transaction. */
  readonly isAutocommit: boolean
  /** Only for a query. It gets the context of the client's next transaction, once the client has asked for that. */
  readonly next?: { transaction?: SessionNotes }
  /** Only for a query outside a transaction: when its time is up, which a new start on another view does not change. */
  deadline?: number
}

/** Returns the context of a transaction that has a session of its own, which ends with it. */
export function ownContext(hasForeignKeys = true): SqlContext {
  const session = new SqlSession()
  session.isClosed = true
  return { session, hasForeignKeys, isAutocommit: false }
}

/** The state as reads see it. */
export interface SqlState {
  /**
   * Runs one query, or one pragma that only reports something. May throw `NeedsTransaction` and `NeedsThread`. Without a
   * context, it runs to its end, however long that takes.
   */
  query(sql: string, values: SqlArguments, context?: SqlContext): SqlOutcome
  /** Prepares a query or a write without running it, and returns its columns. It throws like `query`. */
  describe?(sql: string, context: SqlContext): SqlOutcome | undefined
  /** Returns a view of this state, for a read transaction or for queries that need a thread. */
  openView(context: SqlContext, isTransaction: boolean): SqlView
  /** Says where a transaction with these statements should run. */
  assess?(statements: readonly SqlStatement[], context: SqlContext): WriteKind
  /** Returns undefined if the member has no database yet. */
  inProgress?(): StatementsInProgress | undefined
}

/** What an operator can see of a member's statements. Their SQL still has its literals. */
export interface StatementsInProgress {
  readonly queries: readonly QueryOnThread[]
  /** The latest statement of the open change, unless it has failed, and the context that it has come with. */
  readonly write: { readonly sql: string | undefined; readonly context: SqlContext | undefined }
}

export interface QueryOnThread {
  /** The same object for all queries on one view. */
  readonly owner: object
  readonly sql: string
  /** For how many milliseconds it has run. */
  readonly ms: number
  /** Ends its view. This query and all later ones on it throw `reason`, and not `ViewEnded`. */
  readonly stop: (reason: Rejected) => void
}

/** One state, which stays as it is while others write. It takes one call at a time, and must be closed. */
export interface SqlView {
  /** Like `SqlState.query`, but a slow query runs on another thread. May also throw `ViewEnded`, or `Rejected` at a limit. */
  readonly query: (sql: string, values: SqlArguments) => Eventual<SqlOutcome>
  /** Like `SqlState.describe`, but a statement that may be slow to prepare goes to another thread. */
  describe(sql: string): Eventual<SqlOutcome>
  isOpen(): boolean
  /** Whether the state is still the same. Inside a transaction, it is compared with the state on which that has begun. */
  isCurrent(): boolean
  close(): void
}

/** Thrown by a view that the storage has had to give up. The message says why. */
export class ViewEnded extends Error {}

/** Thrown for a query that can run only as a transaction, because it writes, or needs its client's busy connection. */
export class NeedsTransaction extends Error {}

/** Thrown for a statement that is too slow for the member's own thread. Nothing of it remains. */
export class NeedsThread extends Error {}

/** Short statements take some microseconds each, so a batch of more than this many needs a thread. */
export const shortStatementsMax = 10_000

/** One INSERT, UPDATE or DELETE if its context `isAutocommit`, and otherwise a batch of such statements and queries. */
export interface GroupedWrite {
  readonly context: SqlContext
  /** Runs the statements, and returns their outcomes up to the first failure. It may be called again. */
  run(change: SqlChange): Eventual<SqlOutcome[]>
}

/** A group is one transaction of each of its sessions. The context of that session's first write stands for it. */
export function firstContextsOf(writes: readonly Pick<GroupedWrite, 'context'>[]): SqlContext[] {
  const contexts = new Map<SqlSession, SqlContext>()
  for (const { context } of writes) if (!contexts.has(context.session)) contexts.set(context.session, context)
  return [...contexts.values()]
}

/** One transaction. Its methods return promises only if it runs on another thread. */
export interface SqlChange {
  /**
   * Runs any one statement except `BEGIN`, `COMMIT` and a `ROLLBACK` without `TO`. Throws if the transaction has become
   * too large. Without a context, the transaction has a session of its own.
   */
  execute(sql: string, values: SqlArguments, context?: SqlContext): Eventual<SqlOutcome>
  /**
   * Runs each write as if it were a transaction of its own, and returns the outcomes of each. A batch that fails is
   * undone. If its commit fails, that failure follows the outcomes of its statements.
   *
   * The writes are all that the change runs, and agree on `hasForeignKeys`. They may have different sessions only if
   * each of those `isPlain`.
   */
  executeGroup?(writes: readonly GroupedWrite[]): Eventual<SqlOutcome[][]>
  /**
   * Runs a script's statements until one fails, and returns that failure. The earlier ones remain. They are all that the
   * change runs.
   */
  executeScript?(statements: readonly SqlStatement[], context: SqlContext): Eventual<SqlFailure | undefined>
  /** Like `SqlState.describe`, on the schema that the transaction sees. */
  describe?(sql: string, context: SqlContext): Eventual<SqlOutcome>
  /** Does the slow part of `finish`, which must wait for that. */
  flush?(): Eventual<unknown>
  /** Ends the open savepoints, and checks the deferred constraints. Throws a `SqlError` if one is violated. */
  finish(): void
}

/** A `SqlFailure` that is thrown, so that its transaction is rolled back. */
export class SqlError extends Error {
  readonly failure: SqlFailure

  constructor(failure: SqlFailure) {
    super(failure.message)
    this.failure = failure
  }
}
