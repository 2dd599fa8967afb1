import type { StatementSync } from 'node:sqlite'
import {
  initialSessionState,
  type SessionState,
  type SqlSession,
  type TemporaryObject,
} from '../../interactive/session.ts'
import { foldCase } from '../../statements/sql-tokens.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { RepeatableInputs } from './repeatable-inputs.ts'
import { SqlConnection } from './sql-connection.ts'
import { loseTemporaryObjects } from './temporary-objects.ts'

/** Synod runs the checkpoints, and the log makes commits durable. A negative `cache_size` is in KiB. */
const settings = `PRAGMA writable_schema = ON; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0;
  PRAGMA cache_size = -${32 * 1024}; PRAGMA writable_schema = RESET`

/** A client's own connection, on which its transactions run. */
export class Writer extends SqlConnection {
  readonly session: SqlSession
  readonly inputs: RepeatableInputs
  readonly begin: StatementSync
  readonly commit: StatementSync
  private readonly selectCounters: StatementSync
  /** The state that SQLite's connection has, as of the end of its last transaction. */
  private state: SessionState = initialSessionState
  private hasForeignKeys = true

  constructor(file: DatabaseFile, session: SqlSession) {
    super(file.connect({ readOnly: false }))
    const { db } = this
    this.session = session
    loseTemporaryObjects(session, session.temporaryObjects)

    db.exec(settings)
    this.inputs = new RepeatableInputs(db)
    this.begin = db.prepare('BEGIN')
    this.commit = db.prepare('COMMIT')

    // `run` also returns the last rowid, and throws if that is too large for a number.
    this.begin.setReadBigInts(true)
    this.commit.setReadBigInts(true)

    this.selectCounters = db.prepare('SELECT last_insert_rowid(), changes()')
    this.selectCounters.setReadBigInts(true)
    this.selectCounters.setReturnArrays(true)
  }

  /** Gives the connection its session's state. No transaction may be open. */
  prepareFor(schemaId: number, hasForeignKeys: boolean): void {
    const { state } = this.session
    this.useSchema(schemaId)

    if (state.lastInsertRowid !== this.state.lastInsertRowid || state.changes !== this.state.changes)
      this.restoreCounters(state)
    this.useSettings(state.settings)
    this.state = state

    if (hasForeignKeys !== this.hasForeignKeys) this.db.exec(`PRAGMA foreign_keys = ${hasForeignKeys ? 'ON' : 'OFF'}`)
    this.hasForeignKeys = hasForeignKeys
  }

  /** Only a write can set the counters. A table without rowids leaves `last_insert_rowid()` as it is. */
  private restoreCounters({ lastInsertRowid, changes }: SessionState): void {
    // The user's settings could forbid the write, and an unreadable schema must not.
    this.useSettings(new Map([['writable_schema', 'PRAGMA writable_schema = ON']]))

    this.db.exec(`
      ATTACH ':memory:' AS counters;
      CREATE TABLE counters.rowids (id INTEGER PRIMARY KEY);
      CREATE TABLE counters.changes (id PRIMARY KEY) WITHOUT ROWID;
      INSERT INTO counters.rowids VALUES (${lastInsertRowid});
      WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${changes})
        REPLACE INTO counters.changes SELECT 0 FROM numbers;
      DETACH counters`)
  }

  /** Records in the session what a transaction has left behind. */
  saveState(): void {
    const [lastInsertRowid, changes] = this.selectCounters.get() as unknown as [bigint, bigint]
    this.state = { settings: this.remainingSettings(), lastInsertRowid, changes }
    this.session.state = this.state
  }

  private remainingSettings(): SessionState['settings'] {
    const { settings: current } = this.session.state
    const name = 'defer_foreign_keys'
    if (!current.has(name) || this.db.prepare(`PRAGMA ${name}`).get()?.[name] === 1) return current

    const remaining = new Map(current)
    remaining.delete(name)
    this.noteSettings(remaining)
    return remaining
  }

  /** Closes the connection. The program may expect both these temporary objects and the current ones. */
  giveUp(earlierObjects: readonly TemporaryObject[]): void {
    loseTemporaryObjects(this.session, this.session.temporaryObjects)
    loseTemporaryObjects(this.session, earlierObjects)
    if (this.db.isOpen) this.db.close()
  }

  /** Records in the session which temporary objects it has. */
  saveTemporaryObjects(): void {
    const rows = this.db.prepare('SELECT type, name, tbl_name FROM sqlite_temp_master').all()

    this.session.temporaryObjects = rows.map(({ type, name, tbl_name: table }) => ({
      name: foldCase(String(name)),
      table: type === 'trigger' ? foldCase(String(table)) : undefined,
    }))
  }
}
