import { andThen, orElse, type Eventual } from '../../../platform/eventual.ts'
import type { SqlValue } from '../../database.ts'
import { NeedsTransaction, type SqlArguments, type SqlResult } from '../../interactive/contract.ts'
import { nativeArgumentsOf, slotValuesOf } from '../../interactive/parameters.ts'
import { ignorePragma, noResult } from '../../interactive/pragmas.ts'
import { initialSessionState, type SessionState } from '../../interactive/session.ts'
import { connectionSettings, hasEffect } from '../../interactive/statement-kind.ts'
import { failureOf, isCorruption, sqliteConstants } from '../../node-sqlite.ts'
import { foldCase } from '../../statements/sql-tokens.ts'
import { counterFunctions, type Counter } from './counters.ts'
import type { Database, NativeStatement } from './database.ts'
import { allowsGrouping } from './grouping.ts'
import { reachesSqlite, refusalOf } from './rules.ts'
import { addToCache, type Statement } from './statement.ts'

/** What SQLite's authorizer has reported about a statement, including its triggers. */
export interface Effects {
  /** Whether it may write to the temporary schema or to its tables. */
  writesTemporary: boolean
  /** Whether it may write to `sqlite_master`, or to the statistics. */
  writesCatalog: boolean
  /** Whether it uses FTS4's function `optimize` or the table `pragma_optimize`, with which even a query writes. */
  optimizes: boolean
  /** Whether it asks whether foreign keys are on. */
  readsForeignKeys: boolean
  readonly readCounters: Set<Counter>
  /** The tables that it may write to, in lower case. */
  readonly writtenTables: Set<string>
}

const integrityChecks = ['integrity_check', 'quick_check', 'pragma_integrity_check', 'pragma_quick_check']

const noEffects = (): Effects => ({
  writesTemporary: false,
  writesCatalog: false,
  optimizes: false,
  readsForeignKeys: false,
  readCounters: new Set(),
  writtenTables: new Set(),
})

interface Prepared extends Effects {
  readonly native: NativeStatement
}

/** One of SQLite's connections, on which the user's statements run. Its methods throw for a statement that fails. */
export class SqlConnection {
  readonly db: Database
  /** Those of the last statement, even if it has failed. */
  effects: Effects = noEffects()
  private readonly prepared = new Map<string, Prepared>()
  private settings: SessionState['settings'] = initialSessionState.settings
  /** Identifies the schema that the connection has last used. */
  private schemaId: number | undefined
  /** The user's statement that SQLite is preparing or running. Synod's own SQL may do anything. */
  private current: Statement | undefined
  private refusal: string | undefined
  private isSchemaPlain: boolean | undefined

  constructor(db: Database) {
    this.db = db
    db.setAuthorizer((action, first, second, database) => this.authorize(action, first, second, database))
  }

  private authorize(action: number, first: string | null, second: string | null, database: string | null): number {
    const codes = sqliteConstants()
    const { current } = this
    if (current === undefined) return codes.SQLITE_OK

    if (action === codes.SQLITE_READ) {
      this.noteRead(foldCase(first ?? ''))
      return codes.SQLITE_OK
    }
    if (action === codes.SQLITE_FUNCTION) this.noteCall(foldCase(second ?? ''))

    // Some pragmas take effect while they are prepared. One that Synod answers by itself only has its syntax checked.
    if (action === codes.SQLITE_PRAGMA && current.pragma !== undefined && !reachesSqlite(current.pragma))
      return codes.SQLITE_IGNORE

    const isWrite = action === codes.SQLITE_INSERT || action === codes.SQLITE_UPDATE || action === codes.SQLITE_DELETE
    if (isWrite) this.effects.writtenTables.add(foldCase(first ?? ''))
    if (isWrite && database === 'temp') this.effects.writesTemporary = true
    if (isWrite && /^sqlite_(?:master|stat)/i.test(first ?? '')) this.effects.writesCatalog = true

    const refusal = refusalOf(action, foldCase(first ?? ''), second === null ? undefined : foldCase(second), current)
    this.refusal ??= refusal
    return refusal === undefined ? codes.SQLITE_OK : codes.SQLITE_DENY
  }

  private noteRead(table: string): void {
    this.effects.optimizes ||= table === 'pragma_optimize'
    this.effects.readsForeignKeys ||= table === 'pragma_foreign_keys'
  }

  private noteCall(name: string): void {
    this.effects.optimizes ||= name === 'optimize'

    const counter = counterFunctions.get(name)
    if (counter !== undefined) this.effects.readCounters.add(counter)
  }

  /**
   * Makes SQLite load the schema again if it may have changed. SQLite's own check is not enough: it compares a number
   * that an undone transaction may have used too, and it does not notice new statistics.
   */
  useSchema(schemaId: number): void {
    if (this.schemaId !== undefined && this.schemaId !== schemaId) this.reloadSchema()
    this.schemaId = schemaId
  }

  reloadSchema(): void {
    this.forgetStatements()

    // This also switches the setting off.
    this.db.exec(`PRAGMA writable_schema = RESET; ${this.settings.get('writable_schema') ?? ''}`)
  }

  /** See grouping.ts. */
  get allowsGrouping(): boolean {
    try {
      this.isSchemaPlain ??= allowsGrouping(this.db)
    } catch (error) {
      // The statements will report that themselves.
      if (!isCorruption(error)) throw failureOf(error)
    }
    return this.isSchemaPlain === true
  }

