import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { present } from '../../core/index.ts'
import type { StorageFailure } from '../../machine/index.ts'
import { ChangeChecksum, type RowSums } from './checksums/change-checksum.ts'
import type { ConnectionMark, DraftHost } from './draft.ts'
import { statementErrorOf, type Disk } from './error-causes.ts'
import { replaceDateFunctions, replaceRandomFunctions, type Inputs } from './statements/functions.ts'
import { failureOf, isCorruption, isStackOverflow } from '../node-sqlite.ts'
import type { Boundary } from './recording.ts'
import { RedoLog, type RedoMark } from './redo-log.ts'
import { RepeatableStep } from './repeatable-step.ts'
import { reloadSettings } from './settings.ts'
import type { Role } from './statements/sql-rules.ts'

/** The number of statements that a cache keeps. */
const cachedMax = 500

/**
 * Runs the user's SQL on one SQLite connection, in such a way that all members end up with the same data. This class
 * manages the transaction. Its subclasses, `Connection` and `ReplayConnection`, decide which SQL may run.
 *
 * - A _change_ is one command, migration or interactive transaction. Each change is a savepoint within one long
 *   transaction, which is committed only when the member saves its state. Reads use the same connection, so they see
 *   every applied change.
 * - Each statement runs in a _role_: `read`, `apply` (it may write rows) or `migration` (it may change the schema).
 *   While SQLite prepares a statement, it calls the subclass's _authorizer_ for each table, column and function. The
 *   authorizer refuses what the role may not do.
 * - After some errors, SQLite rolls back the whole transaction, including the earlier changes in it. The _redo log_
 *   keeps every step of the transaction as a function, so that those changes can be brought back.
 * - SQL's date and random functions take their values from the running statement's `Inputs`.
 *
 * A typical transaction looks like this:
 *
 *     call                  SQL                           redo log
 *     begin, write, keep    BEGIN, SAVEPOINT … RELEASE    gains these three steps
 *     begin, write, undo    SAVEPOINT … ROLLBACK TO       gains two steps, and loses them again
 *     query                 SELECT …                      is repeated if an error has lost the transaction
 *     commit                COMMIT                        is cleared
 */
export abstract class BaseConnection implements DraftHost {
  readonly db: DatabaseSync
  /**
   * The checksum of the ordinary tables. Its `mark` saves its sums, and `rewind` goes back to them. It follows the
   * changes with triggers, which `watch` creates and `unwatch` drops.
   */
  readonly checksum: ChangeChecksum
  /** Whether a change has begun, and is neither kept nor undone. */
  isChanging = false
  protected readonly redo: RedoLog = new RedoLog()
  /** The role of the running statement. Undefined while Synod runs its own statements, which may do anything. */
  protected role: Role | undefined
  /** The time and the random numbers for the running statement. */
  protected inputs: Inputs = { now: 0, random: () => 0 }
  /** Why the authorizer has refused the running statement. SQLite's own message does not say. */
  protected refusal: string | undefined
  /** Set once the storage has failed. Earlier commands may be lost then, so nothing runs any more. */
  private failure: StorageFailure | undefined
  /** Whether the open transaction is lost, because SQLite has rolled it back or refuses to commit it. */
  protected isTransactionLost = false
  /** The checksums and the redo log at the beginning of the current change. */
  private sumsBefore: RowSums = { sum: 0, wholeSum: 0, correction: 0 }
  private redoBefore: RedoMark = this.redo.mark()
  /** The checksums at the beginning of each open nested transaction. */
  private readonly nestedSums: RowSums[] = []
  /**
   * Whether the current change may have written settings that SQLite caches in memory, such as the planner's
   * statistics. SQLite does not reliably notice that, so they have to be reloaded.
   */
  protected hasChangedSettings = false
  /** How often the settings were reloaded. */
  private reloadCount = 0
  /** The current setting of `setDateHoisting`. */
  private hoistsDates: boolean | undefined
  private readonly disk: Disk
  /** Synod's own prepared statements, by their SQL. */
  private readonly internal = new Map<string, StatementSync>()

