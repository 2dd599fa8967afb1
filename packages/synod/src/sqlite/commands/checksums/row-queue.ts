import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { present } from '../../../core/index.ts'
import { discardRows } from '../../statements/discard-rows.ts'

/** A statement passes about this much data to JavaScript directly. Its further rows are queued. */
const directBytesMax = 2 ** 20
/** About how much memory an argument takes, besides the contents of a text or a blob. */
const bytesPerValue = 64
/** The queue is emptied after this many changes to any table, so it never has more rows. */
const queuedRowsMax = 128
/** The name of each of the queue's tables ends in the number of values in its rows. */
const tablePrefix = 'synod_queue_'

/** Returns an SQL expression that hashes one row, and evaluates to NULL. Each argument is an SQL expression too. */
export type HashingSql = (sign: string, seed: string, values: readonly string[]) => string

/** Calls `work` in the middle of a user's statement, and lets it run SQL that the user may not run. */
export type Unrestricted = (work: () => void) => void

/** The statements for one of the queue's tables. */
interface QueueTable {
  readonly hashRows: StatementSync
  readonly clear: StatementSync
}

/**
 * Brings the rows that a statement changes to the checksum's functions, in bounded memory.
 *
 * Node.js keeps every argument of an SQL function alive until the statement has ended. So the triggers pass only a
 * statement's first rows directly. They put the others into temporary tables, one for each number of columns. Whenever
 * the queue is full, a nested query hashes the queued rows, and frees each one before it reads the next.
 *
 * A trigger must find out which way to take without calling JavaScript, because even a call without arguments takes
 * memory. It looks at `synod_queueing`, which has one row while rows are queued. That row has the value of
 * `total_changes()` at which the queue is full.
 *
 * Between statements, that table and the queue are empty, so no rollback has to consider them.
 *
 * The writes of this class must have no function call and no constraint that could abort them. SQLite would open a
 * savepoint for such a write, and full-text tables would store their buffers sooner than in earlier releases.
 */
export class RowQueue {
  private readonly db: DatabaseSync
  private readonly hashingSql: HashingSql
  private readonly unrestricted: Unrestricted
  private readonly totalChanges: StatementSync
  private readonly setLimit: StatementSync
  /** The estimated memory of the values that the running statement has passed directly. */
  private directBytes = 0
  /** Undefined unless the running statement has begun to queue its rows. */
  private tables: QueueTable[] | undefined

  constructor(db: DatabaseSync, hashingSql: HashingSql, unrestricted: Unrestricted) {
    this.db = db
    this.hashingSql = hashingSql
    this.unrestricted = unrestricted

    // Large rows spill to a temporary file, which shrinks again only with this setting. It must precede the first table.
    db.exec('PRAGMA temp.auto_vacuum = FULL')
    db.exec('CREATE TEMP TABLE synod_queueing (full_at)')
    db.exec('CREATE TEMP TABLE synod_counters (unused)')
    this.totalChanges = db.prepare('SELECT total_changes() AS total')
    this.setLimit = db.prepare('REPLACE INTO temp.synod_queueing (rowid, full_at) VALUES (0, ?)')

    db.function('synod_hash_queue', () => {
      unrestricted(() => this.emptyQueue())
      return 1
    })
  }

  /** Creates the table for rows with this number of values, unless it exists. */
  createTable(width: number): void {
    // The columns have no type, so SQLite stores each value as it is.
    const columns = ['sign', 'seed', ...valueColumns(width)]
    this.db.exec(`CREATE TEMP TABLE IF NOT EXISTS ${tablePrefix}${width} (${columns.join()})`)
  }

