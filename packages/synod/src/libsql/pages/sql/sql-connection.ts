import { andThen, orElse, type Eventual } from '../../../platform/eventual.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { NeedsTransaction, type SqlArguments, type SqlResult } from '../../sql/contract.ts'
import { slotValuesOf } from '../../sql/parameters.ts'
import { ignorePragma, noResult } from '../../sql/pragmas.ts'
import { sizeOfColumns, sqliteValueBytesMax, type ResultLimit } from '../../sql/result-size.ts'
import { initialSessionState, type SessionState } from '../../sql/session.ts'
import { connectionSettings, hasEffect } from '../../../sqlite/statements/statement-kind.ts'
import { isCorruption } from '../../../sqlite/node-sqlite.ts'
import { foldCase } from '../../../sqlite/statements/sql-tokens.ts'
import { action as actions, verdict } from '../engine/c-api.ts'
import type { Authorizer } from '../engine/connection.ts'
import { isQuickFunction, needsThread, type Attempt } from './attempts.ts'
import type { Database, Execution, NativeStatement } from './database.ts'
import { deferral } from './deferral.ts'
import { refreshFullTextTables } from './full-text.ts'
import { allowsGrouping, groupObstacles } from './grouping.ts'
import { LocalDatabase } from './local-database.ts'
import type { QueryState } from './query-state.ts'
import { reachesSqlite, refusalOf } from './rules.ts'
import { tablesWithSlowFunctions, type TablesWithSlowFunctions } from './schema-functions.ts'
import { cachedLengthMax, StatementCache } from './statement-cache.ts'
import { isInsert, type Statement } from './statement.ts'

/** How one of the user's statements runs. */
interface RunOptions extends Pick<Execution, 'inputs' | 'cutOff'> {
  readonly limit?: ResultLimit | undefined
  /** With this, the statement may fail with `NeedsThread`. */
  readonly attempt?: Attempt | undefined
  /**
   * Whether the member must not wait while a thread prepares the statement. Even a short text can be made to take minutes,
   * as with common table expressions that each read the one before twice. Only clients that may write are trusted not to.
   */
  readonly mayPrepareSlowly?: boolean
  /** Only for a query: the client's value of `PRAGMA foreign_keys`. */
  readonly hasForeignKeys?: boolean
  /** Called once the statement is prepared. It may throw to keep it from running. */
  readonly check?: (effects: Effects) => void
  /** Throws if the statement was given up. A thread forgets that it was told to stop when it gets its next request. */
  readonly checkWanted?: (() => void) | undefined
}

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
  /** Whether a trigger or a view calls `changes()`. */
  countsInTrigger: boolean
  /** Whether it calls a function that an attempt does not allow. */
  callsSlowFunction: boolean
  /** Whether it uses a table whose definition may call such a function. */
  usesSlowSchema: boolean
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
  countsInTrigger: false,
  callsSlowFunction: false,
  usesSlowSchema: false,
  writtenTables: new Set(),
})

interface Prepared extends Effects {
  readonly native: NativeStatement
  /** How often SQLite has asked the authorizer while it prepared the statement, with its triggers and views. */
  readonly actions: number
}

/** For the size of a statement's bytecode, each action counts as this many characters of text. */
const sizeOfAction = 64

/** One of SQLite's connections, on which the user's statements run. Its methods throw for a statement that fails. */
export class SqlConnection {
  readonly db: Database
  /** Those of the last statement, even if it has failed. */
  effects: Effects = noEffects()
  /** The value of `PRAGMA foreign_keys`. */
  private hasForeignKeysOn = true
  private readonly prepared = new StatementCache<Prepared>({
    extraSizeOf: (prepared) => prepared.actions * sizeOfAction,
    release: ({ native }) => native.close(),
  })
  /** The current statement, if it is not cached. */
  private singleUse: NativeStatement | undefined
  private settings: SessionState['settings'] = initialSessionState.settings
  /** Identifies the schema that the connection has last used. */
  private schemaId: number | undefined
  /** The user's statement that SQLite is preparing or running. Synod's own SQL may do anything. */
  private current: Statement | undefined
  private refusal: string | undefined
  private ignoresPragma = false
  private actions = 0
  private isSchemaPlain: boolean | undefined
  private slowTables: TablesWithSlowFunctions | undefined

  constructor(db: Database) {
    this.db = db
    db.setAuthorizer(this.authorize)
  }

  private readonly authorize: Authorizer = (action, first, second, database, source) => {
    const { current } = this
    if (current === undefined) return verdict.allow
    this.actions++

    if (action === actions.read) {
      this.noteRead(foldCase(first ?? ''))
      return verdict.allow
    }
    if (action === actions.function) this.noteCall(foldCase(second ?? ''), source)

    // Some pragmas take effect while they are prepared. One that Synod answers by itself only has its syntax checked.
    const isOwnPragma = action === actions.pragma && current.pragma !== undefined
    if (isOwnPragma && (this.ignoresPragma || !reachesSqlite(current.pragma))) return verdict.ignore

    const isWrite = action === actions.insert || action === actions.update || action === actions.delete
    if (isWrite) this.noteWrite(foldCase(first ?? ''))
    if (isWrite && database === 'temp') this.effects.writesTemporary = true
    if (isWrite && /^sqlite_(?:master|stat)/i.test(first ?? '')) this.effects.writesCatalog = true

    const refusal = refusalOf(action, foldCase(first ?? ''), second === null ? undefined : foldCase(second), current)
    this.refusal ??= refusal
    return refusal === undefined ? verdict.allow : verdict.deny
  }

