import { SqlError, type SqlOutcome, type SqlResult } from '../sql/contract.ts'
import { initialSessionState, type SqlSession } from '../sql/session.ts'
import { isReadOnly } from '../../sqlite/statements/statement-kind.ts'
import { tryStatementOf } from '../pages/sql/statement.ts'
import { Connection } from '../client/connection.ts'
import { beginsTransaction } from '../client/control.ts'
import { errorAfterCommit, LibsqlError } from '../client/errors.ts'
import { emptyResult } from '../client/outcomes.ts'
import { partAt } from '../client/script.ts'
import { isWrite, statementWithoutValues, type Statement } from '../client/statement.ts'
import type { SqlSource } from '../sql/source.ts'
import { firstBaton, fitsIntoBaton, type StreamState } from './baton.ts'
import { lostCommit, lostTransaction } from './errors.ts'
import type { Quota } from './quota.ts'
import type { SqlReference } from './requests.ts'
import { StoredSql } from './stored-sql.ts'
import { TransactionSize } from './transaction-size.ts'
import { UncommittedWrites } from './uncommitted-writes.ts'

/** A transaction that does not exist in the database, but whose statements must not run outside it either. */
interface DeadTransaction {
  readonly statementError: unknown
  readonly commitError: unknown
  /**
   * Whether a statement of this message has failed to begin it, or has ended it with an error. The client learns that
   * from the response, so it lasts only until then.
   */
  readonly endsWithMessage: boolean
}

/**
 * A _stream_ is the protocol's word for a connection to the database. Its methods throw for a statement that fails,
 * and each must have settled before the next is called.
 */
export class Stream {
  readonly session: SqlSession
  readonly quota: Quota
  readonly storedSql: StoredSql
  readonly uncommitted: UncommittedWrites = new UncommittedWrites()
  /** Whether the message that has opened it on this member had the migration token. */
  readonly isForMigration: boolean
  isClosed = false
  /** While this is set, nothing runs, and each statement fails with it. */
  refusal: LibsqlError | undefined
  private readonly connection: Connection
  private readonly transactionSize: TransactionSize
  private deadTransaction: DeadTransaction | undefined
  private hasFailed: boolean
  private hasBegunWithSavepoint = false

  /** If `state` has a transaction, that is lost. */
  constructor(source: SqlSource, session: SqlSession, quota: Quota, state: StreamState, isForMigration: boolean) {
    // A read-only session has changed nothing, whatever its baton says. So the member need not rewrite its queries.
    const { settings } = state.session
    session.state = session.isReadOnly ? { ...initialSessionState, settings } : state.session

    const beginsWithoutForeignKeys = isForMigration && state === firstBaton
    const hasForeignKeys = state.hasForeignKeys && !beginsWithoutForeignKeys

    this.isForMigration = isForMigration
    this.session = session
    this.quota = quota
    this.storedSql = new StoredSql(quota)
    this.transactionSize = new TransactionSize(quota)
    this.connection = new Connection(source, 'bigint', session, hasForeignKeys)
    this.hasFailed = state.hasFailed

    if (state.isInTransaction)
      this.deadTransaction = { statementError: lostTransaction(), commitError: lostCommit(), endsWithMessage: false }
  }

  get isInTransaction(): boolean {
    return this.connection.transactionState !== 'none' || this.deadTransaction?.endsWithMessage === false
  }

  /** Whether it has a transaction that may yet commit. */
  get hasOpenTransaction(): boolean {
    return this.connection.transactionState === 'open'
  }

  get holdsWriteLock(): boolean {
    return this.connection.holdsWriteLock
  }

  /** Whether a baton cannot carry its whole state. */
  get needsMemory(): boolean {
    const { connection, storedSql, session } = this
    const hasObjects = session.temporaryObjects.length + session.lostObjects.length > 0
    return connection.transactionState !== 'none' || !storedSql.isEmpty || hasObjects || !fitsIntoBaton(session.state)
  }

  get state(): StreamState {
    const { isInTransaction, hasFailed } = this
    const mayEndUnseen = isInTransaction && (this.hasBegunWithSavepoint || this.storedSql.mayEndTransaction)
    const { hasForeignKeys } = this.connection
    return { session: this.session.state, hasForeignKeys, isInTransaction, mayEndUnseen, hasFailed }
  }

  /** Called when all requests of one message have run. */
  endMessage(): void {
    this.refusal = undefined
    this.uncommitted.forget()
    if (this.deadTransaction?.endsWithMessage === true) this.deadTransaction = undefined
  }

  textOf(reference: SqlReference): string {
    const sql = typeof reference === 'string' ? reference : this.storedSql.get(reference)
    if (sql !== undefined) return sql

    this.checkRunnable()
    throw new LibsqlError(`this connection has no SQL stored under the number ${reference}`, 'SQL_NOT_FOUND')
  }

  private checkRunnable(): void {
    if (this.refusal !== undefined) throw this.refusal
    if (this.deadTransaction !== undefined) throw this.deadTransaction.statementError
  }

  private checkAllowed(statement: Statement): void {
    if (this.session.isReadOnly && isWrite(statement))
      throw new LibsqlError('this token may only read', 'SQLITE_READONLY')
  }