  /**
   * Returns the statement with which a trigger hashes a row, or queues it. It needs `createTable`. `untyped` has the
   * values whose columns may have no affinity.
   */
  triggerSql(sign: number, seed: number, values: readonly string[], untyped: ReadonlySet<string>): string {
    // This is true while rows are queued, and NULL before.
    const makeSpace = `SELECT CASE WHEN total_changes() < full_at THEN 1 ELSE synod_hash_queue() END
                       FROM temp.synod_queueing`
    const hashDirectly = this.hashingSql(String(sign), String(seed), values)

    // SQLite may hold a float such as 4.0 as a marked integer, and an untyped column stores that as an integer. The
    // trigger sees a float, so the queue needs a real one.
    const asStored = (value: string): string =>
      untyped.has(value) ? `CASE typeof(${value}) WHEN 'real' THEN ${value} * 1.0 ELSE ${value} END` : value

    // The user does not see this INSERT: SQLite restores `changes()` and `last_insert_rowid()` when a trigger ends.
    return `INSERT INTO ${tablePrefix}${values.length} SELECT ${sign}, ${seed}, ${values.map(asStored).join()}
            WHERE coalesce((${makeSpace}), ${hashDirectly});`
  }

  /** Called with the values of each row that is hashed. Once they are too many, the statement's next rows are queued. */
  noteHashed(values: readonly unknown[]): void {
    if (this.tables !== undefined) return

    for (const value of values) this.directBytes += bytesPerValue + lengthOf(value)
    if (this.directBytes > directBytesMax) this.unrestricted(() => this.startQueueing())
  }

  private startQueueing(): void {
    const names = this.db.prepare(`SELECT name FROM temp.sqlite_master WHERE name GLOB '${tablePrefix}*'`).all()
    const widths = names.map(({ name }) => Number(String(name).slice(tablePrefix.length)))

    this.tables = widths.map((width) => {
      const hashRow = this.hashingSql('sign', 'seed', valueColumns(width))
      return {
        hashRows: this.db.prepare(`SELECT ${hashRow} FROM temp.${tablePrefix}${width}`),
        clear: this.db.prepare(`DELETE FROM temp.${tablePrefix}${width}`),
      }
    })
    this.emptyQueue()
  }

  /** Hashes the queued rows, and lets the triggers queue further ones. */
  private emptyQueue(): void {
    this.hashQueuedRows()

    const totalChanges = Number(this.totalChanges.get()?.['total'])
    this.setLimit.get(totalChanges + queuedRowsMax)
  }

  private hashQueuedRows(): void {
    for (const { hashRows, clear } of this.tables ?? []) {
      discardRows(hashRows)
      // `run` would throw if the last inserted rowid is beyond 2^53.
      clear.get()
    }
  }

  /** Hashes the rows that a statement has left in the queue. If it has failed, those are the rows that it has kept. */
  endStatement(): void {
    if (this.tables !== undefined) {
      const restoreCounters = this.sqlToRestoreCounters()
      this.hashQueuedRows()
      this.db.exec('DELETE FROM temp.synod_queueing')
      this.db.exec(restoreCounters)
    }
    this.forgetStatement()
  }

  /** Takes the place of `endStatement` if the transaction is lost, and the queued rows with it. */
  forgetStatement(): void {
    this.directBytes = 0
    this.tables = undefined
  }

  /**
   * The user's next statement may read `changes()` and `last_insert_rowid()`. The only way to set them is to write, so
   * the returned SQL inserts that rowid that many times.
   */
  private sqlToRestoreCounters(): string {
    const query = this.db.prepare('SELECT changes() AS changes, last_insert_rowid() AS rowid')
    query.setReadBigInts(true)
    const { changes, rowid } = present(query.get(), 'the query has a row')

    return `DELETE FROM temp.synod_counters;
            WITH RECURSIVE endless (id) AS (SELECT ${String(rowid)} UNION ALL SELECT id FROM endless)
            REPLACE INTO temp.synod_counters (rowid) SELECT id FROM endless LIMIT ${String(changes)}`
  }
}

function valueColumns(width: number): string[] {
  return Array.from({ length: width }, (_, at) => `value_${at}`)
}

function lengthOf(value: unknown): number {
  if (typeof value === 'string') return value.length
  return ArrayBuffer.isView(value) ? value.byteLength : 0
}
