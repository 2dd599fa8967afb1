/**
 * A client's statements may run on several connections: its own, one on a thread, and one on the leader. Each must give
 * the same `last_insert_rowid()`, `changes()` and `total_changes()` as a single connection would.
 *
 * Only a write can set those, and its time grows with the number of changes. So large numbers are only noted, until a
 * statement asks for them.
 *
 * @module
 */
import type { SessionState } from '../../interactive/session.ts'
import type { Database } from './database.ts'

type Values = Omit<SessionState, 'settings'>

/** Making this many changes takes about as long as the rest of a restore. */
const eagerChangesMax = 1000n

const writeRows = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ?)
  REPLACE INTO synod_counters.synod_rowids SELECT ? FROM numbers`

export class Counters {
  /** Whether the connection has the database in memory to which `restore` writes. Attaching that is slow. */
  isAttached = false
  private readonly db: Database
  /** What the client's statements should see. */
  private wanted: Values = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n }
  /** What SQLite's connection had at the same moment. */
  private actual: Values = this.wanted
  /** Whether a statement has set `changes()` since then. */
  private hasWritten = false
  /** Whether the open transaction, or the last one, has written to the attached database. */
  private isInUse = false

  constructor(db: Database) {
    this.db = db
  }

  /** Notes the values that the client expects. No transaction may be open. */
  expect(wanted: Values): void {
    this.wanted = wanted
    this.isInUse = false
  }

  noteWrite(): void {
    this.hasWritten = true
  }

  /** Returns the values after the statements that have run since `expect`. */
  read(): Values {
    const { wanted, actual: before } = this
    const now = this.select()

    this.wanted = {
      lastInsertRowid: now.lastInsertRowid === before.lastInsertRowid ? wanted.lastInsertRowid : now.lastInsertRowid,
      changes: this.hasWritten || now.changes !== before.changes ? now.changes : wanted.changes,
      totalChanges: wanted.totalChanges + now.totalChanges - before.totalChanges,
    }
    this.actual = now
    this.hasWritten = false
    return this.wanted
  }

  private select(): Values {
    const [row] = this.db.rows('SELECT last_insert_rowid(), changes(), total_changes()')
    const [lastInsertRowid, changes, totalChanges] = row as [bigint, bigint, bigint]
    return { lastInsertRowid, changes, totalChanges }
  }

  /** Every write reports the last rowid, so this must be false before one runs. */
  get lacksRowid(): boolean {
    return this.wanted.lastInsertRowid !== this.actual.lastInsertRowid
  }

  get lacksAny(): boolean {
    const { wanted, actual } = this
    return this.lacksRowid || wanted.changes !== actual.changes || wanted.totalChanges > actual.totalChanges
  }

  /** Whether `restore` is quick even with `isComplete`. */
  get isNear(): boolean {
    const { wanted, actual } = this
    return wanted.changes <= eagerChangesMax && wanted.totalChanges - actual.totalChanges <= eagerChangesMax
  }

  /** Gives SQLite's connection the last rowid, and with `isComplete` the other values too. */
  restore(isComplete: boolean): void {
    const { db } = this
    const { lastInsertRowid, changes, totalChanges } = this.wanted
    const earlierChanges = totalChanges - this.actual.totalChanges - changes

    if (!this.isAttached)
      db.exec("ATTACH ':memory:' AS synod_counters; CREATE TABLE synod_counters.synod_rowids (id INTEGER PRIMARY KEY)")
    this.isAttached = true
    this.isInUse ||= db.isTransaction

    // The rowid needs at least one row.
    const rowsForRowid = this.lacksRowid && (changes === 0n || !isComplete) ? 1n : 0n
    const firstRows = isComplete && earlierChanges > rowsForRowid ? earlierChanges : rowsForRowid
    const lastRows = isComplete ? changes : 0n
    if (firstRows > 0n) db.rows(writeRows, [firstRows, lastInsertRowid])
    if (isComplete) db.rows(writeRows, [lastRows, lastInsertRowid])

    this.actual = {
      lastInsertRowid,
      changes: isComplete ? lastRows : firstRows,
      totalChanges: this.actual.totalChanges + firstRows + lastRows,
    }
  }

  /** Removes the database to which `restore` writes, unless the open transaction has used it. */
  detach(): void {
    this.isInUse &&= this.db.isTransaction
    if (!this.isAttached || this.isInUse) return

    this.db.exec('DETACH synod_counters')
    this.isAttached = false
  }
}
