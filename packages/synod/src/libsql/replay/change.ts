import { assert, isError, messageOf } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import { codeOf, isStackOverflow } from '../../sqlite/node-sqlite.ts'
import { foldCase } from '../../sqlite/statements/sql-tokens.ts'
import { withoutLiterals } from '../../sqlite/statements/without-literals.ts'
import { SqlError, type SqlFailure } from '../sql/contract.ts'
import type { ReplayConnection, Statement } from './replay-connection.ts'
import { slotValuesOf } from '../sql/parameters.ts'
import { readRecorded, type RecordedStatement } from './recorded-statements.ts'
import { SeededInputs } from './seeded-inputs.ts'
import type { Pragma } from '../../sqlite/statements/statement-kind.ts'
import { integerOf } from '../../sqlite/statements/pragma-values.ts'

/** SQLITE_ERROR, the code of everything that Synod refuses. */
const genericCode = 1

/** With the code SQLITE_CONSTRAINT_FOREIGNKEY. */
const violatedForeignKey: SqlFailure = {
  type: 'failure',
  message: 'FOREIGN KEY constraint failed',
  code: 787,
  endsTransaction: true,
}

/** With the code SQLITE_CONSTRAINT_TRIGGER, which an ordinary table reports for the same mistake. */
const largestRowid: SqlFailure = {
  type: 'failure',
  message: 'the largest 64-bit integer is not allowed as a rowid',
  code: 1811,
  endsTransaction: true,
}

/** One recorded transaction, from `connection.begin` to `finish`. What its statements do must never change. */
class Change {
  private readonly connection: ReplayConnection
  private readonly now: number
  /** The names of the open savepoints in lower case, from the outermost. Each is a nested transaction. */
  private readonly savepoints: string[] = []
  private hasForeignKeys = true
  private hasWritten = false
  /**
   * Whether SQLite may have counted a violation that neither the current schema nor the current pragma explains. The
   * transaction may have dropped the table since, or ROLLBACK TO may have brought the count back.
   */
  private mayHaveDeferred = false
  /** The failure after which the transaction can only be rolled back. */
  private fatal: SqlFailure | undefined

  constructor(connection: ReplayConnection, now: number) {
    this.connection = connection
    this.now = now
  }

  /** Makes the transaction behave as if `PRAGMA foreign_keys = OFF` had preceded it. */
  suspendForeignKeys(): void {
    assert(!this.hasWritten, 'foreign keys are switched off before the first write')

    // SQLite then only counts the violations, and `finish` makes it forget them.
    this.connection.deferForeignKeys(true)
    this.hasForeignKeys = false
  }

  /** Returns the statement's failure, if it has one. A statement that fails while it runs may keep changes. */
  execute({ sql, values: given, seed }: RecordedStatement): SqlFailure | undefined {
    if (this.fatal !== undefined) return this.fatal

    let statement: Statement
    let values: SqlValue[]
    try {
      statement = this.connection.parse(sql)
      values = slotValuesOf(statement.slots, given)
      this.prepare(statement)
    } catch (error) {
      return failureOf(error, false)
    }

    const failure = this.run(statement, values, new SeededInputs(this.now, seed))
    if (failure?.endsTransaction === true) this.fatal = failure
    return failure
  }

  finish(): void {
    if (this.fatal !== undefined) throw new SqlError(this.fatal)

    const { connection } = this
    this.releaseFrom(0)

    // A violation that stayed counted would make the member's next save fail.
    if (!this.hasForeignKeys) connection.deferForeignKeys(false)
    const needsCheck = this.hasWritten && (this.mayHaveDeferred || connection.mayHaveDeferredKeys())
    if (needsCheck && connection.hasViolations()) throw new SqlError(violatedForeignKey)

    if (connection.isDeferring) connection.deferForeignKeys(false)
  }

