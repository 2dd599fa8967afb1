import { present } from '../../core/assert.ts'
import type { OpenTransaction } from '../../replicate/transactions/transaction-source.ts'
import {
  NeedsTransaction,
  type SqlChange,
  type SqlContext,
  SqlError,
  type SqlFailure,
  type SqlOutcome,
} from '../../sqlite/interactive/contract.ts'
import { SqlSession } from '../../sqlite/interactive/session.ts'
import { isReadOnly } from '../../sqlite/interactive/statement-kind.ts'
import type { SqlSource } from '../source.ts'
import { CallOrder } from './call-order.ts'
import type { IntMode, ResultSet } from './client-interface.ts'
import { beginsTransaction, type Control, TransactionExtent } from './control.ts'
import { clientClosedError, interruptedScriptError, isRejection, statementErrorOf } from './errors.ts'
import {
  batchResultOf,
  emptyResult,
  failureOf,
  firstFailureOf,
  foreignKeysResult,
  nestedBegin,
  outcomeOf,
  throwFailure,
  unlessFatal,
} from './outcomes.ts'
import { partAt, type ScriptPart } from './script.ts'
import type { Statement } from './statement.ts'
import { LibsqlTransaction } from './transaction.ts'

/** A transaction that a `BEGIN` or `SAVEPOINT` has begun. All of the client's statements belong to it until it ends. */
interface SqlTransaction {
  readonly transaction: LibsqlTransaction
  readonly extent: TransactionExtent
}

/** The message of the error whose stack says where a transaction began. */
export const originMessage = 'the transaction began here'

/** Thrown to undo a transaction that a script rolls back. */
const scriptRollback = new Error('the script has rolled back its transaction')

/**
 * Turns a client's calls into reads, writes and transactions of the database, in their order. Its
 * errors are those of the layers below.
 */
export class Connection {
  readonly #source: SqlSource
  readonly #intMode: IntMode
  readonly #order = new CallOrder()

  readonly #session = new SqlSession()
  /** Whether a call may have created a temporary object, even if it has not run yet. */
  #mayHaveTemporaryObjects = false
  /** The value of `PRAGMA foreign_keys`. */
  #hasForeignKeys = true
  /** Statements with the same key run on the same session, with the same value of that pragma. */
  #groupKey = {}
  #sqlTransaction: SqlTransaction | undefined
  /** Whether a COMMIT has just failed. Programs then roll back, and a second error would hide the first. */
  #mayRollBack = false

  /** The number of calls of `begin` that wait for the write lock. */
  #waitingTransactions = 0
  /** The last result of `begin`. Because of the write lock, no earlier one can be open. */
  #latestTransaction: LibsqlTransaction | undefined
  #isClosed = false

  constructor(source: SqlSource, intMode: IntMode) {
    this.#source = source
    this.#intMode = intMode
  }

  execute(statement: Statement): Promise<SqlOutcome> {
    const { control } = statement
    if (control !== undefined && beginsTransaction(control)) {
      // This is created early, because a stack has only ten frames, and must reach the program's code.
      const origin = new Error(originMessage)
      return this.#enter(() =>
        this.#sqlTransaction === undefined
          ? this.#beginSqlTransaction(statement, control, origin)
          : this.#run(statement),
      )
    }

    if (!this.#order.isHeld) return this.#run(statement)
    if (this.#mayPass([statement])) return this.#read(statement)
    return this.#enter(() => this.#run(statement))
  }

  batch(statements: readonly Statement[]): Promise<ResultSet[]> {
    if (this.#mayPass(statements)) return this.#readBatch(statements)

    return this.#enter(async () => {
      this.#refuseNesting()
      return statements.every(isRead) ? this.#readBatch(statements) : this.#writeBatch(statements, this.#hasForeignKeys)
    })
  }

