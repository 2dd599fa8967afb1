/**
 * A client's statements may run on several connections: its own, one on a thread, and one on the leader. Each must give
 * the same `last_insert_rowid()`, `changes()` and `total_changes()` as a single connection would, but SQLite has no
 * statement that sets these _counters_.
 *
 * - On a connection that only reads, functions of the same names return the client's values.
 * - On a connection that writes, SQLite's own functions must stay, because nothing else counts the work of triggers. If
 *   their values are not the client's, each call in the statement's text is replaced with the client's value.
 * - That leaves the last rowid, which every write reports, and calls in triggers, views and defaults. For those, Synod
 *   writes rows and rolls them back. The counters survive that, and nothing else does.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import type { SessionState } from '../../interactive/session.ts'
import { foldCase, scanTokens } from '../../statements/sql-tokens.ts'
import type { Database } from './database.ts'

export type CounterValues = Omit<SessionState, 'settings'>
export type Counter = keyof CounterValues

/** The counter that each of SQLite's functions returns. */
export const counterFunctions: ReadonlyMap<string, Counter> = new Map([
  ['last_insert_rowid', 'lastInsertRowid'],
  ['changes', 'changes'],
  ['total_changes', 'totalChanges'],
])

/** Replaces SQLite's functions on a connection that cannot write, where no statement changes a counter. */
export function answerCounters(db: DatabaseSync, values: () => CounterValues): void {
  for (const [name, counter] of counterFunctions) db.function(name, () => values()[counter])
}

/**
 * Replaces the calls of `changes()` and `total_changes()` in a statement's text with these values. The last rowid
 * changes with each row of an INSERT, so its calls stay.
 */
export function withCountsInlined(sql: string, values: CounterValues): string {
  const tokens = [...scanTokens(sql)]
  let inlined = ''
  let copiedUntil = 0

  for (const [at, token] of tokens.entries()) {
    const counter = counterFunctions.get(foldCase(token.name))
    const closing = tokens[at + 2]?.word === '*' ? tokens[at + 3] : tokens[at + 2]
    const isCall = tokens[at + 1]?.word === '(' && closing?.word === ')'
    if (!isCall || counter === undefined || counter === 'lastInsertRowid') continue

    // After ORDER BY, a plain integer would be the number of a column.
    inlined += `${sql.slice(copiedUntil, token.start)}(0 + ${values[counter]})`
    copiedUntil = closing.end
  }
  return inlined + sql.slice(copiedUntil)
}

/** Whether one of a statement's names may be that of a subquery's column which is named after such a call. */
export function namesCountColumn(names: ReadonlySet<string>): boolean {
  return [...names].some((name) => /changes\W*\(/.test(name))
}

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
   * Returns the SQL that gives the connection the client's last rowid and the counters in `calls`, or undefined if it
   * has them. `restored` must follow that SQL.
   *
   * Writing rows can only raise the total, and by at least the value that it gives `changes()`. So this throws if
   * `calls` has a total that is not that far ahead of the connection's, and also if too many rows would be needed.
   */
  restoringSql(calls: ReadonlySet<Counter>): string | undefined {
    const needsTotal = calls.has('totalChanges') && this.isWrong('totalChanges')
    if (needsTotal || this.isTotalCheap()) {
      const { changes, lastInsertRowid } = this.read()
      return writeAndRollBack(this.missingTotal - changes, changes, lastInsertRowid)
    }

    const hasWrongRowid = this.isWrong('lastInsertRowid')
    if (!hasWrongRowid && !(this.isWrong('changes') && this.needsChanges(calls))) return undefined

    // It takes at least one row to set the rowid.
    const { changes, lastInsertRowid } = this.read()
    const lastRows = this.needsChanges(calls) ? changes : 0n
    return writeAndRollBack(hasWrongRowid && lastRows === 0n ? 1n : 0n, lastRows, lastInsertRowid)
  }

  /** Whether the connection has counted so many rows that `restoringSql` cannot give it the total. Follows `expect`. */
  get hasCountedTooMany(): boolean {
    return this.wanted.totalChanges !== this.actual.totalChanges && this.missingTotal < this.wanted.changes
  }

  /** The authorizer does not report a call in a default, so a small count is restored in any case. */
  private needsChanges(calls: ReadonlySet<Counter>): boolean {
    return calls.has('changes') || this.wanted.changes <= fewRows
  }

  /** The rows that the client has changed on other connections. Statements on this one leave that number as it is. */
  private get missingTotal(): bigint {
    return this.wanted.totalChanges - this.actual.totalChanges
  }

  /** Whether a few rows restore the total. That is done even if nothing calls it, as it may be impossible later. */
  private isTotalCheap(): boolean {
    if (this.wanted.totalChanges <= this.actual.totalChanges) return false
    return this.missingTotal <= fewRows && this.missingTotal >= this.read().changes
  }

  restored(): void {
    this.actual = this.select()
  }
}

const fewRows = 1000n
/** Writing this many rows blocks the member for a few seconds. */
const rowsMax = 10_000_000n

/** Two writes, both of which add to the total. The last one sets `changes()`, and any row sets the last rowid. */
function writeAndRollBack(firstRows: bigint, lastRows: bigint, rowid: bigint): string {
  if (firstRows < 0n || lastRows < 0n || firstRows + lastRows > rowsMax) throw cannotRestore()

  const first = firstRows > 0n ? writeRows(firstRows, rowid) : ''
  return `SAVEPOINT synod_counters; ${first} ${writeRows(lastRows, rowid)}
    ROLLBACK TO synod_counters; RELEASE synod_counters`
}

/** Every connection has this table, so no statement of the user can notice anything. It needs `writable_schema`. */
function writeRows(count: bigint, rowid: bigint): string {
  if (count === 0n) return 'DELETE FROM temp.sqlite_master WHERE 0;'
  if (count === 1n) return `REPLACE INTO temp.sqlite_master (rowid) VALUES (${rowid});`

  return `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})
    REPLACE INTO temp.sqlite_master (rowid) SELECT ${rowid} FROM numbers;`
}

function cannotRestore(): Error {
  return new Error(
    "a view or a trigger calls changes() or total_changes(), and this connection cannot be given the client's " +
      'count: call the function in the statement itself, or use `rowsAffected`',
  )
}