  /** Throws if the statement cannot begin to run. */
  private prepare(statement: Statement): void {
    const { kind, verb, savepoint = '' } = statement
    if (kind === 'write' || kind === 'schema') return this.connection.prepareWrite(statement, this.hasForeignKeys)

    if (statement.isRead || kind === 'other') throw new Error(`no release has recorded such a ${verb} statement`)
    this.connection.checkSyntax(statement)

    const needsSavepoint = kind === 'savepoint' && verb !== 'SAVEPOINT'
    if (needsSavepoint && !this.savepoints.includes(foldCase(savepoint)))
      throw new Error(`no such savepoint: ${savepoint}`)
  }

  private run(statement: Statement, values: readonly SqlValue[], inputs: SeededInputs): SqlFailure | undefined {
    const { pragma, savepoint, verb } = statement
    if (pragma !== undefined) this.setPragma(pragma)
    else if (savepoint !== undefined) this.crossSavepoint(verb, foldCase(savepoint))
    else return this.write(statement, values, inputs)

    return undefined
  }

  private write(statement: Statement, values: readonly SqlValue[], inputs: SeededInputs): SqlFailure | undefined {
    const { connection } = this
    const lostBefore = connection.lostTransactions
    this.hasWritten = true
    if (statement.kind === 'schema') this.mayHaveDeferred = true

    let failure: SqlFailure | undefined
    try {
      connection.write(statement, values, inputs, this.hasForeignKeys)
    } catch (error) {
      failure = failureOf(error, connection.lostTransactions > lostBefore)
    }

    // Any further row may have got a random rowid, so this replaces both a success and an error.
    return statement.kind === 'write' && connection.hasReachedLargestRowid(statement) ? largestRowid : failure
  }

  private setPragma({ name, value = '' }: Pragma): void {
    if (name === 'user_version') {
      // SQLite stores 0 for a number that does not fit into 32 bits.
      const version = integerOf(value)
      this.connection.setUserVersion(version === BigInt.asIntN(32, version) ? Number(version) : 0)
      return
    }

    // While foreign keys are off, there is nothing to defer.
    if (!this.hasForeignKeys) return

    // All releases must replay a logged value alike, so this differs from `isOn` for a number such as 256.
    const defers = /^(on|yes|true)$/i.test(value) || integerOf(value) > 0n

    this.mayHaveDeferred = true
    this.connection.deferForeignKeys(defers)
  }

  private crossSavepoint(verb: string, name: string): void {
    if (verb === 'RELEASE') {
      this.releaseFrom(this.savepoints.lastIndexOf(name))
      return
    }

    // ROLLBACK TO leaves its savepoint open, so that is undone and begun again.
    if (verb === 'ROLLBACK') {
      this.releaseFrom(this.savepoints.lastIndexOf(name) + 1)
      this.savepoints.pop()
      this.connection.nested('undo')
    }

    this.savepoints.push(name)
    this.connection.nested('begin')
  }

  /** Ends the savepoint at this position and all later ones, and keeps their changes. */
  private releaseFrom(position: number): void {
    while (this.savepoints.length > position) {
      this.savepoints.pop()
      this.connection.nested('keep')
    }
  }
}

/** Repeats a recorded transaction, after `connection.begin`. Throws if a statement has another outcome than it had. */
export function replayChange(connection: ReplayConnection, writes: string, now: number): void {
  const change = new Change(connection, now)

  readRecorded(
    writes,
    (recorded) => {
      const failure = change.execute(recorded)

      if (failure !== undefined && failure.code !== recorded.code) throw new SqlError(failure)
      if (failure === undefined && recorded.code !== undefined)
        throw new Error(
          `a statement that failed in its transaction succeeds when it is repeated: ${withoutLiterals(recorded.sql)}`,
        )
    },
    () => change.suspendForeignKeys(),
  )
  change.finish()
}

/** Describes why a statement has failed. If it is not the statement's fault, this throws the error again. */
function failureOf(error: unknown, endsTransaction: boolean): SqlFailure {
  if (error instanceof StorageFailure || isStackOverflow(error)) throw error

  const causeCode = isError(error) ? codeOf(error.cause) : 0
  const code = codeOf(error) || causeCode || genericCode
  return { type: 'failure', message: messageOf(error), code, endsTransaction }
}
