import { assert, present } from '../../core/index.ts'
import { immediately } from '../../platform/eventual.ts'
import type { ChangeInputs, RulesInForce } from '../../machine/index.ts'
import { refuse } from '../commands/base-connection.ts'
import type { SqlValue } from '../database.ts'
import { isConstraintCode } from '../node-sqlite.ts'
import { foldCase } from '../statements/sql-tokens.ts'
import { withoutLiterals } from '../statements/without-literals.ts'
import {
  SqlError,
  type SqlArguments,
  type SqlChange,
  type SqlContext,
  type SqlFailure,
  type SqlOutcome,
  type SqlResult,
} from '../interactive/contract.ts'
import { checkDrop } from '../interactive/drop-guard.ts'
import type { ReplayConnection, Statement } from './replay-connection.ts'
import { slotValuesOf } from '../interactive/parameters.ts'
import { integerOf, settingOf } from '../interactive/pragmas.ts'
import { failureOf, refuseCounters, runQuery } from './queries.ts'
import { readRecorded, type RecordedStatement, type StatementRecorder } from './recorded-statements.ts'
import { refusalOfVerb } from './rules.ts'
import { SeededInputs } from './seeded-inputs.ts'
import type { Pragma } from '../interactive/statement-kind.ts'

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

/** SQLite reloads its schema when it rolls back to a savepoint in a transaction that has changed the schema. */
const schemaReload = ['SAVEPOINT reload', 'ROLLBACK TO reload', 'RELEASE reload']

/** What only the member that makes a transaction has. */
interface Maker {
  readonly recorder: StatementRecorder
  readonly rules: RulesInForce
}

/**
 * One transaction, from `connection.begin` to `finish`. The same class makes a transaction and replays it.
 *
 * A statement is recorded once it has begun to run, even if it fails. Everything else must leave no trace in this class
 * or in the database, because neither a replay nor a rebuilt draft repeats it.
 *
 * What a recorded statement does is fixed, because old logs and members of earlier releases depend on it. Where that
 * differs from a local file, the maker records other statements than it was given.
 */
export class Change implements SqlChange {
  private readonly connection: ReplayConnection
  private readonly inputs: ChangeInputs
  private readonly maker: Maker | undefined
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

  constructor(connection: ReplayConnection, inputs: ChangeInputs, maker?: Maker) {
    this.connection = connection
    this.inputs = inputs
    this.maker = maker
  }

  /** Makes the transaction behave as if `PRAGMA foreign_keys = OFF` had preceded it. */
  suspendForeignKeys(): void {
    this.checkOpen()
    assert(!this.hasWritten, 'foreign keys are switched off before the first write')

    // SQLite then only counts the violations, and `finish` makes it forget them.
    this.connection.deferForeignKeys(true)
    this.hasForeignKeys = false
    this.maker?.recorder.addForeignKeysOff()
  }

  execute(sql: string, given: SqlArguments, context?: SqlContext): SqlOutcome {
    this.checkOpen()
    if (this.fatal !== undefined) return this.fatal
    if (context?.hasForeignKeys === false && this.hasForeignKeys) this.suspendForeignKeys()

    let statement: Statement
    let values: SqlValue[]
    let restoreChangeCount: (() => void) | undefined
    try {
      statement = this.connection.parse(sql)
      if (!this.hasWritten) refuseCounters(statement)
      if (statement.isRead) return this.read(statement, given)

      // While foreign keys are off, `prepare` may run an EXPLAIN. See change-count.ts.
      if (this.maker !== undefined && !this.hasForeignKeys) restoreChangeCount = this.connection.saveChangeCount()
      values = slotValuesOf(statement.slots, given)
      this.prepare(statement, values)
      if (this.maker !== undefined && !this.hasForeignKeys) statement = this.connection.withLastingFilter(statement)
    } catch (error) {
      restoreChangeCount?.()
      return failureOf(error)
    }

    // Within a transaction, SQLite does not undo a failed statement that writes one row of a virtual table.
    const needsSavepoint = this.maker !== undefined && this.connection.writesVirtualTable(statement)
    if (needsSavepoint) this.connection.nested('begin')

    const inputs = new SeededInputs(this.inputs, false)
    const outcome = this.run(statement, values, inputs)
    if (outcome.type === 'failure' && outcome.endsTransaction) {
      this.fatal = outcome
      return outcome
    }

    const code = outcome.type === 'failure' ? outcome.code : undefined
    const recorded = { sql: statement.sql, values, seed: inputs.seed, code }
    if (needsSavepoint) this.endStatementSavepoint(recorded)
    else this.maker?.recorder.add(recorded)

    if (this.maker !== undefined && statement.verb === 'DROP') this.reloadAfterDrop()
    return outcome
  }

