import { andThen, orElse, type Eventual } from '../../../platform/eventual.ts'
import { messageOf } from '../../../core/index.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { NeedsTransaction, ViewEnded, type SqlArguments, type SqlResult } from '../../sql/contract.ts'
import { nativeArgumentsOf, slotValuesOf } from '../../sql/parameters.ts'
import { ignorePragma, noResult } from '../../sql/pragmas.ts'
import { sizeOfColumns, sqliteValueBytesMax, type ResultLimit } from '../../sql/result-size.ts'
import { initialSessionState, type SessionState } from '../../sql/session.ts'
import { connectionSettings, hasEffect } from '../../../sqlite/statements/statement-kind.ts'
import { isCorruption, sqliteConstants } from '../../../sqlite/node-sqlite.ts'
import { foldCase } from '../../../sqlite/statements/sql-tokens.ts'
import { beginReadSql } from '../file/opened.ts'
import { showSameCommit, type IndexHeader } from '../file/wal-index.ts'
import { withCallsReplaced } from './counter-calls.ts'
import { counterFunctions, type Counter, type CounterValues } from './counters.ts'
import type { Database, NativeStatement } from './database.ts'
import { deferral } from './deferral.ts'
import { refreshFullTextTables } from './full-text.ts'
import { allowsGrouping, groupObstacles } from './grouping.ts'
import { reachesSqlite, refusalOf } from './rules.ts'
import { cachedLengthMax, StatementCache } from './statement-cache.ts'
import { isInsert, mayPrepareSlowly, type Statement } from './statement.ts'
import { withViewsExpanded } from './view-expansion.ts'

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

/**
 * A pragma cannot undo all that these settings do. After the first, an index may no longer use LIKE. The second may have
 * been set for the temporary database, and with the third, SQLite may have loaded only a part of the schema.
 */
const lastingSettings = ['case_sensitive_like', 'max_page_count', 'writable_schema']

const noEffects = (): Effects => ({
  writesTemporary: false,
  writesCatalog: false,
  optimizes: false,
  readsForeignKeys: false,
  readCounters: new Set(),
  writtenTables: new Set(),
})

export interface Prepared extends Effects {
  readonly native: NativeStatement
  /** How often SQLite has asked the authorizer while it prepared the statement, with its triggers and views. */
  readonly actions: number
}

/** Node.js does not report the size of a statement's bytecode, so each action counts as this many characters of text. */
const sizeOfAction = 64

/** One of SQLite's connections, on which the user's statements run. Its methods throw for a statement that fails. */
export class SqlConnection {
  readonly db: Database
  /** Those of the last statement, even if it has failed. */
  effects: Effects = noEffects()
  /** Whether SQLite cannot load the schema, because that uses a function which this connection has replaced. */
  rejectsDefinition = false
  /** The value of `PRAGMA foreign_keys`. */
  hasForeignKeys = true
  /** On a reader: what `changes()` and the similar functions return in the next query. */
  clientsCounters: CounterValues = initialSessionState
  /** On a reader: whether the next statement is that of a read-only session. */
  servesReadOnlySession = false
  private readonly prepared = new StatementCache<Prepared>({
    extraSizeOf: ({ actions }) => actions * sizeOfAction,
    release: ({ native }) => native.close(),
  })
  /** What was prepared for the current statement, and is not cached. */
  private readonly singleUse: NativeStatement[] = []
  private settings: SessionState['settings'] = initialSessionState.settings
  /** Identifies the schema that the connection has last used. */
  private schemaId: number | undefined
  /** The user's statement that SQLite is preparing or running. Synod's own SQL may do anything. */
  private current: Statement | undefined
  private refusal: string | undefined
  private ignoresPragma = false
  private actions = 0
  private isSchemaPlain: boolean | undefined
  /** The commit that the connection has last seen, and SQLite's `data_version` for it. */
  private lastSeen: { readonly header: IndexHeader; readonly dataVersion: bigint } | undefined
  private hasRunSinceSeen = false

  constructor(db: Database) {
    this.db = db
    db.setAuthorizer((action, first, second, database) => this.authorize(action, first, second, database))
  }

