/**
 * The reference: what a client's calls do on one connection to a local file. It uses `node:sqlite`, because
 * `@libsql/client` has another version of SQLite, and opens a new connection after each transaction.
 *
 * @module
 */
import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { isRefusedDrop } from '../campaigns/replicate/pages/drop-rule.ts'
import { isReadOnly } from '../../packages/synod/src/sqlite/statements/statement-kind.ts'
import { describeBatchFailure, describeFailure, describeResult, misuseCode, success } from './outcome.ts'
import type { Failure, Outcomes, Style } from './outcome.ts'
import type { Call, Statement, TransactionCall, Value } from './scenario.ts'

/** The types of Node.js know neither that a statement can be disposed of, nor that its rows are arrays here. */
type Prepared = { all(...args: unknown[]): Value[][] } & StatementSync & Disposable

/** An error of SQLite. Any other error is a mistake in this test. */
class SqlFailure extends Error implements Failure {
  readonly code: Failure['code']

  constructor(code: Failure['code'], message: string) {
    super(message)
    this.code = code
  }
}

/** SQLITE_ERROR */
const refusalCode = 1

export class FileClient {
  private readonly file: string
  private readonly style: Style
  private db: DatabaseSync

  constructor(file: string, style: Style) {
    this.file = file
    this.style = style
    this.db = connect(file)
  }

  reconnect(): void {
    this.db.close()
    this.db = connect(this.file)
  }

  close(): void {
    this.db.close()
  }

  /**
   * Makes the connection forget what it has cached of the database. SQLite by itself misses other connections'
   * statistics, checks an FTS5 index against its old structure, and lets R*Tree keep a read open after a rollback.
   */
  refresh(): void {
    using query = this.prepare('PRAGMA writable_schema')
    const [wasWritable] = Object.values(query.get() ?? {})

    this.db.exec(`PRAGMA writable_schema = RESET; PRAGMA writable_schema = ${Number(wasWritable)}; PRAGMA data_version`)
  }

  /** `betweenCommits` is called whenever a script has no open transaction, and has another statement to run. */
  call(call: Call, betweenCommits?: () => void): Outcomes {
    switch (call.type) {
      case 'execute':
        return call.statements.map((statement) => outcomeOf(this.attempt(statement), statement))
      case 'batch':
        return this.batch(call.statements)
      case 'migrate':
        return this.migrate(call.statements)
      case 'executeMultiple':
        return [this.runScript(call.statements, betweenCommits)]
      case 'transaction':
        return this.runTransaction(call)
    }
  }

  private batch(statements: readonly Statement[]): Outcomes {
    const outcomes: string[] = []
    this.db.exec('BEGIN')

    for (const [index, statement] of statements.entries()) {
      const outcome = this.attempt(statement)
      if (typeof outcome === 'string') {
        outcomes.push(outcome)
        continue
      }

      this.rollBack()
      return [describeBatchFailure(outcome, index)]
    }

    const committed = this.commit()
    return typeof committed === 'string' ? outcomes : [describeBatchFailure(committed, undefined)]
  }

  private migrate(statements: readonly Statement[]): Outcomes {
    this.db.exec('PRAGMA foreign_keys = OFF')
    const outcomes = this.batch(statements)
    this.db.exec('PRAGMA foreign_keys = ON')
    return outcomes
  }

  /** A transaction that the script leaves open is rolled back. An embedded client then fails if that had a write. */
  private runScript(statements: readonly Statement[], betweenCommits: (() => void) | undefined): string {
    let outcome: string | SqlFailure = success
    for (const [index, statement] of statements.entries()) {
      if (index > 0 && !this.db.isTransaction) betweenCommits?.()

      outcome = this.attempt(statement)
      if (outcome instanceof SqlFailure) break
    }

    const body = statements.slice(statements.findLastIndex(({ sql }) => sql === 'BEGIN') + 1)
    const hasWrite = body.some(
      ({ sql }) => !isReadOnly(sql) && !/^(?:SAVEPOINT|RELEASE|ROLLBACK|PRAGMA foreign_keys)\b/.test(sql),
    )
    const lacksCommit = this.db.isTransaction && hasWrite && !this.style.keepsTransaction
    if (lacksCommit && typeof outcome === 'string') outcome = this.misuse()

    if (this.db.isTransaction) this.rollBack()
    return outcome instanceof SqlFailure ? describeFailure(outcome) : success
  }

  private runTransaction({ statements, ending }: TransactionCall): Outcomes {
    // The manual says that after an abort, the later statements and the commit fail with the original error.
    let abort: SqlFailure | undefined
    this.db.exec('BEGIN')

    const outcomes = statements.map((statement) => {
      const outcome = abort ?? this.attempt(statement)
      if (outcome instanceof SqlFailure && !this.db.isTransaction) abort = outcome
      return outcomeOf(outcome, statement)
    })

    if (ending === 'commit' && abort === undefined) return [...outcomes, outcomeOf(this.commit())]

    this.rollBack()
    return [...outcomes, ending === 'commit' && abort !== undefined ? describeFailure(abort) : success]
  }

  private commit(): string | SqlFailure {
    const outcome = this.attempt({ sql: 'COMMIT' })
    if (outcome instanceof SqlFailure) this.rollBack()
    return outcome
  }

  private rollBack(): void {
    if (this.db.isTransaction) this.db.exec('ROLLBACK')
    this.refresh()
  }

  /** Returns the description of the statement's result, or its error. */
  private attempt(statement: Statement): string | SqlFailure {
    if (statement.difference === 'ignored') return success
    if (statement.difference === 'refused')
      return new SqlFailure(this.style.codeOf(refusalCode), 'Synod refuses this statement')

    try {
      return isRefusedDrop(this.db, statement.sql) ? this.misuse() : this.run(statement)
    } catch (error) {
      if (!(error instanceof Error && 'errcode' in error)) throw error
      return new SqlFailure(this.style.codeOf(Number(error.errcode)), error.message)
    }
  }

  private misuse(): SqlFailure {
    return new SqlFailure(this.style.codeOf(misuseCode), 'Synod refuses to lose rows')
  }

  /** A statement that is not finalized keeps its virtual tables open. Node.js 26 has the method, but its types do not. */
  private prepare(sql: string): Prepared {
    return this.db.prepare(sql) as Prepared
  }

  private run(statement: Statement): string {
    const { sql, args = [] } = statement
    using prepared = this.prepare(sql)

    const described = prepared.columns()
    const columns = described.map(({ name }) => name)
    const columnTypes = described.map(({ type }) => type ?? '')

    if (columns.length > 0) {
      const rows = prepared.all(...args)
      return describeResult(statement, { columns, columnTypes, rows, rowsAffected: 0, lastInsertRowid: undefined })
    }

    const { changes, lastInsertRowid } = prepared.run(...args)
    const rowid = this.style.reportsRowid(sql) ? BigInt(lastInsertRowid) : undefined
    const counters = { rowsAffected: Number(changes), lastInsertRowid: rowid }
    return describeResult(statement, { columns, columnTypes, rows: [], ...counters })
  }
}

function connect(file: string): DatabaseSync {
  const db = new DatabaseSync(file, { readBigInts: true, returnArrays: true, defensive: false })
  db.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF')
  return db
}

function outcomeOf(attempt: string | SqlFailure, statement?: Statement): string {
  return typeof attempt === 'string' ? attempt : describeFailure(attempt, statement)
}
