import { assert, present } from '../../../core/index.ts'
import { resultCode, SqliteError, type Pointer } from './c-api.ts'
import { Counters } from './counters.ts'
import type { Instance } from './instance.ts'
import { MainFile } from './main-file.ts'
import type { Pages } from './pages.ts'
import { PreparedStatement, type StatementHost } from './prepared-statement.ts'
import type { StopCheck } from './stop-check.ts'
import type { Vfs } from './vfs.ts'

/** See https://sqlite.org/c3ref/set_authorizer.html. `source` is the trigger or the view that causes the action. */
export type Authorizer = (
  action: number,
  first: string | null,
  second: string | null,
  database: string | null,
  source: string | null,
) => number

/** What a connection needs of its engine. */
export interface ConnectionHost {
  readonly instance: Instance
  readonly vfs: Vfs
  readonly stopCheck: StopCheck
  /** Pointers to functions. */
  readonly progressHandler: Pointer
  readonly authorizer: Pointer
  readonly free: Pointer
  /** By their names in SQL. */
  readonly functions: Readonly<Record<string, Pointer>>
  /** Room for two pointers that a function of SQLite returns. */
  readonly results: Pointer
  /** Must surround all calls of SQLite for a connection. */
  callFor<Result>(connection: Connection, work: () => Result): Result
}

export interface ConnectionOptions {
  /** Limits SQLite's cache of pages. */
  readonly cacheBytes: number
  /** What `PRAGMA database_list` reports. */
  readonly path?: string
}

/** SQLITE_OPEN_READWRITE. It is the `Pages` that decide whether a write succeeds. */
const openFlags = 2
/** SQLITE_UTF8 and SQLITE_INNOCUOUS */
const functionFlags = 1 | 0x20_0000
/** SQLITE_LIMIT_LENGTH and SQLITE_LIMIT_LIKE_PATTERN_LENGTH */
const limits = { valueBytes: 0, patternBytes: 8 }
/** SQLITE_DBCONFIG_DQS_DML and SQLITE_DBCONFIG_DQS_DDL */
const doubleQuoteOptions = [1013, 1014]
/** The progress handler runs after this many instructions, which take some tens of microseconds. */
const instructionsPerStopCheck = 1000

/**
 * The official build has these tables, but `node:sqlite` does not. The first would let SQL write any page, and the
 * second shows the statements of the connection's other clients.
 */
const hiddenModules = ['sqlite_dbpage', 'sqlite_stmt', 'bytecode', 'tables_used']

/**
 * The build's default for `temp_store` would limit a sort to the instance's memory. `journal_mode` stays DELETE. With OFF,
 * SQLite would keep half of a statement that fails, and MEMORY would limit a transaction. With TRUNCATE, it may keep the
 * journal of a rollback that has failed, and try that again on whichever state the connection shows next.
 *
 * These pragmas load the schema. With `writable_schema`, they also work if SQLite cannot read that.
 */
function settingsFor(cacheBytes: number): string {
  return `PRAGMA writable_schema = ON; PRAGMA synchronous = OFF; PRAGMA temp_store = FILE;
    PRAGMA cache_size = -${Math.ceil(cacheBytes / 1024)}; PRAGMA foreign_keys = ON; PRAGMA writable_schema = RESET`
}

/** One of SQLite's connections. `Engine.connect` returns it. */
export class Connection {
  /** The `sqlite3` object, or 0 once it is closed. */
  db: Pointer = 0
  authorizer: Authorizer | undefined
  /** They must not be used once the connection is closed. */
  readonly counters: Counters
  private readonly host: ConnectionHost
  /** Undefined for a database on the engine's `Disk`. */
  private readonly file: MainFile | undefined
  private readonly statements = new Set<PreparedStatement>()
  private readonly statementHost: StatementHost

  constructor(host: ConnectionHost, pages: Pages | undefined, { cacheBytes, path = 'main' }: ConnectionOptions) {
    this.host = host
    this.file = pages && new MainFile(pages)
    this.statementHost = {
      instance: host.instance,
      free: host.free,
      call: (work) => this.call(work),
      run: (statement, work) => this.run(statement, work),
      lastError: () => this.lastError(),
      closed: (statement) => this.statements.delete(statement),
    }

    try {
      host.callFor(this, () => this.open(path))
      this.counters = new Counters(host.instance.c, this.db)

      // The VFS has no shared memory, without which SQLite reads a WAL only in this mode.
      if (pages === undefined) this.exec('PRAGMA locking_mode = EXCLUSIVE')
      this.exec(settingsFor(cacheBytes))
    } catch (error) {
      this.close()
      throw error
    }
  }

  private open(path: string): void {
    const { instance, vfs, results, progressHandler, functions } = this.host
    const { c } = instance

    // SQLite returns a connection even if it fails, unless it lacks the memory for that.
    const open = (name: Pointer): number => c.sqlite3_open_v2(name, results, openFlags, 0)
    const code = vfs.openWith(this.file, () => instance.withText(path, open))
    this.db = instance.heap.readUInt32LE(results)
    this.check(code)

    // A module without methods is removed.
    for (const module of hiddenModules)
      this.check(instance.withText(module, (name) => c.sqlite3_create_module(this.db, name, 0, 0)))

    for (const [name, call] of Object.entries(functions)) {
      const create = (text: Pointer): number =>
        c.sqlite3_create_function(this.db, text, 0, functionFlags, 0, call, 0, 0)
      this.check(instance.withText(name, create))
    }

    c.sqlite3_progress_handler(this.db, instructionsPerStopCheck, progressHandler, 0)
  }