  migrate(statements: readonly Statement[]): Promise<ResultSet[]> {
    return this.#enter(async () => {
      this.#refuseNesting()

      // As on a local file, a migration leaves foreign keys on, whatever they were before.
      this.#hasForeignKeys = true
      return this.#writeBatch(statements, false)
    })
  }

  /** If the transaction reaches its time limit, the log shows the stack of `origin`. */
  begin(origin: Error): Promise<LibsqlTransaction> {
    return this.#enter(async () => {
      this.#refuseNesting()

      this.#waitingTransactions++
      try {
        this.#latestTransaction = await this.#openTransaction(origin)
        return this.#latestTransaction
      } finally {
        this.#waitingTransactions--
      }
    })
  }

  runScript(script: readonly Statement[]): Promise<void> {
    return this.#enter(() => this.#runScript(script))
  }

  /** Rolls back what is open. The calls that still wait for their turn then fail. */
  close(): void {
    this.#isClosed = true
    this.#latestTransaction?.close()
    this.#sqlTransaction?.transaction.close()
    this.release()
  }

  /** Lets the storage close its connection for this one whenever that is idle. */
  release(): void {
    this.#session.isClosed = true
  }

  /** Returns the context of a new transaction or read. */
  #context(isAutocommit = false, hasForeignKeys = this.#hasForeignKeys): SqlContext {
    return { session: this.#session, hasForeignKeys, isAutocommit }
  }

  #enter<Result>(call: () => Promise<Result>): Promise<Result> {
    return this.#order.enter(() => (this.#isClosed ? Promise.reject(clientClosedError()) : call()))
  }

  /**
   * Whether these statements may pass the calls that wait. Those may wait for one of this client's transactions, whose
   * code may in turn wait for a read outside it.
   */
  #mayPass(statements: readonly Statement[]): boolean {
    if (!this.#order.isHeld) return false

    const hasTransaction = this.#waitingTransactions > 0 || this.#latestTransaction?.closed === false
    return hasTransaction && statements.every(isRead)
  }

  #refuseNesting(): void {
    if (this.#sqlTransaction !== undefined) throw statementErrorOf(nestedBegin)
  }

  /** Submits one statement at once. */
  #run(statement: Statement): Promise<SqlOutcome> {
    if (this.#sqlTransaction !== undefined) return this.#runInTransaction(statement, this.#sqlTransaction)
    return this.#runAlone(statement)
  }

  /** Submits one statement outside any transaction. */
  #runAlone(statement: Statement): Promise<SqlOutcome> {
    const { control } = statement
    if (isRead(statement)) return this.#read(statement)

    // Outside a transaction, RELEASE and ROLLBACK TO are mistakes that SQLite reports.
    if (control !== undefined && control.type !== 'release' && control.type !== 'rollback-to')
      return Promise.resolve(this.#runControl(control))

    return this.#writeAlone(statement)
  }

  #writeAlone(statement: Statement): Promise<SqlOutcome> {
    const context = this.#context(true)

    // A failure is returned, so that the write commits what SQLite keeps of the statement, as with OR FAIL.
    const work = (change: SqlChange): SqlOutcome =>
      unlessFatal(change.execute(statement.sql, statement.values, context))
    if (this.#needsLock([statement])) return this.#source.write(work, { needsLock: true })
    if (!/^\s*(?:insert|update|delete|replace)\b/i.test(statement.sql)) return this.#source.write(work)

    const runAll = (change: SqlChange, statements: readonly unknown[]): SqlOutcome[] =>
      present(change.executeEach?.(statements as Statement[], context), 'only pages have groups')
    return this.#source.write(work, { groupable: { key: this.#groupKey, item: statement, runAll } })
  }

  #read(statement: Statement): Promise<SqlOutcome> {
    const context = this.#context()
    const reading = this.#source.read((state) => state.query(statement.sql, statement.values, context))
    return orAsTransaction(reading, () => this.#writeAlone(statement))
  }

  #write<Result>(statements: readonly Statement[], work: (change: SqlChange) => Result): Promise<Result> {
    return this.#source.write(work, { needsLock: this.#needsLock(statements) })
  }

  /** A write that uses a temporary object cannot be repeated, so its first attempt must not be in vain. */
  #needsLock(statements: readonly Statement[]): boolean {
    this.#mayHaveTemporaryObjects ||= statements.some(mayCreateTemporaryObject)
    return this.#mayHaveTemporaryObjects || this.#session.temporaryObjects.length > 0
  }

  #readBatch(statements: readonly Statement[]): Promise<ResultSet[]> {
    const context = this.#context()
    const reading = this.#source.read((state) =>
      statements.map(({ sql, values }, index) =>
        batchResultOf(state.query(sql, values, context), index, this.#intMode),
      ),
    )
    return orAsTransaction(reading, () => this.#writeBatch(statements, context.hasForeignKeys))
  }

  /** The results are converted inside the write, because an integer that is out of range must undo the batch too. */
  #writeBatch(statements: readonly Statement[], hasForeignKeys: boolean): Promise<ResultSet[]> {
    const context = this.#context(false, hasForeignKeys)
    const work = (change: SqlChange): ResultSet[] =>
      statements.map((statement, index) => {
        const outcome = outcomeOf(change, statement, context)
        return batchResultOf(outcome, index, this.#intMode)
      })
    return this.#write(statements, work)
  }

  async #openTransaction(origin: Error): Promise<LibsqlTransaction> {
    const context = this.#context()
    const open = await this.#source.begin(origin)

    if (this.#isClosed) {
      open.abandon()
      throw clientClosedError()
    }
    return new LibsqlTransaction(open, this.#intMode, context)
  }

  /** Runs COMMIT, ROLLBACK or `PRAGMA foreign_keys` while no transaction is open. */
  #runControl(control: Control): SqlOutcome {
    const mayRollBack = this.#mayRollBack
    this.#mayRollBack = false

    if (control.type === 'get-foreign-keys') return foreignKeysResult(this.#hasForeignKeys)
    if (control.type === 'set-foreign-keys') {
      this.#hasForeignKeys = control.isOn
      this.#groupKey = {}
      return emptyResult
    }

    if (control.type === 'rollback' && mayRollBack) return emptyResult
    return failureOf(`cannot ${control.type} - no transaction is active`)
  }

  async #beginSqlTransaction(statement: Statement, control: Control, origin: Error): Promise<SqlOutcome> {
    this.#mayRollBack = false

    const extent = new TransactionExtent(control)
    const release = this.#order.hold()

    try {
      const transaction = await this.#openTransaction(origin)
      this.#sqlTransaction = { transaction, extent }

      const outcome = control.type === 'savepoint' ? transaction.run(statement) : emptyResult
      release()
      return outcome
    } catch (error) {
      // The statements that wait behind the BEGIN were meant for its transaction, so they must fail with it.
      const failed = {
        transaction: new LibsqlTransaction(abortedTransaction(error), this.#intMode, this.#context()),
        extent,
      }
      this.#sqlTransaction = failed
      void this.#order.enter(async () => {
        if (this.#sqlTransaction === failed) this.#sqlTransaction = undefined
      })
      release()
      throw error
    }
  }

  async #runInTransaction(statement: Statement, { transaction, extent }: SqlTransaction): Promise<SqlOutcome> {
    const ending = extent.follow(statement.control)
    if (ending === undefined) return transaction.run(statement)

    this.#sqlTransaction = undefined
    try {
      return await transaction.end(ending)
    } catch (error) {
      this.#mayRollBack = ending === 'commit'
      throw error
    }
  }

  /** Each part runs only if the one before it has succeeded, so later calls wait until the last part is submitted. */
  async #runScript(script: readonly Statement[]): Promise<void> {
    const release = this.#order.hold()
    let completed = 0
    let hasCommitted = false

    try {
      // Inside a transaction that an earlier call has begun, the statements are like calls of `execute`.
      const current = this.#sqlTransaction
      for (const statement of script) {
        if (current === undefined || current.extent.ending !== undefined) break
        throwFailure(await this.#runInTransaction(statement, current))
        completed++
      }
      hasCommitted = current?.extent.ending === 'commit'

      let maxAutocommits = Infinity
      while (completed < script.length) {
        const part = partAt(script, completed, maxAutocommits)
        const running = this.#runPart(part)
        if (part.end === script.length) release()

        if ((await running) === 'split') {
          maxAutocommits = 1
          continue
        }
        hasCommitted ||= part.type === 'autocommit' || part.type === 'commit'
        completed = part.end
      }
    } catch (error) {
      throw hasCommitted && isRejection(error) ? interruptedScriptError(error, completed) : error
    } finally {
      release()
    }
  }

  /** Submits a part at once. Returns `split` if it had no effect, and its statements must be run one by one. */
  async #runPart({ type, statements }: ScriptPart): Promise<'done' | 'split'> {
    if (type === 'alone') {
      throwFailure(await this.#runAlone(present(statements[0], 'a part has a statement')))
      return 'done'
    }

    const context = this.#context()
    const work = (change: SqlChange): SqlFailure | undefined => {
      const failure = firstFailureOf(change, statements, context)
      if (type === 'autocommit') return unlessFatal(failure)

      if (failure !== undefined) throw new SqlError(failure)
      if (type === 'rollback') throw scriptRollback
      return undefined
    }

    try {
      throwFailure(await this.#write(statements, work))
    } catch (error) {
      // OR ROLLBACK or a deferred constraint has undone the whole write, but should undo only one statement.
      if (error instanceof SqlError && type === 'autocommit' && statements.length > 1) return 'split'
      if (error !== scriptRollback) throw error
    }
    return 'done'
  }
}

function isRead(statement: Statement): boolean {
  return statement.control === undefined && isReadOnly(statement.sql)
}

function mayCreateTemporaryObject({ sql }: Statement): boolean {
  return /\btemp(?:orary)?\b/i.test(sql) && /\bcreate\b/i.test(sql)
}

/** Settles like a read, unless the storage can run its statements only as a transaction. */
function orAsTransaction<Result>(reading: Promise<Result>, write: () => Promise<Result>): Promise<Result> {
  return reading.catch((error: unknown) => (error instanceof NeedsTransaction ? write() : Promise.reject(error)))
}

/** Stands for a transaction that could not begin. */
function abortedTransaction(reason: unknown): OpenTransaction<SqlChange> {
  const fail = (): Promise<never> => Promise.reject(reason)
  return { isOpen: false, perform: fail, commit: fail, rollback: async () => undefined, abandon: () => undefined }
}