  /** Undoes a write to a virtual table if it has failed, and records it. Only then does a replay need the savepoint. */
  private endStatementSavepoint(recorded: RecordedStatement): void {
    const { recorder } = present(this.maker, 'only the maker adds a savepoint')

    // SQLite handles a violated constraint by itself, and keeps the earlier rows of OR FAIL on purpose.
    const isKept = recorded.code === undefined || isConstraintCode(recorded.code)
    this.connection.nested(isKept ? 'keep' : 'undo')
    if (isKept) return recorder.add(recorded)

    recorder.addPlain('SAVEPOINT statement')
    recorder.add(recorded)
    recorder.addPlain('ROLLBACK TO statement')
    recorder.addPlain('RELEASE statement')
  }

  finish(): void {
    this.checkOpen()
    if (this.fatal !== undefined) throw new SqlError(this.fatal)

    const { connection } = this
    this.releaseFrom(0)

    // A violation that stayed counted would make the member's next save fail.
    if (!this.hasForeignKeys) connection.deferForeignKeys(false)
    const needsCheck = this.hasWritten && (this.mayHaveDeferred || connection.mayHaveDeferredKeys())
    if (needsCheck && connection.hasViolations()) throw new SqlError(violatedForeignKey)

    if (connection.isDeferring) connection.deferForeignKeys(false)
  }

  private checkOpen(): void {
    assert(this.connection.isChanging, 'a transaction is not used after its draft was discarded')
  }

  /**
   * After a DROP, SQLite still remembers the columns of the views and FTS4 tables that were based on the dropped object,
   * but only on a member that has used them since its start. This makes every member forget them.
   */
  private reloadAfterDrop(): void {
    if (!this.connection.hasViewsOrVirtualTables()) return

    for (const sql of schemaReload) this.execute(sql, [])
  }

  private read(statement: Statement, given: SqlArguments): SqlResult {
    const { connection } = this
    const restoreChangeCount = statement.kind === 'explain' ? connection.saveChangeCount() : undefined
    const result = runQuery(connection, statement, given, new SeededInputs(this.inputs, true))
    restoreChangeCount?.()

    if (result.columns.length === 0) return connection.emptyResult()

    // These two settings belong to the transaction.
    const name = statement.pragma?.name
    if (name === 'foreign_keys') return settingOf(name, BigInt(this.hasForeignKeys))
    if (name === 'defer_foreign_keys') return settingOf(name, BigInt(this.hasForeignKeys && connection.isDeferring))
    return result
  }

  /** Throws if the statement cannot begin to run. */
  private prepare(statement: Statement, values: readonly SqlValue[]): void {
    const { connection, maker } = this
    const { kind, verb, savepoint = '' } = statement

    if (kind === 'write' || kind === 'schema') {
      if (maker !== undefined && verb === 'DROP' && this.hasForeignKeys)
        immediately(checkDrop(statement.sql, [], (sql, given) => this.read(connection.parse(sql), given)))

      connection.prepareWrite(statement, this.hasForeignKeys)
      if (maker !== undefined)
        refuse(
          connection.refusalOfNewWrite(statement, values, this.hasForeignKeys, maker.rules.command.isAmongDialects),
        )
      return
    }

    connection.checkSyntax(statement)
    if (kind === 'other') throw new Error(refusalOfVerb(verb))

    const needsSavepoint = kind === 'savepoint' && verb !== 'SAVEPOINT'
    if (needsSavepoint && !this.savepoints.includes(foldCase(savepoint)))
      throw new Error(`no such savepoint: ${savepoint}`)
  }

  private run(statement: Statement, values: readonly SqlValue[], inputs: SeededInputs): SqlOutcome {
    const { pragma, savepoint, verb } = statement
    if (pragma !== undefined) this.setPragma(pragma)
    else if (savepoint !== undefined) this.crossSavepoint(verb, foldCase(savepoint))
    else return this.write(statement, values, inputs)

    return this.connection.emptyResult()
  }

  private write(statement: Statement, values: readonly SqlValue[], inputs: SeededInputs): SqlOutcome {
    const { connection } = this
    const lostBefore = connection.lostTransactions
    this.hasWritten = true
    if (statement.kind === 'schema') this.mayHaveDeferred = true

    let outcome: SqlOutcome
    try {
      outcome = connection.write(statement, values, inputs, this.hasForeignKeys, this.maker !== undefined)
    } catch (error) {
      outcome = failureOf(error, connection.lostTransactions > lostBefore)
    }

    // Any further row may have got a random rowid, so this replaces both a result and an error.
    return statement.kind === 'write' && connection.hasReachedLargestRowid(statement) ? largestRowid : outcome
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
  let recordedSeed: string | undefined
  const seed = (): string => present(recordedSeed, 'a replayed statement draws random numbers only if it did at first')
  const change = new Change(connection, { now, seed })

  readRecorded(
    writes,
    (recorded) => {
      recordedSeed = recorded.seed
      const outcome = change.execute(recorded.sql, recorded.values)

      if (outcome.type === 'failure' && outcome.code !== recorded.code) throw new SqlError(outcome)
      if (outcome.type === 'result' && recorded.code !== undefined)
        throw new Error(
          `a statement that failed in its transaction succeeds when it is repeated: ${withoutLiterals(recorded.sql)}`,
        )
    },
    () => change.suspendForeignKeys(),
  )
  change.finish()
}
