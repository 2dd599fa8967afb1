import type { SessionState, SqlSession, TemporaryObject } from '../../interactive/session.ts'
import { foldCase } from '../../statements/sql-tokens.ts'
import { allCounters, Counters, onlyRowid, type Counter } from './counters.ts'
import type { Database } from './database.ts'
import { SqlConnection, type Effects } from './sql-connection.ts'
import type { Statement } from './statement.ts'
import { loseTemporaryObjects } from './temporary-objects.ts'

/** Synod runs the checkpoints, and the log makes commits durable. A negative `cache_size` is in KiB. */
const settings = `PRAGMA writable_schema = ON; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0;
  PRAGMA cache_size = -${32 * 1024}; PRAGMA writable_schema = RESET`

/** The user's settings could forbid the write that restores the counters, and an unreadable schema must not. */
const settingsForCounters = new Map([['writable_schema', 'PRAGMA writable_schema = ON']])

const listsOfDatabases = ['pragma_database_list', 'pragma_table_list']

/** A client's own connection, on which its transactions run. */
export class Writer extends SqlConnection {
  readonly session: SqlSession
  private readonly counters: Counters
  private hasForeignKeys = true

  /** `db` is a new connection that can write. */
  constructor(db: Database, session: SqlSession) {
    super(db)
    this.session = session
    this.counters = new Counters(db)
    loseTemporaryObjects(session, session.temporaryObjects)

    db.exec(settings)
  }

  /** Gives the connection its session's state. No transaction may be open. */
  prepareFor(schemaId: number, hasForeignKeys: boolean, purpose: 'query' | 'transaction'): void {
    const { counters } = this
    const { state } = this.session
    this.useSchema(schemaId)

    // Every write reports the last rowid.
    counters.expect(state)
    const needed = counters.isNear ? allCounters : onlyRowid
    if (purpose === 'transaction' && counters.lacks(needed)) {
      if (!counters.hasTable || state.settings.size > 0) this.useSettings(settingsForCounters)
      counters.restore(needed)
    }
    this.useSettings(state.settings)

    if (hasForeignKeys !== this.hasForeignKeys) this.db.exec(`PRAGMA foreign_keys = ${hasForeignKeys ? 'ON' : 'OFF'}`)
    this.hasForeignKeys = hasForeignKeys
  }

  override reloadSchema(): void {
    this.aside(() => this.counters.detach())
    super.reloadSchema()
  }

  /** Only these statements could notice another database. */
  protected override beforePreparing({ kind, names }: Statement): void {
    const isPlain = (kind === 'query' || kind === 'write') && !listsOfDatabases.some((name) => names.has(name))
    if (!isPlain) this.aside(() => this.counters.detach())
  }

  protected override beforeRunning({ kind }: Statement, { readCounters }: Effects): void {
    if (readCounters.size > 0 && this.counters.lacks(readCounters)) this.restoreCounters(readCounters)
    if (kind === 'write') this.counters.noteWrite()
  }

  /** A transaction may be open, so no setting that belongs to it may change. */
  private restoreCounters(needed: ReadonlySet<Counter>): void {
    const { counters, session } = this
    const queryOnly = session.state.settings.get('query_only')

    this.aside(() => {
      counters.read()
      if (!counters.lacks(needed)) return

      this.db.exec('PRAGMA query_only = OFF')
      counters.restore(needed)
      if (queryOnly !== undefined) this.db.exec(queryOnly)
    })
  }

  /** Records in the session what a transaction has left behind. */
  saveState(): void {
    const { counters, session } = this
    const { lastInsertRowid, changes, totalChanges } = counters.read()

    session.state = { settings: this.remainingSettings(), lastInsertRowid, changes, totalChanges }
  }

  private remainingSettings(): SessionState['settings'] {
    const { settings: current } = this.session.state
    const name = 'defer_foreign_keys'
    if (!current.has(name) || this.pragma(name) === 1n) return current

    const remaining = new Map(current)
    remaining.delete(name)
    this.noteSettings(remaining)
    return remaining
  }

  /** Returns the value of a pragma that reports a number. */
  pragma(name: string): bigint {
    return this.db.rows(`PRAGMA ${name}`)[0]?.[0] as bigint
  }

  /** Closes the connection. The program may expect both these temporary objects and the current ones. */
  giveUp(earlierObjects: readonly TemporaryObject[]): void {
    loseTemporaryObjects(this.session, this.session.temporaryObjects)
    loseTemporaryObjects(this.session, earlierObjects)
    if (this.db.isOpen) this.db.close()
  }

  /** Records in the session which temporary objects it has. */
  saveTemporaryObjects(): void {
    const rows = this.db.rows('SELECT type, name, tbl_name FROM sqlite_temp_master')

    this.session.temporaryObjects = rows.map(([type, name, table]) => ({
      name: foldCase(String(name)),
      table: type === 'trigger' ? foldCase(String(table)) : undefined,
    }))
  }
}
