import { andThen, type Eventual } from '../../../platform/eventual.ts'
import type { ChangeInputs } from '../../../machine/index.ts'
import type { SessionState, SqlSession } from '../../sql/session.ts'
import { foldCase } from '../../../sqlite/statements/sql-tokens.ts'
import { withCallsReplaced } from './counter-calls.ts'
import { Counters } from './counters.ts'
import type { Database } from './database.ts'
import { deferral, withoutDeferral } from './deferral.ts'
import { SqlConnection, type Prepared } from './sql-connection.ts'
import type { Statement } from './statement.ts'
import { loseTemporaryObjects } from './temporary-objects.ts'

/** Synod runs the checkpoints, and the log makes commits durable. A negative `cache_size` is in KiB. */
const settings = `PRAGMA writable_schema = ON; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0;
  PRAGMA cache_size = -${32 * 1024}; PRAGMA writable_schema = RESET`

/** A connection on which transactions run. */
export class Writer extends SqlConnection {
  /** The session that it serves at the moment. `useSessionState` must follow a change. */
  session: SqlSession
  /** Whether a statement has written to the temporary schema. No other session may get the connection then. */
  hasTemporaryData = false
  private readonly counters: Counters
  /** Whether SQLite's functions for the time and for random numbers are replaced. See repeatable-inputs.ts. */
  private readonly repeatsInputs: boolean

  /** `db` is a new connection that can write. */
  constructor(db: Database, session: SqlSession, repeatsInputs: boolean) {
    super(db)
    this.session = session
    this.counters = new Counters(db)
    this.repeatsInputs = repeatsInputs
    loseTemporaryObjects(session, session.temporaryObjects)

    this.useInputs(undefined)
    db.exec(settings)
  }

  useInputs(inputs: ChangeInputs | undefined): void {
    if (this.repeatsInputs) this.db.useInputs(inputs)
  }

  /** Gives the connection its session's settings and counters. */
  useSessionState(): void {
    const { state } = this.session
    this.counters.expect(state)
    this.useSettings(state.settings)
    this.renewDeferral()
  }

  /** Records in the session what a transaction has left behind. */
  saveSessionState(): void {
    const { lastInsertRowid, changes, totalChanges } = this.counters.read()
    this.session.state = { settings: this.remainingSettings(), lastInsertRowid, changes, totalChanges }

    // The inputs refer to the transaction's client, which must be collected if the program drops it.
    this.useInputs(undefined)
  }

  /** Returns a function that hides from the client how the statements since this call have changed its counters. */
  rememberCounters(): () => void {
    const values = this.counters.read()
    return () => this.counters.expect(values)
  }

  /** Goes on for another session, which must have the same settings. A transaction may be open. */
  switchTo(session: SqlSession): void {
    if (session === this.session) return

    this.saveSessionState()
    this.session = session
    this.useSessionState()
  }

  private remainingSettings(): SessionState['settings'] {
    const { settings: current } = this.session.state
    if (!current.has(deferral) || this.pragma(deferral) === 1n) return current

    const remaining = withoutDeferral(current)
    this.noteSettings(remaining)
    return remaining
  }

  /** See counters.ts. */
  protected override withClientsCounters(statement: Statement, original: Prepared): Eventual<Prepared> {
    const preparing = original.readCounters.size === 0 ? original : this.withRightCounters(statement, original)
    return andThen(preparing, (prepared) => this.readyCountersFor(statement, prepared))
  }

  private readyCountersFor(statement: Statement, prepared: Prepared): Prepared {
    const { kind } = statement

    // FTS4's `optimize` runs statements of its own, which set the counters.
    const mayWrite = kind === 'query' ? prepared.optimizes : kind !== 'explain' && kind !== 'pragma'
    if (mayWrite) this.restoreCounters(prepared.readCounters.has('changes'))

    this.counters.noteStatement(kind === 'write')
    return prepared
  }

  private withRightCounters(statement: Statement, original: Prepared): Eventual<Prepared> {
    const isAnyWrong = this.aside(() => [...original.readCounters].some((counter) => this.counters.isWrong(counter)))
    if (!isAnyWrong) return original

    const values = this.aside(() => this.counters.read())
    if (statement.kind === 'query') return this.queryWithCounters(statement, original, values)
    if (statement.kind !== 'write') return original

    // The last rowid changes with each row of an INSERT, so its calls stay.
    const { changes, totalChanges } = values
    return this.prepareInPlaceOf(original, withCallsReplaced(statement.sql, { changes, totalChanges }))
  }

  private restoreCounters(callsChanges: boolean): void {
    this.aside(() => {
      const sql = this.counters.restoringSql(callsChanges)
      if (sql === undefined) return

      this.execWithWritableSchema(sql)
      this.counters.restored()
    })
  }

  /** Runs SQL that writes to the temporary schema table, whatever the client's settings are. */
  private execWithWritableSchema(sql: string): void {
    const { settings: current } = this.session.state
    const valueOf = (name: string): bigint => (current.has(name) ? this.pragma(name) : 0n)

    // These pragmas take effect while they are prepared. EXPLAIN skips their bytecode, which would only make SQLite
    // prepare all of the connection's statements again.
    const set = (name: string, value: bigint): string => `EXPLAIN PRAGMA ${name} = ${value};`
    const lift = set('writable_schema', 1n) + (current.has('query_only') ? set('query_only', 0n) : '')

    // Setting `defer_foreign_keys` to 0 would make SQLite forget the transaction's violations, even if it is 0 already.
    const others = ['query_only', deferral].filter((name) => valueOf(name) === 1n)
    const putBack = ['writable_schema', ...others].map((name) => set(name, valueOf(name))).join('')

    try {
      // The schema is loaded first, because `writable_schema` would make SQLite skip what it cannot read.
      this.db.exec(`SELECT 1 FROM temp.sqlite_master LIMIT 0; ${lift} ${sql}; ${putBack}`)
    } catch (error) {
      // Nobody knows which settings and savepoints the connection has now.
      this.close()
      throw error
    }
  }

  /** The client may have set `query_only` after its edit of the schema. */
  raiseSchemaVersion(): void {
    const version = this.pragma('schema_version') + 1n
    const queryOnly = this.pragma('query_only')
    try {
      this.db.exec(`PRAGMA query_only = OFF; PRAGMA schema_version = ${version}`)
    } finally {
      this.db.exec(`PRAGMA query_only = ${queryOnly}`)
    }
  }

  /** Records in the session which temporary objects it has. */
  saveTemporaryObjects(): void {
    const rows = this.db.rows('SELECT type, name, tbl_name FROM sqlite_temp_master')

    this.session.temporaryObjects = rows.map(([type, name, table]) => ({
      type: String(type),
      name: foldCase(String(name)),
      table: type === 'trigger' ? foldCase(String(table)) : undefined,
    }))
  }
}