  /** Needed whenever the columns of a prepared statement may have changed. */
  forgetStatements(): void {
    this.prepared.clear()
    this.isSchemaPlain = undefined
  }

  useSettings(settings: SessionState['settings']): void {
    if (settings === this.settings) return

    for (const [name, defaultValue] of connectionSettings) {
      const pragma = settings.get(name)
      if (pragma !== this.settings.get(name)) this.db.exec(pragma ?? `PRAGMA ${name} = ${defaultValue}`)
    }
    this.noteSettings(settings)
  }

  /** Called when a statement has changed a setting. */
  noteSettings(settings: SessionState['settings']): void {
    this.settings = settings
    this.forgetStatements()
  }

  /**
   * Runs a statement outside any transaction of the draft, where a commit would never be replicated. The arguments are
   * those of `run`.
   */
  query(
    statement: Statement,
    given: SqlArguments,
    bytesMax: number,
    check?: (effects: Effects) => void,
  ): Eventual<SqlResult> {
    if (!isQuery(statement)) throw new NeedsTransaction('a read cannot change the database')

    // FTS5 would check its index against the structure that it has cached before another connection's commit.
    if (integrityChecks.some((name) => statement.names.has(name))) this.reloadSchema()

    return this.run(statement, given, bytesMax, (effects) => {
      if (effects.optimizes) throw new NeedsTransaction('the query writes to the database')
      check?.(effects)
    })
  }

  /**
   * `bytesMax` limits the size of the result. `check` is called once the statement is prepared, and may throw to keep it
   * from running.
   */
  run(
    statement: Statement,
    given: SqlArguments,
    bytesMax: number,
    check: (effects: Effects) => void,
  ): Eventual<SqlResult> {
    if (statement.kind === 'none') return noResult
    const values = slotValuesOf(statement.slots, given)

    const runChecked = (): Eventual<SqlResult> => {
      this.beforePreparing(statement)
      const prepared = this.prepare(statement)
      check(prepared)
      this.beforeRunning(statement, prepared)
      return andThen(this.runPrepared(statement, prepared.native, values, bytesMax), this.succeeded)
    }

    this.current = statement
    this.refusal = undefined
    return orElse(runChecked, this.failed)
  }

  /** Returns a statement's columns. Other kinds than these have none, and some take effect while they are prepared. */
  describe(statement: Statement): SqlResult {
    if (!['query', 'explain', 'write'].includes(statement.kind)) return noResult

    this.current = statement
    this.refusal = undefined
    try {
      this.beforePreparing(statement)
      const { columns, columnTypes } = this.prepare(statement).native
      return this.succeeded({ ...noResult, columns, columnTypes })
    } catch (error) {
      return this.failed(error)
    }
  }

  protected beforePreparing(_statement: Statement): void {}

  /** Called once the user's statement is prepared, and allowed. */
  protected beforeRunning(_statement: Statement, _effects: Effects): void {}

  /** Lets `work` run Synod's own SQL, to which the rules do not apply, although a user's statement is under way. */
  protected aside(work: () => void): void {
    const { current } = this
    this.current = undefined
    try {
      work()
    } finally {
      this.current = current
    }
  }

  private readonly succeeded = (result: SqlResult): SqlResult => {
    this.current = undefined
    return result
  }

  private readonly failed = (cause: unknown): never => {
    this.current = undefined
    throw this.refusal === undefined ? cause : new Error(this.refusal)
  }

  private prepare(statement: Statement): Prepared {
    const { sql, kind } = statement
    const cached = this.prepared.get(sql)
    if (cached !== undefined) {
      this.effects = cached
      return cached
    }

    this.effects = noEffects()
    const prepared = Object.assign(this.effects, { native: this.db.prepare(sql) })

    const isReusable = kind === 'query' || kind === 'write' || kind === 'savepoint'
    return isReusable ? addToCache(this.prepared, sql, prepared) : prepared
  }

  private runPrepared(
    statement: Statement,
    native: NativeStatement,
    values: SqlValue[],
    bytesMax: number,
  ): Eventual<SqlResult> {
    const { kind, pragma, slots } = statement
    if (pragma !== undefined && !reachesSqlite(pragma)) return ignorePragma(pragma)

    const { columns, columnTypes } = native
    const parameters = nativeArgumentsOf(slots, values)
    if (columns.length > 0)
      return andThen(native.all(parameters, bytesMax), (rows): SqlResult => {
        return { type: 'result', columns, columnTypes, rows, changes: 0, lastInsertRowid: undefined }
      })

    // `run` would stop at the first row, of which `incremental_vacuum` has an empty one for each page.
    if (pragma !== undefined) return andThen(native.all([], Infinity), () => noResult)

    return andThen(native.run(parameters), ({ changes, lastInsertRowid }): SqlResult => {
      // After any other statement, SQLite still reports the count of the last write.
      const changedRows = kind === 'write' ? Number(changes) : 0
      return {
        type: 'result',
        columns,
        columnTypes,
        rows: [],
        changes: changedRows,
        lastInsertRowid: BigInt(lastInsertRowid),
      }
    })
  }
}

function isQuery({ kind, pragma }: Statement): boolean {
  return kind === 'query' || kind === 'explain' || kind === 'none' || (pragma !== undefined && !hasEffect(pragma))
}