  private authorize(action: number, first: string | null, second: string | null, database: string | null): number {
    const codes = sqliteConstants()
    const { current } = this
    if (current === undefined) return codes.SQLITE_OK
    this.actions++

    if (action === codes.SQLITE_READ) {
      this.noteRead(foldCase(first ?? ''))
      return codes.SQLITE_OK
    }
    if (action === codes.SQLITE_FUNCTION) this.noteCall(foldCase(second ?? ''))

    // Some pragmas take effect while they are prepared. One that Synod answers by itself only has its syntax checked.
    const isOwnPragma = action === codes.SQLITE_PRAGMA && current.pragma !== undefined
    if (isOwnPragma && (this.ignoresPragma || !reachesSqlite(current.pragma))) return codes.SQLITE_IGNORE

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

  // The state that the connection sees

  /**
   * Notes that the connection has moved on to this commit, at which a read of it must begin or have begun. Returns false
   * if it has not, because a virtual table or an extension has left an earlier read open, as R*Tree can after a rollback.
   * SQLite then keeps showing the old state without any error, but also keeps the connection's `data_version`.
   * `knownDataVersion` is what `restartRead` has returned for that read.
   */
  tryAdvanceTo(header: IndexHeader, knownDataVersion?: bigint): boolean {
    const { lastSeen } = this
    if (lastSeen !== undefined && isSameHeader(lastSeen.header, header)) return true

    const dataVersion = knownDataVersion ?? this.pragma('data_version')
    if (dataVersion === lastSeen?.dataVersion) return showSameCommit(lastSeen.header, header)

    this.lastSeen = { header, dataVersion }
    this.hasRunSinceSeen = false
    return true
  }

  /** Whether a statement has run since `tryAdvanceTo` has last proved that no read was open. */
  get mayHaveOpenRead(): boolean {
    return this.hasRunSinceSeen && this.db.isOpen
  }

  /**
   * Called after the connection's transaction, which leaves its `data_version` as it is. `isUnusual` says that SQLite
   * may have changed that all the same, as it does in a VACUUM and after an I/O error. To ask for it then also ends the
   * read that R*Tree leaves open after a failure, so the connection need not be replaced.
   */
  noteOwnCommit(header: IndexHeader, isUnusual: boolean): void {
    const { lastSeen } = this
    if (lastSeen === undefined || !this.db.isOpen) return

    this.lastSeen = { header, dataVersion: isUnusual ? this.pragma('data_version') : lastSeen.dataVersion }
  }

  endRead(): void {
    if (!this.db.isOpen || !this.db.isTransaction) return

    this.db.exec('COMMIT')
    this.renewDeferral()
  }

  /** Ends the open read, if any, and begins another, with one request to a thread. Returns SQLite's `data_version`. */
  restartRead(): bigint {
    // The client's pragma must be repeated in between, and its text cannot be joined to others.
    if (this.settings.has(deferral)) this.endRead()

    const script = this.db.isTransaction ? `COMMIT; ${beginReadSql}` : beginReadSql
    return this.db.rowsAfter(script, 'PRAGMA data_version')[0]?.[0] as bigint
  }

  close(): void {
    if (this.db.isOpen) this.db.close()
  }

  /** Returns the value of a pragma that reports a number. */
  pragma(name: string): bigint {
    return this.db.rows(`PRAGMA ${name}`)[0]?.[0] as bigint
  }

  // The schema

  /**
   * Makes SQLite load the schema again if it may have changed. SQLite's own check is not enough: it compares a number
   * that an undone transaction may have used too, and it does not notice new statistics.
   */
  useSchema(schemaId: number): void {
    if (this.schemaId !== schemaId) this.reloadSchema()
    this.schemaId = schemaId
  }

  /** Once `case_sensitive_like` was set, SQLite refuses to load a schema that has LIKE in an index. */
  canUseSchema(schemaId: number): boolean {
    return this.schemaId === schemaId || !this.settings.has('case_sensitive_like')
  }

  /** Loads all of the schema or none, even if the client has switched `writable_schema` on. */
  reloadSchema(): void {
    this.forgetStatements()
    this.rejectsDefinition = false

    try {
      // RESET also switches the setting off.
      this.db.exec('PRAGMA writable_schema = RESET; SELECT 1 FROM sqlite_master LIMIT 0')
    } catch (error) {
      // Each statement that needs the schema will report this error.
      if (!isCorruption(error)) throw error
      this.rejectsDefinition = messageOf(error).includes('non-deterministic')
    }

    const writableSchema = this.settings.get('writable_schema')
    if (writableSchema !== undefined) this.db.exec(writableSchema)
  }

  /** Begins a transaction for a group of single statements, unless that could change a result. See grouping.ts. */
  beginGroup(): boolean {
    if (groupObstacles.some((name) => this.settings.has(name))) return false

    this.isSchemaPlain ??= allowsGrouping(this.db)
    if (this.isSchemaPlain) this.db.rows('BEGIN')
    return this.isSchemaPlain
  }

  /** Needed whenever the columns of a prepared statement may have changed. */
  forgetStatements(): void {
    this.prepared.clear()
    this.isSchemaPlain = undefined
  }

  // Settings

  /** Whether `useSettings` can give the connection these settings. Otherwise it must be replaced with a new one. */
  canServe(settings: SessionState['settings']): boolean {
    const { settings: current } = this
    return (
      current === settings ||
      lastingSettings.every((name) => !current.has(name) || current.get(name) === settings.get(name))
    )
  }

  useSettings(settings: SessionState['settings']): void {
    if (settings === this.settings || settings.size + this.settings.size === 0) return

    for (const [name, defaultValue] of connectionSettings) {
      const pragma = settings.get(name)
      if (pragma !== this.settings.get(name)) this.applySetting(pragma ?? `PRAGMA ${name} = ${defaultValue}`)
    }
    this.noteSettings(settings)
  }

  /** No transaction may be open. */
  useForeignKeys(isOn: boolean): void {
    if (isOn !== this.hasForeignKeys) this.db.exec(`PRAGMA foreign_keys = ${isOn ? 'ON' : 'OFF'}`)
    this.hasForeignKeys = isOn
  }

  /** Synod's own transactions switch the client's `defer_foreign_keys` off too. */
  protected renewDeferral(): void {
    const pragma = this.settings.get(deferral)
    if (pragma !== undefined) this.db.exec(pragma)
  }

  private applySetting(pragma: string): void {
    try {
      this.db.exec(pragma)
    } catch (error) {
      // The connection now has a mixture of two clients' settings.
      this.close()
      throw error
    }
  }

  /** Called when a statement has changed a setting. */
  noteSettings(settings: SessionState['settings']): void {
    // SQLite may have skipped a part of the schema meanwhile.
    if (this.settings.has('writable_schema') && !settings.has('writable_schema')) this.schemaId = undefined

    this.settings = settings
    this.forgetStatements()
  }

  // Statements

  /**
   * Runs a statement outside any transaction of the draft, where a commit would never be replicated. The arguments are
   * those of `run`.
   */
  query(
    statement: Statement,
    given: SqlArguments,
    limit: ResultLimit | undefined,
    check?: (effects: Effects) => void,
  ): Eventual<SqlResult> {
    if (!isQuery(statement)) throw new NeedsTransaction('a read cannot change the database')

    return this.run(statement, given, limit, (effects) => {
      if (effects.optimizes) throw new NeedsTransaction('the query writes to the database')
      check?.(effects)
    })
  }

  /** `check` is called once the statement is prepared, and may throw to keep it from running. */
  run(
    statement: Statement,
    given: SqlArguments,
    limit: ResultLimit | undefined,
    check: (effects: Effects) => void,
  ): Eventual<SqlResult> {
    if (statement.kind === 'none') return noResult
    const values = slotValuesOf(statement.slots, given)

    const runChecked = (prepared: Prepared): Eventual<SqlResult> => {
      check(prepared)
      if (statement.mentions.integrityCheck) this.aside(() => refreshFullTextTables(this.db))

      const running = andThen(this.withClientsCounters(statement, prepared), ({ native }) =>
        this.runPrepared(statement, native, values, limit),
      )
      return andThen(running, this.succeeded)
    }

    this.db.limitValues(limit?.valueBytesMax ?? sqliteValueBytesMax)
    this.hasRunSinceSeen = true
    this.current = statement
    this.refusal = undefined
    return orElse(() => andThen(this.prepare(statement), runChecked), this.failed)
  }

  /** Returns a statement's columns. Other kinds than these have none, and some take effect while they are prepared. */
  describe(statement: Statement): Eventual<SqlResult> {
    if (!['query', 'explain', 'write'].includes(statement.kind)) return noResult

    const conclude = ({ native: { columns, columnTypes } }: Prepared): SqlResult =>
      this.succeeded({ ...noResult, columns, columnTypes })

    this.current = statement
    this.refusal = undefined
    return orElse(() => andThen(this.prepare(statement), conclude), this.failed)
  }

  /** Returns what runs in place of a statement that is prepared and allowed. See counters.ts. */
  protected withClientsCounters(statement: Statement, original: Prepared): Eventual<Prepared> {
    if (original.readCounters.size === 0 || statement.kind !== 'query') return original

    // A reader has never written, so its own counters are 0.
    const { clientsCounters } = this
    if ([...original.readCounters].every((counter) => clientsCounters[counter] === 0n)) return original
    return this.queryWithCounters(statement, original, clientsCounters)
  }

  protected queryWithCounters({ sql }: Statement, original: Prepared, values: CounterValues): Eventual<Prepared> {
    return andThen(this.prepareInPlaceOf(original, withCallsReplaced(sql, values)), (replaced) => {
      if (replaced.readCounters.size === 0) return replaced

      // The remaining calls are in views.
      const expanded = this.aside(() => withViewsExpanded(sql, this.db))
      return this.prepareInPlaceOf(original, withCallsReplaced(expanded, values))
    })
  }

  /** Keeps the original's columns, whose names come from its text. */
  protected prepareInPlaceOf(original: Prepared, sql: string): Eventual<Prepared> {
    const { columns, columnTypes } = original.native
    return andThen(this.prepareText(sql), (prepared) => ({
      ...prepared,
      native: { ...prepared.native, columns, columnTypes },
    }))
  }

  /** Lets `work` run Synod's own SQL, to which the rules do not apply, although a user's statement is under way. */
  protected aside<Result>(work: () => Result): Result {
    const { current } = this
    this.current = undefined
    try {
      return work()
    } finally {
      this.current = current
    }
  }

  private readonly succeeded = (result: SqlResult): SqlResult => {
    this.endStatement()
    return result
  }

  private readonly failed = (cause: unknown): never => {
    this.endStatement()
    throw this.refusal === undefined ? cause : new Error(this.refusal)
  }

  private endStatement(): void {
    this.current = undefined
    while (this.singleUse.length > 0) this.singleUse.pop()?.close()
  }

  private prepare(statement: Statement): Eventual<Prepared> {
    const { sql, kind, pragma } = statement
    const cached = this.prepared.get(sql)
    if (cached !== undefined) {
      this.effects = cached
      return cached
    }

    if (pragma !== undefined && hasEffect(pragma)) this.checkSyntax(sql)

    const isReusable = kind === 'query' || kind === 'write' || kind === 'savepoint'
    const isCached = isReusable && sql.length <= cachedLengthMax
    if (!isCached) return this.prepareText(sql)

    return andThen(this.prepareWithEffects(sql), (prepared) => this.prepared.add(sql, prepared))
  }

  /** A setting takes effect before SQLite has parsed the rest of its pragma. If that failed, nobody would note it. */
  private checkSyntax(sql: string): void {
    this.effects = noEffects()
    this.ignoresPragma = true
    try {
      this.db.prepare(sql).close()
    } finally {
      this.ignoresPragma = false
    }
  }

  /** The result is closed when the current statement ends. */
  private prepareText(sql: string): Eventual<Prepared> {
    return andThen(this.prepareWithEffects(sql), (prepared) => {
      this.singleUse.push(prepared.native)
      return prepared
    })
  }

  private prepareWithEffects(sql: string): Eventual<Prepared> {
    this.effects = noEffects()
    this.actions = 0

    const isSlow = mayPrepareSlowly({ isReadOnly: this.servesReadOnlySession }, sql)
    const preparing = isSlow ? this.db.prepareSlow(sql) : this.db.prepare(sql)

    return andThen(preparing, (native) => {
      // The member may have moved to other files meanwhile.
      if (!this.db.isOpen) throw new ViewEnded("the statement's connection was closed")
      return Object.assign(this.effects, { native, actions: this.actions })
    })
  }

  private runPrepared(
    statement: Statement,
    native: NativeStatement,
    values: SqlValue[],
    limit: ResultLimit | undefined,
  ): Eventual<SqlResult> {
    const { kind, pragma, slots } = statement
    if (pragma !== undefined && !reachesSqlite(pragma)) return ignorePragma(pragma)

    const { columns, columnTypes } = native
    const parameters = nativeArgumentsOf(slots, values)
    if (columns.length > 0) {
      limit?.check(sizeOfColumns(columns, columnTypes))

      return andThen(native.all(parameters, limit), (rows): SqlResult => {
        const lastInsertRowid = isInsert(statement) ? this.lastInsertRowid() : undefined
        return { type: 'result', columns, columnTypes, rows, changes: 0, lastInsertRowid }
      })
    }

    // `run` would stop at the first row, of which `incremental_vacuum` has an empty one for each page.
    if (pragma !== undefined) return andThen(native.all([], undefined), () => noResult)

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

  private lastInsertRowid(): bigint {
    return this.aside(() => this.db.rows('SELECT last_insert_rowid()')[0]?.[0] as bigint)
  }
}

function isSameHeader(a: IndexHeader, b: IndexHeader): boolean {
  return a === b || a.every((word, at) => word === b[at])
}

function isQuery({ kind, pragma }: Statement): boolean {
  return kind === 'query' || kind === 'explain' || kind === 'none' || (pragma !== undefined && !hasEffect(pragma))
}