  async execute(statement: Statement): Promise<SqlResult> {
    const { control } = statement
    const wasInTransaction = this.isInTransaction
    const isOutside = this.connection.transactionState === 'none'

    // A client rolls back after an error, also one that has ended its transaction. A second error would hide the first.
    const hasNothingToUndo = this.deadTransaction !== undefined || (isOutside && this.hasFailed)
    if (control?.type === 'rollback' && hasNothingToUndo) {
      this.deadTransaction = undefined
      this.hasFailed = false
      return emptyResult
    }

    const begins =
      isOutside && this.deadTransaction === undefined && control !== undefined && beginsTransaction(control)
    if (begins) this.hasBegunWithSavepoint = control.type === 'savepoint'

    try {
      const result = resultOf(await this.call(() => this.submit(statement)))
      if (!this.isInTransaction) this.uncommitted.forget()
      else if (isWrite(statement)) this.uncommitted.noteWrite()
      return result
    } catch (error) {
      this.hasFailed = true

      // A SAVEPOINT may fail after its transaction has begun. That is then aborted, and lasts until the ROLLBACK.
      const expectsTransaction = begins || wasInTransaction
      if (expectsTransaction && !this.isInTransaction) this.failRestOfTransaction(error)
      throw error
    }
  }

  /** The client has sent the message's later statements in the belief that they would run in a transaction. */
  private failRestOfTransaction(error: unknown): void {
    this.deadTransaction = { statementError: error, commitError: error, endsWithMessage: true }
  }

  private submit(statement: Statement): Promise<SqlOutcome> {
    const { deadTransaction } = this
    if (statement.control?.type === 'commit' && deadTransaction !== undefined) {
      this.deadTransaction = undefined
      throw deadTransaction.commitError
    }

    this.checkRunnable()
    this.checkAllowed(statement)
    if (this.hasOpenTransaction && statement.control === undefined)
      this.transactionSize.add(statement, this.holdsWriteLock)
    return this.connection.execute(statement)
  }

  /** Runs statements as one transaction, and returns their outcomes up to the first failure. */
  async executeTogether(statements: readonly Statement[]): Promise<SqlOutcome[]> {
    const outcomes = await this.call(() => this.connection.outcomesOfBatch(statements))
    this.hasFailed = outcomes.at(-1)?.type === 'failure'
    return outcomes
  }

  canExecuteTogether(statements: readonly Statement[]): boolean {
    const isUsable = this.refusal === undefined && this.deadTransaction === undefined && !this.isInTransaction
    return isUsable && (!this.session.isReadOnly || statements.every(({ sql }) => isReadOnly(sql)))
  }

  /** Unlike on a local file, a transaction that the script does not end stays open. Some clients send BEGIN that way. */
  async runScript(script: readonly Statement[]): Promise<void> {
    for (const statement of script) this.checkAllowed(statement)

    let completed = 0
    let mayHaveCommitted = false
    try {
      for (let next = script[0]; next !== undefined; next = script[completed]) {
        const end = this.canExecuteTogether([]) ? startOfUnfinished(script, completed) : completed
        const part = script.slice(completed, end)
        const wasInTransaction = this.isInTransaction

        if (part.length > 0) await this.runComplete(part)
        else await this.execute(next)

        const hasCommitted = wasInTransaction && !this.isInTransaction && next.control?.type !== 'rollback'
        mayHaveCommitted ||= part.length > 0 || hasCommitted
        completed += Math.max(part.length, 1)
      }
    } catch (error) {
      const missesBegin = this.canExecuteTogether([]) && startOfUnfinished(script, completed) < script.length
      if (missesBegin) this.failRestOfTransaction(error)

      throw mayHaveCommitted ? errorAfterCommit(error, completed) : error
    }
  }

  /** Runs a part of a script that ends all the transactions that it begins. One that fails is rolled back. */
  private async runComplete(part: readonly Statement[]): Promise<void> {
    try {
      await this.call(() => this.connection.runScript(part))
    } catch (error) {
      const hasTransaction = part.some(({ control }) => control !== undefined && beginsTransaction(control))
      if (hasTransaction) this.failRestOfTransaction(error)
      throw error
    }
  }

  /** Returns a result that has only the statement's columns. */
  async describe(sql: string): Promise<SqlResult> {
    const statement = statementWithoutValues(sql)
    const isPragma = tryStatementOf(sql)?.kind === 'pragma'

    // A client describes even its ROLLBACK, which must work whatever has become of the transaction.
    const reportsSetting = statement.control?.type === 'get-foreign-keys'
    if (statement.control !== undefined && !reportsSetting) return emptyResult
    this.checkRunnable()

    // Preparing a pragma already runs it, so only those that change nothing are asked for their columns.
    if (isPragma) return isReadOnly(sql) ? this.execute(statement) : emptyResult
    return resultOf(await this.call(() => this.connection.describe(sql)))
  }

  private async call<Result>(start: () => Promise<Result>): Promise<Result> {
    try {
      const result = await start()
      this.hasFailed = false
      return result
    } catch (error) {
      this.hasFailed = true
      throw error
    } finally {
      if (!this.hasOpenTransaction) this.transactionSize.clear()
      else if (this.holdsWriteLock) this.transactionSize.stopSharing()
    }
  }

  /** Rolls back the transaction, and gives up the statements that wait. A write that is under way may still be applied. */
  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.storedSql.clear()
    this.transactionSize.clear()
    this.connection.abandon()
  }
}

function resultOf(outcome: SqlOutcome): SqlResult {
  if (outcome.type === 'failure') throw new SqlError(outcome)
  return outcome
}

/** Returns where the transaction begins that the script leaves open, or else the script's length. */
function startOfUnfinished(script: readonly Statement[], from: number): number {
  let start = from
  while (start < script.length) {
    const { type, end } = partAt(script, start, Infinity)
    if (type === 'unfinished') break
    start = end
  }
  return start
}
