/**
 * A client's statements may run on several connections: its own, one on a thread, and one on the leader. Each must give
 * the same `last_insert_rowid()`, `changes()` and `total_changes()` as a single connection would.
 *
 * Only a write can set those, and its time grows with the number of changes. So large numbers are only noted, until a
 * write asks for them. A query on a reading connection gets them from functions that replace SQLite's.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import type { SessionState } from '../../interactive/session.ts'
import type { Database } from './database.ts'

export type CounterValues = Omit<SessionState, 'settings'>
export type Counter = keyof CounterValues

/** The counter that each of SQLite's functions returns. */
export const counterFunctions: ReadonlyMap<string, Counter> = new Map([
  ['last_insert_rowid', 'lastInsertRowid'],
  ['changes', 'changes'],
  ['total_changes', 'totalChanges'],
])

export const allCounters: ReadonlySet<Counter> = new Set(counterFunctions.values())
export const onlyRowid: ReadonlySet<Counter> = new Set(['lastInsertRowid'])

/** Replaces SQLite's functions on a connection that cannot write, where no statement changes a counter. */
export function answerCounters(db: DatabaseSync, values: () => CounterValues): void {
  for (const [name, counter] of counterFunctions) db.function(name, () => values()[counter])
}

/** Making this many changes takes about as long as the rest of a restore. */
const eagerChangesMax = 1000n

const writeRows = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ?)
  REPLACE INTO synod_counters.synod_rowids SELECT ? FROM numbers`

export class Counters {
  /** Whether the table to which `restore` writes is sure to exist. A rollback removes one that a transaction created. */
  hasTable = false
  /** Whether the connection has the database in memory that holds this table. Attaching that is slow. */
  private isAttached = false
  private readonly db: Database
  /** What the client's statements should see. */
  private wanted: CounterValues = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n }
  /** What SQLite's connection had at the same moment. */
  private actual: CounterValues = this.wanted
  /** Whether a statement has set `changes()` since then. */
  private hasWritten = false
  /** Whether the open transaction, or the last one, has written to the attached database. */
  private isInUse = false

  constructor(db: Database) {
    this.db = db
  }

  /** Notes the values that the client expects. No transaction may be open. */
  expect(wanted: CounterValues): void {
    this.wanted = wanted
    this.isInUse = false
  }

  noteWrite(): void {
    this.hasWritten = true
  }

  /** Returns the values after the statements that have run since `expect`. */
  read(): CounterValues {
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

  private select(): CounterValues {
    const [row] = this.db.rows('SELECT last_insert_rowid(), changes(), total_changes()')
    const [lastInsertRowid, changes, totalChanges] = row as [bigint, bigint, bigint]
    return { lastInsertRowid, changes, totalChanges }
  }

  /** Whether SQLite's connection would return a wrong value for one of these. */
  lacks(counters: ReadonlySet<Counter>): boolean {
    const { wanted, actual } = this

    // A total cannot be lowered.
    if (counters.has('totalChanges') && wanted.totalChanges > actual.totalChanges) return true
    if (counters.has('changes') && wanted.changes !== actual.changes) return true
    return counters.has('lastInsertRowid') && wanted.lastInsertRowid !== actual.lastInsertRowid
  }

  /** Whether all counters can be restored quickly. */
  get isNear(): boolean {
    const { wanted, actual } = this
    return wanted.changes <= eagerChangesMax && wanted.totalChanges - actual.totalChanges <= eagerChangesMax
  }

  /** Gives SQLite's connection at least these counters. Only the last rowid can be set without the others. */
  restore(counters: ReadonlySet<Counter>): void {
    const { db } = this
    const { lastInsertRowid, changes, totalChanges } = this.wanted

    if (!this.isAttached) db.exec("ATTACH ':memory:' AS synod_counters")
    this.isAttached = true

    if (!this.hasTable) db.exec('CREATE TABLE IF NOT EXISTS synod_counters.synod_rowids (id INTEGER PRIMARY KEY)')
    this.hasTable ||= !db.isTransaction
    this.isInUse ||= db.isTransaction

    // The last write sets `changes()`, and an earlier one makes up the total. The rowid needs at least one row.
    const isComplete = counters.has('changes') || counters.has('totalChanges')
    const lastRows = isComplete ? changes : 0n
    const rowsForTotal = isComplete ? totalChanges - this.actual.totalChanges - lastRows : 0n
    const rowsForRowid = this.lacks(onlyRowid) && lastRows === 0n ? 1n : 0n
    const firstRows = rowsForTotal > rowsForRowid ? rowsForTotal : rowsForRowid

    if (firstRows > 0n) db.rows(writeRows, [firstRows, lastInsertRowid])
    db.rows(writeRows, [lastRows, lastInsertRowid])

    this.actual = { lastInsertRowid, changes: lastRows, totalChanges: this.actual.totalChanges + firstRows + lastRows }
  }

  /** Removes the database to which `restore` writes, unless the open transaction has used it. */
  detach(): void {
    this.isInUse &&= this.db.isTransaction
    if (!this.isAttached || this.isInUse) return

    this.db.exec('DETACH synod_counters')
    this.isAttached = false
    this.hasTable = false
  }
}