  private noteRead(table: string): void {
    this.effects.optimizes ||= table === 'pragma_optimize'
    this.effects.readsForeignKeys ||= table === 'pragma_foreign_keys'
    this.effects.usesSlowSchema ||= this.slowTables?.whenRead.has(table) === true
  }

  private noteWrite(table: string): void {
    this.effects.writtenTables.add(table)
    this.effects.usesSlowSchema ||= this.slowTables?.whenWritten.has(table) === true
  }

  private noteCall(name: string, source: string | null): void {
    this.effects.optimizes ||= name === 'optimize'
    this.effects.countsInTrigger ||= name === 'changes' && source !== null
    this.effects.callsSlowFunction ||= !isQuickFunction(name)
  }

  // The state that the connection sees

  /** Whether `show` can give it this state. Otherwise it must be replaced with a new connection. */
  canShow({ settings, schemaId }: QueryState): boolean {
    // Once `case_sensitive_like` was set, SQLite refuses to load a schema that has LIKE in an index.
    const canUseSchema = this.schemaId === schemaId || !this.settings.has('case_sensitive_like')
    return canUseSchema && this.canServe(settings)
  }

  /** Prepares the connection for a query. */
  show({ reading, schemaId, settings, counters }: QueryState): void {
    this.db.show(reading)
    this.db.setCounters(counters)
    this.useSchema(schemaId)
    this.useSettings(settings)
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

  /** Makes the next `useSchema` load it, as after a commit that is dropped. */
  forgetSchema(): void {
    this.schemaId = undefined
  }

  /** Loads all of the schema or none, even if the client has switched `writable_schema` on. */
  reloadSchema(): void {
    this.forgetStatements()

    try {
      // RESET also switches the setting off.
      this.db.exec('PRAGMA writable_schema = RESET; SELECT 1 FROM sqlite_master LIMIT 0')

      // Only the member's own thread makes attempts.
      if (this.db instanceof LocalDatabase) this.slowTables = tablesWithSlowFunctions(this.db)
    } catch (error) {
      // Each statement that needs the schema will report this error.
      if (!isCorruption(error)) throw error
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

  /** Whether it can get these settings, and another state. Otherwise it must be replaced with a new connection. */
  canServe(settings: SessionState['settings']): boolean {
    const { db, settings: current } = this

    // After a failure, R*Tree may leave a read open, which would mix the pages of two states.
    if (!db.isOpen || db.isReading) return false

    return (
      current === settings ||
      lastingSettings.every((name) => !current.has(name) || current.get(name) === settings.get(name))
    )
  }

  useSettings(settings: SessionState['settings']): void {
    if (settings !== this.settings && settings.size + this.settings.size > 0) this.changeSettings(settings)

    // The end of any transaction has switched this one off.
    const deferring = settings.get(deferral)
    if (deferring !== undefined) this.applySetting(deferring)
  }

  private changeSettings(settings: SessionState['settings']): void {
    for (const [name, defaultValue] of connectionSettings) {
      const pragma = settings.get(name)
      if (pragma !== this.settings.get(name)) this.applySetting(pragma ?? `PRAGMA ${name} = ${defaultValue}`)
    }
    this.noteSettings(settings)
  }

  get hasForeignKeys(): boolean {
    return this.hasForeignKeysOn
  }

  /** No transaction may be open. */
  useForeignKeys(isOn: boolean): void {
    if (isOn !== this.hasForeignKeys) this.db.exec(`PRAGMA foreign_keys = ${isOn ? 'ON' : 'OFF'}`)
    this.hasForeignKeysOn = isOn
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

  /** Like `run`, outside any transaction of the draft, where a commit would never be replicated. */
  query(statement: Statement, given: SqlArguments, options: RunOptions): Eventual<SqlResult> {
    if (!isQuery(statement)) throw new NeedsTransaction('a read cannot change the database')
    const { hasForeignKeys = true } = options

    const check = ({ optimizes, readsForeignKeys }: Effects): void => {
      if (optimizes) throw new NeedsTransaction('the query writes to the database')

      // This makes SQLite prepare all statements again, so it is done only where it matters.
      if (readsForeignKeys) this.aside(() => this.useForeignKeys(hasForeignKeys))
    }
    return this.run(statement, given, options, check)
  }

  run(
    statement: Statement,
    given: SqlArguments,
    options: RunOptions,
    check: RunOptions['check'] = options.check,
  ): Eventual<SqlResult> {
    if (statement.kind === 'none') return noResult
    const { limit, attempt } = options
    const values = slotValuesOf(statement.slots, given)

    const runChecked = (prepared: Prepared): Eventual<SqlResult> => {
      check?.(prepared)
      if (attempt !== undefined && prepared.callsSlowFunction) throw needsThread
      attempt?.limitValues(prepared.usesSlowSchema)

      // The rules do not apply to Synod's own SQL.
      this.current = undefined
      if (statement.mentions.integrityCheck) refreshFullTextTables(this.db)

      return andThen(this.readyFor(statement, prepared, attempt), () => {
        options.checkWanted?.()
        this.current = statement
        return this.runPrepared(statement, prepared.native, values, options)
      })
    }

    this.db.limitValues(limit?.valueBytesMax ?? sqliteValueBytesMax)
    return this.withPrepared(statement, options, runChecked)
  }

  /** Returns a statement's columns. Other kinds than these have none, and some take effect while they are prepared. */
  describe(statement: Statement, options: RunOptions = {}): Eventual<SqlResult> {
    if (!['query', 'explain', 'write'].includes(statement.kind)) return noResult

    const resultOf = ({ native: { columns, columnTypes } }: Prepared): SqlResult => ({
      ...noResult,
      columns,
      columnTypes,
    })
    return this.withPrepared(statement, options, resultOf)
  }

  /** Called before a statement runs that is prepared and allowed. */
  protected readyFor(_statement: Statement, _effects: Effects, _attempt: Attempt | undefined): Eventual<unknown> {
    return undefined
  }

  /** Lets `work` run Synod's own SQL, to which the rules do not apply, although a user's statement is under way. */
  private aside(work: () => void): void {
    const { current } = this
    this.current = undefined
    try {
      work()
    } finally {
      this.current = current
    }
  }

  private withPrepared(
    statement: Statement,
    options: RunOptions,
    use: (prepared: Prepared) => Eventual<SqlResult>,
  ): Eventual<SqlResult> {
    const failed = (cause: unknown): never => {
      this.endStatement()
      if (this.refusal !== undefined) throw new Error(this.refusal)
      throw options.attempt?.isToBlameFor(cause) === true ? needsThread : cause
    }

    this.current = statement
    this.refusal = undefined
    const running = orElse(() => andThen(this.prepare(statement, options), use), failed)
    return andThen(running, this.succeeded)
  }

  private readonly succeeded = (result: SqlResult): SqlResult => {
    this.endStatement()
    return result
  }

  private endStatement(): void {
    this.current = undefined
    this.singleUse?.close()
    this.singleUse = undefined
  }

  private prepare(statement: Statement, { attempt, mayPrepareSlowly = false }: RunOptions): Eventual<Prepared> {
    const { sql, kind, pragma } = statement
    const cached = this.prepared.get(sql)
    this.effects = cached ?? noEffects()

    attempt?.beginStatement(sql, cached !== undefined)
    if (cached !== undefined) return cached
    if (pragma !== undefined && hasEffect(pragma)) this.checkSyntax(sql)

    const isLong = sql.length > cachedLengthMax
    const isCached = !isLong && (kind === 'query' || kind === 'write' || kind === 'savepoint')
    this.actions = 0

    return andThen(isLong || mayPrepareSlowly ? this.db.prepareSlow(sql) : this.db.prepare(sql), (native) => {
      const prepared = Object.assign(this.effects, { native, actions: this.actions })
      if (isCached) return this.prepared.add(sql, prepared)

      this.singleUse = native
      return prepared
    })
  }

  /** A setting takes effect before SQLite has parsed the rest of its pragma. If that failed, nobody would note it. */
  private checkSyntax(sql: string): void {
    this.ignoresPragma = true
    try {
      this.db.prepare(sql).close()
    } finally {
      this.ignoresPragma = false
    }
  }

  private runPrepared(
    statement: Statement,
    native: NativeStatement,
    values: SqlValue[],
    { limit, attempt, inputs, cutOff }: RunOptions,
  ): Eventual<SqlResult> {
    const { kind, pragma } = statement
    if (pragma !== undefined && !reachesSqlite(pragma)) return ignorePragma(pragma)

    const { columns, columnTypes } = native
    const hasColumns = columns.length > 0
    if (hasColumns) limit?.check(sizeOfColumns(columns, columnTypes))

    const setsChanges = kind === 'write'
    return andThen(native.run({ values, setsChanges, inputs, cutOff }, limit, attempt), (rows): SqlResult => {
      if (hasColumns) {
        const lastInsertRowid = isInsert(statement) ? this.db.counters.lastInsertRowid : undefined
        return { type: 'result', columns, columnTypes, rows, changes: 0, lastInsertRowid }
      }
      if (pragma !== undefined) return noResult

      // After any other statement, SQLite still reports the count of the last write.
      const { changes, lastInsertRowid } = this.db.counters
      const changedRows = setsChanges ? Number(changes) : 0
      return { type: 'result', columns, columnTypes, rows: [], changes: changedRows, lastInsertRowid }
    })
  }
}

function isQuery({ kind, pragma }: Statement): boolean {
  return kind === 'query' || kind === 'explain' || kind === 'none' || (pragma !== undefined && !hasEffect(pragma))
}
