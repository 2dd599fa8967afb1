/**
 * A client's statements may run on several connections: its own, one on a thread, and one on the leader. Each must give
 * the same `last_insert_rowid()`, `changes()` and `total_changes()` as a single connection would, but SQLite has no
 * statement that sets these _counters_.
 *
 * - **A query gets them in its text,** on whichever connection it runs. Each call is replaced with the client's value,
 *   also in the views that it reads. Functions of the same names would not do, because a connection that writes needs
 *   SQLite's own: nothing else counts the work of triggers.
 * - A write gets `changes()` and `total_changes()` in its own text too. That leaves the last rowid, which every write
 *   reports, and `changes()` in triggers, views and defaults. For those, Synod writes rows and rolls them back. The
 *   counters survive that, and nothing else does. No statement lowers the total, so there it may be inexact.
 *
 * @module
 */
import type { SessionState } from '../../sql/session.ts'
import type { Database } from './database.ts'

export type CounterValues = Omit<SessionState, 'settings'>
export type Counter = keyof CounterValues

/** The counter that each of SQLite's functions returns. */
export const counterFunctions: ReadonlyMap<string, Counter> = new Map([
  ['last_insert_rowid', 'lastInsertRowid'],
  ['changes', 'changes'],
  ['total_changes', 'totalChanges'],
])

/** Tracks a client's counters on a connection that can write, whose own counters may have other values. */
export class Counters {
  private readonly db: Database
  /** What the client's statements should see. */
  private wanted: CounterValues = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n }
  /** What SQLite's connection had at the same moment. */
  private actual: CounterValues = this.wanted
  /** What has run since that moment. A `write` has certainly set `changes()`, even if to the same value. */
  private sinceThen: 'nothing' | 'statement' | 'write' = 'nothing'

  constructor(db: Database) {
    this.db = db
  }

  /** Notes the values that the client expects. */
  expect(wanted: CounterValues): void {
    this.update()
    this.wanted = wanted
  }

  /** Called before each of the client's statements. */
  noteStatement(isWrite: boolean): void {
    if (this.sinceThen !== 'write') this.sinceThen = isWrite ? 'write' : 'statement'
  }

  /** Returns the client's values after the statements that have run since `expect`. */
  read(): CounterValues {
    this.update()
    return this.wanted
  }

  private update(): void {
    if (this.sinceThen === 'nothing') return
    const { wanted, actual: before } = this
    const now = this.select()

    this.wanted = {
      lastInsertRowid: now.lastInsertRowid === before.lastInsertRowid ? wanted.lastInsertRowid : now.lastInsertRowid,
      changes: this.sinceThen === 'write' || now.changes !== before.changes ? now.changes : wanted.changes,
      totalChanges: wanted.totalChanges + now.totalChanges - before.totalChanges,
    }
    this.actual = now
    this.sinceThen = 'nothing'
  }

  private select(): CounterValues {
    const [row] = this.db.rows('SELECT last_insert_rowid(), changes(), total_changes()')
    const [lastInsertRowid, changes, totalChanges] = row as [bigint, bigint, bigint]
    return { lastInsertRowid, changes, totalChanges }
  }

  /** Whether SQLite's function would return another value than the client's. */
  isWrong(counter: Counter): boolean {
    // A value that was right stays right, so the usual case needs no query.
    if (this.wanted[counter] === this.actual[counter]) return false

    this.update()
    return this.wanted[counter] !== this.actual[counter]
  }

  /**
   * Returns the SQL that gives the connection the client's last rowid and `changes()`, or undefined if it has them.
   * `restored` must follow that SQL. Its time grows with the count, so a large one is left out unless `callsChanges`.
   */
  restoringSql(callsChanges: boolean): string | undefined {
    const hasWrongRowid = this.isWrong('lastInsertRowid')
    const hasWrongChanges = this.isWrong('changes')
    if (!hasWrongRowid && !hasWrongChanges) return undefined

    // The authorizer does not report a call in a default, so a small count is restored in any case.
    const { changes, lastInsertRowid } = this.read()
    const needsChanges = callsChanges || changes <= fewRows
    if (!hasWrongRowid && !needsChanges) return undefined

    // The last write sets `changes()`, and it takes at least one row to set the rowid.
    const rows = needsChanges ? changes : 0n
    const rowForRowid = hasWrongRowid && rows === 0n ? writeRows(1n, lastInsertRowid) : ''
    return `SAVEPOINT synod_counters; ${rowForRowid} ${writeRows(rows, lastInsertRowid)}
      ROLLBACK TO synod_counters; RELEASE synod_counters`
  }

  restored(): void {
    this.actual = this.select()
  }
}

const fewRows = 1000n

/** Every connection has this table, so no statement of the user can notice anything. It needs `writable_schema`. */
function writeRows(count: bigint, rowid: bigint): string {
  if (count === 0n) return 'DELETE FROM temp.sqlite_master WHERE 0;'
  if (count === 1n) return `REPLACE INTO temp.sqlite_master (rowid) VALUES (${rowid});`

  return `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})
    REPLACE INTO temp.sqlite_master (rowid) SELECT ${rowid} FROM numbers;`
}