  constructor(db: DatabaseSync, disk: Disk) {
    this.db = db
    this.disk = disk
    this.checksum = new ChangeChecksum(db, (work) => this.runUnrestricted(work))

    replaceRandomFunctions(db, () => this.inputs)
    this.setDateHoisting(true)

    // `openSavepoint` writes to this table, to put SQLite's counters into a known state.
    db.exec('CREATE TEMP TABLE synod_reset (unused)')
  }

  /** Returns what this connection has added to the running sum, or null if that is unknown. See `RunningSum`. */
  abstract runningSumPart(): number | null

  /** Called after SQLite's copy of the schema was reloaded. */
  protected abstract readSchema(): void

  /** Called after SQLite has rolled back the whole transaction, before the redo log brings it back. */
  protected abstract afterLostTransaction(): void

  /**
   * Allows or forbids _hoisting_, in which SQLite evaluates a date function with constant arguments only once, instead
   * of once per row. Changing the setting is costly, because SQLite then prepares all statements again.
   */
  protected setDateHoisting(isAllowed: boolean): void {
    if (isAllowed !== this.hoistsDates)
      this.orFailStorage(() => replaceDateFunctions(this.db, () => this.inputs, isAllowed))
    this.hoistsDates = isAllowed
  }

  // Synod's own SQL

  /**
   * Wraps Synod's own work. If that throws, the storage has _failed_, and refuses all further work. The user's SQL is
   * wrapped in `runAs` instead, where an error normally fails only one statement.
   */
  protected orFailStorage<Result>(work: () => Result): Result {
    this.check()
    try {
      return work()
    } catch (error) {
      // The database is intact after an overflow. Stopping would let one recursive command stop every member.
      if (isStackOverflow(error)) throw error
      throw this.failStorage(error)
    }
  }

  /** Marks the storage as failed, and returns the error to throw. */
  failStorage(error: unknown): StorageFailure {
    this.failure = failureOf(error)
    return this.failure
  }

  /** Runs Synod's own SQL. */
  protected runInternal<Result>(sql: string, use: (statement: StatementSync) => Result): Result {
    return this.orFailStorage(() => {
      const statement = this.internal.get(sql) ?? addToCache(this.internal, sql, this.db.prepare(sql))
      return use(statement)
    })
  }

  /** Runs Synod's own SQL in the middle of a user's statement, whose role would not allow it. */
  private runUnrestricted(work: () => void): void {
    const { role } = this
    this.role = undefined
    try {
      work()
    } finally {
      this.role = role
    }
  }

  protected exec(sql: string): void {
    // This uses `get`, because `run` would throw if the last inserted rowid is beyond 2^53.
    this.runInternal(sql, (statement) => statement.get())
  }

  /** Runs a statement that undoes changes. A subclass may have to forget what it has learned from them. */
  protected rollBack(sql: string): void {
    this.exec(sql)
  }

  // Changes and transactions

  // The next two are arrow functions, so that the redo log can keep them as steps.
  private readonly openSavepoint = (): void => {
    if (!this.db.isTransaction) this.exec('BEGIN')
    this.exec('SAVEPOINT change')
    this.isChanging = true
    // This write gives `last_insert_rowid()` and `changes()` fixed values. Without it, they would depend on whether the
    // member has just restarted, so a command that reads them could have different results on different members.
    this.exec('REPLACE INTO temp.synod_reset (rowid) VALUES (0)')
  }

  private readonly releaseSavepoint = (): void => {
    this.exec('RELEASE change')
    this.isChanging = false

    if (this.hasChangedSettings) this.reload()
    this.hasChangedSettings = false
  }

  /**
   * Reloads the schema and the settings. Statements are prepared again afterward, so the authorizer notices the next
   * one that writes a setting.
   */
  protected reload(): void {
    this.orFailStorage(() => reloadSettings(this.db))
    this.reloadCount++
    this.readSchema()
  }