  get isOpen(): boolean {
    return this.db !== 0 && this.host.instance.brokenBy === undefined
  }

  // The state that it sees

  /**
   * Chooses what the next transaction reads, and where it writes. Preparing a statement may read too. Unless the pages
   * are those that it has already, `isReading` must be false.
   *
   * SQLite loads the schema again only if its version number has changed. An undone commit may have used the same number
   * for another schema, so the caller must then ask for that with `PRAGMA writable_schema = RESET`.
   */
  show(pages: Pages): void {
    present(this.file, 'the connection is to pages').show(pages)
  }

  /** Whether a transaction has begun to read. After a failure, R*Tree may leave a read open even outside of one. */
  get isReading(): boolean {
    return present(this.file, 'the connection is to pages').isLocked
  }

  get isTransaction(): boolean {
    return this.isOpen && this.call(() => this.host.instance.c.sqlite3_get_autocommit(this.db)) === 0
  }

  // Settings

  setAuthorizer(authorizer: Authorizer): void {
    this.authorizer = authorizer
    this.call(() => this.check(this.host.instance.c.sqlite3_set_authorizer(this.db, this.host.authorizer, 0)))
  }

  /** Sets the limit on one text, blob or stored row, or on a pattern of LIKE or GLOB. SQLite has a maximum for each. */
  limit(kind: keyof typeof limits, bytesMax: number): void {
    this.call(() => this.host.instance.c.sqlite3_limit(this.db, limits[kind], bytesMax))
  }

  /** Lets a name in double quotes be a text if no column has that name, as old databases and dumps may need it. */
  allowTextInDoubleQuotes(): void {
    const { c } = this.host.instance
    for (const option of doubleQuoteOptions)
      this.call(() => this.check(c['sqlite3__wasm_db_config_ip'](this.db, option, 1, 0)))
  }

  /** Replaces a function with one that fails the statement with this error. -1 stands for any number of parameters. */
  refuseFunction(name: string, parameters: number, error: Error): void {
    const { instance } = this.host
    const refuse = (): never => {
      throw error
    }
    const [call = 0] = instance.addCallbacks([{ parameters: 'iii', isVoid: true, run: refuse }], resultCode.ok)

    const create = (text: Pointer): number =>
      instance.c.sqlite3_create_function(this.db, text, parameters, functionFlags, 0, call, 0, 0)
    this.call(() => this.check(instance.withText(name, create)))
  }

  // Statements

  /** Runs any number of statements, and ignores their rows. They cannot be stopped. */
  exec(sql: string): void {
    const { instance } = this.host
    this.call(() => instance.withText(sql, (text) => this.check(instance.c.sqlite3_exec(this.db, text, 0, 0, 0))))
  }

  /** Rolls the open transaction back, in a time that does not depend on its size. No other connection may be writing. */
  rollBack(): void {
    // SQLite would write each page again, but the file drops them all, together with SQLite's cache.
    if (this.file?.hasChanges === true) this.host.vfs.emptyJournal()
    this.exec('ROLLBACK')
  }

  /** Prepares the first statement of the text, which must have one. */
  prepare(sql: string): PreparedStatement {
    const { instance, results } = this.host

    const prepare = (text: Pointer): PreparedStatement => {
      this.check(instance.c.sqlite3_prepare_v2(this.db, text, -1, results, results + 4))
      const pointer = instance.heap.readUInt32LE(results)
      if (pointer === 0) throw new Error('the SQL has no statement')

      const rest = instance.textAt(instance.heap.readUInt32LE(results + 4)) ?? ''
      const statement = new PreparedStatement(this.statementHost, pointer, rest)
      this.statements.add(statement)
      return statement
    }
    return this.call(() => instance.withText(sql, prepare))
  }

  /** Closes its statements too, and rolls back an open transaction. */
  close(): void {
    if (!this.isOpen) return

    for (const statement of this.statements) statement.close()
    this.call(() => {
      const { db } = this
      this.db = 0
      this.host.instance.c.sqlite3_close_v2(db)
    })
  }

  private call<Result>(work: () => Result): Result {
    assert(this.db !== 0, 'the connection is open')
    return this.host.callFor(this, work)
  }

  private run(statement: Pointer, work: () => void): void {
    const { instance, stopCheck } = this.host
    const { c } = instance

    // SQLite may have ignored the callback's error, and kept the changes of a statement that is about to fail.
    const rollBackIfFailed = (): void => {
      if (!instance.hasCallbackFailed || c.sqlite3_stmt_readonly(statement) !== 0) return
      if (c.sqlite3_get_autocommit(this.db) === 0)
        instance.withText('ROLLBACK', (sql) => c.sqlite3_exec(this.db, sql, 0, 0, 0))
    }
    this.call(() => instance.thenCleanUp(() => stopCheck.during(statement, work), rollBackIfFailed))
  }

  private check(code: number): void {
    if (code !== resultCode.ok) throw this.lastError()
  }

  private lastError(): SqliteError {
    const { instance } = this.host
    const message = instance.textAt(instance.c.sqlite3_errmsg(this.db)) ?? ''
    return new SqliteError(message, instance.c.sqlite3_extended_errcode(this.db))
  }
}