  /** Starts a change, which `keep` or `undo` ends. */
  begin(): void {
    this.openSavepoint()
    this.redoBefore = this.redo.mark()
    this.redo.add(this.openSavepoint)
    this.sumsBefore = this.checksum.mark()
  }

  /** Ends the current change, and keeps its effects. */
  keep(): void {
    this.releaseSavepoint()
    this.redo.add(this.releaseSavepoint)
  }

  /** Ends the current change, and rolls it back. */
  undo(): void {
    this.nestedSums.length = 0
    this.rollBack('ROLLBACK TO change')
    this.releaseSavepoint()
    this.redo.rewind(this.redoBefore)
    this.checksum.rewind(this.sumsBefore)
  }

  // What a `ConnectionDraft` needs

  mark(): ConnectionMark {
    return { redo: this.redo.mark(), sums: this.checksum.mark(), reloadCount: this.reloadCount }
  }

  openDraftSavepoint(name: string): void {
    const open = (): void => {
      // If the transaction is lost, the redo log calls this again with no transaction open. BEGIN is then needed even
      // before the savepoint, because releasing a savepoint outside a transaction would commit.
      if (!this.db.isTransaction) this.exec('BEGIN')
      this.exec(`SAVEPOINT ${name}`)
    }
    open()
    this.redo.add(open)
  }

  returnTo({ redo, sums, reloadCount }: ConnectionMark, statements: readonly string[]): void {
    for (const sql of statements) this.rollBack(sql)
    if (this.hasChangedSettings || this.reloadCount !== reloadCount) this.reload()

    this.isChanging = false
    this.hasChangedSettings = false
    this.nestedSums.length = 0
    this.redo.rewind(redo)
    this.checksum.rewind(sums)
  }

  stepsBetween(start: ConnectionMark, end: ConnectionMark): readonly (() => void)[] {
    return this.redo.stepsBetween(start.redo, end.redo)
  }

  repeatSteps(steps: readonly (() => void)[], end: ConnectionMark): void {
    for (const step of steps) step()

    this.redo.restore(steps, end.redo)
    this.checksum.rewind(end.sums)
  }

  // Nested transactions and commits

  /** Begins or ends a part of a command that can be undone by itself. */
  nested(boundary: Boundary): void {
    if (boundary === 'begin') {
      this.nestedSums.push(this.checksum.mark())
      this.execWithRedo('SAVEPOINT nested')
      return
    }

    const sums = present(this.nestedSums.pop(), 'a nested transaction has begun')
    if (boundary === 'undo') {
      this.rollBack('ROLLBACK TO nested')
      this.redo.add(() => this.rollBack('ROLLBACK TO nested'))
      this.checksum.rewind(sums)
    }
    this.execWithRedo('RELEASE nested')

    // The undone part may have written settings, which SQLite would keep in memory.
    if (boundary === 'undo' && this.hasChangedSettings) {
      this.reload()
      this.redo.add(() => this.reload())
    }
  }

  execWithRedo(sql: string): void {
    this.exec(sql)
    this.redo.add(() => this.exec(sql))
  }

  /** Calls `finish`, which may add changes of its own, and must commit the transaction. */
  commit(finish: (db: DatabaseSync) => void): void {
    this.check()
    if (!this.db.isTransaction) this.exec('BEGIN')

    try {
      finish(this.db)
      this.redo.clear()
    } catch (error) {
      throw this.failStorage(error)
    }
  }

  /** Throws if the storage has failed. */
  check(): void {
    if (this.failure !== undefined) throw this.failure
  }

  // The user's SQL

  /** Runs `work`, which writes nothing. If it fails and the transaction is lost with it, that is brought back. */
  protected runWithoutRedo<Result>(work: () => Result): Result {
    try {
      return work()
    } catch (error) {
      if (this.isTransactionLost) this.restoreTransaction(error)
      throw error
    }
  }

  /**
   * Runs `work`, and adds it to the redo log. It is added even if it throws, because a failed statement may keep some
   * of its changes, as with OR FAIL.
   */
  protected runWithRedo<Result>(inputs: Inputs, parameterBytes: number, work: (inputs: Inputs) => Result): Result {
    // The step notes the random numbers that `work` draws, so that `step.repeat` can give it the same ones.
    const step = new RepeatableStep(inputs, work)
    try {
      const result = step.run(inputs.random)
      this.redo.add(step.repeat, parameterBytes + step.bytes)
      return result
    } catch (error) {
      // `runAs`, inside `work`, has set this flag. If the transaction is lost, nothing of this step is left to repeat.
      if (this.isTransactionLost) this.restoreTransaction(error)
      else this.redo.add(step.repeat, parameterBytes + step.bytes)
      throw error
    }
  }

  /** Brings back the steps of a transaction that SQLite has rolled back. */
  private restoreTransaction(cause: unknown): void {
    // The checksums already include the lost steps. Repeating the steps adds their rows a second time, so the current
    // sums are saved here and put back at the end.
    const sums = this.checksum.mark()
    this.isTransactionLost = false
    // If the transaction was too large to be kept in memory, the redo log lacks some steps.
    if (!this.redo.isComplete) throw this.failStorage(cause)

    try {
      if (this.db.isTransaction) this.exec('ROLLBACK')
      this.reload()
      this.afterLostTransaction()
      this.redo.repeat()
    } catch (error) {
      throw this.failStorage(error)
    }

    this.checksum.rewind(sums)
  }

  /**
   * Calls `work` with the authorizer set to this role, and with this time and these random numbers for SQL's functions.
   * If `work` throws, there are three cases:
   *
   * - Only the statement has failed, as when it violates a constraint.
   * - The open transaction is lost with it. This sets `isTransactionLost`, and the caller restores the transaction.
   * - The storage has failed, as when the disk cannot be written. `this.statementError` then throws.
   */
  protected runAs<Result>(role: Role | undefined, inputs: Inputs, work: () => Result): Result {
    this.check()
    const sums = this.checksum.mark()
    const wasInTransaction = this.db.isTransaction

    this.role = role
    this.inputs = inputs
    this.refusal = undefined

    let result: Result
    try {
      result = work()
    } catch (error) {
      this.role = undefined
      const statementError = this.statementError(error, role)

      // After a report of corruption, the transaction may still be open, but SQLite refuses to commit it.
      this.isTransactionLost = wasInTransaction && (!this.db.isTransaction || isCorruption(error))
      this.rewindFailedStatement(sums)

      // If the authorizer has caused the error, its reason is more helpful than SQLite's message.
      refuse(this.refusal)
      throw statementError
    } finally {
      this.role = undefined
    }

    this.orFailStorage(() => this.checksum.queue.endStatement())
    return result
  }

  /** Takes a failed statement out of the checksums, which were `before` when it began. */
  private rewindFailedStatement(before: RowSums): void {
    const { checksum } = this
    if (this.isTransactionLost) {
      checksum.queue.forgetStatement()
      checksum.rewind(before)
      return
    }

    // `rewindStatement` allows for the rows that OR FAIL has kept, so all of them must have been hashed.
    this.orFailStorage(() => {
      checksum.queue.endStatement()
      checksum.rewindStatement(before)
    })
  }

  /** Returns the error to throw if only the statement has failed. If the storage itself has failed, this throws. */
  private statementError(error: unknown, role: Role | undefined): unknown {
    try {
      const statementError = statementErrorOf(error, role, this.db, this.disk)
      if (statementError !== undefined) return statementError
    } catch (failure) {
      if (isStackOverflow(failure)) throw failure
      throw this.failStorage(failure)
    }
    throw this.failStorage(error)
  }
}

/** Adds a statement to a cache, in place of the oldest one if the cache is full. */
export function addToCache<Statement>(cache: Map<string, Statement>, sql: string, statement: Statement): Statement {
  const [oldest] = cache.keys()
  if (cache.size >= cachedMax && oldest !== undefined) cache.delete(oldest)
  cache.set(sql, statement)
  return statement
}

/** Throws an error with this reason, if there is one. */
export function refuse(reason: string | undefined): void {
  if (reason !== undefined) throw new Error(reason)
}
