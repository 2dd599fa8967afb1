import type { DatabaseSync } from 'node:sqlite'
import { groupsOf, hashed, hashedWhole, hasNul, isEmptyBlob, wholeValue } from './row-hash.ts'
import { RowQueue, type HashingSql, type Unrestricted } from './row-queue.ts'
import { columnsOf, identifier, tablesOf, untypedColumnsOf } from '../../tables.ts'

/** The three checksums of a `ChangeChecksum` at one moment. */
export interface RowSums {
  readonly sum: number
  readonly wholeSum: number
  readonly correction: number
}

/**
 * A running checksum of the rows in a database, which members compare to detect that they have diverged.
 *
 * Temporary triggers keep it up to date: an inserted row adds its hash, a deleted row subtracts it, and an update does
 * both. So the checksum depends neither on the text of the SQL nor on the layout of the file, and costs nothing to
 * read. All sums are unsigned 32-bit integers, which `>>> 0` maintains.
 *
 * The hash behind `sum` has two flaws, which cannot be fixed because members compare `sum` with released builds:
 *
 * 1. It ignores the part of a text after a NUL character.
 * 2. On some Node.js versions, it ignores the values before an empty blob.
 *
 * A second hash, the _whole hash_, has neither flaw. It is computed only for the affected rows, and feeds two more
 * sums. `wholeSum` lets members compare the data that `sum` misses, and `correction` lets them compare `sum` across
 * Node.js versions. Inserting a row with the flawed hash F and the whole hash W adds:
 *
 *     the row has           to sum   to wholeSum   to correction
 *     ordinary values       F
 *     a text with a NUL     F        W
 *     an empty blob         F        W             W - F
 */
export class ChangeChecksum {
  /** The sum of the flawed hashes of the rows. */
  sum = 0
  /**
   * The sum of the whole hashes of the affected rows that have changed since the database was opened. A row that has
   * both a NUL and an empty blob is counted once for each.
   */
  wholeSum = 0
  /**
   * For the rows with an empty blob, the whole hashes minus the flawed ones. `sum + correction` is therefore free of
   * the second flaw, and the same on all Node.js versions.
   */
  correction = 0
  /** The sums lack the rows in this queue. Its `endStatement` must follow each statement that may fire the triggers. */
  readonly queue: RowQueue
  private readonly db: DatabaseSync
  /** Whether Node.js passes a text with a NUL to a function completely. */
  private readonly canSeeNul: boolean

  constructor(db: DatabaseSync, unrestricted: Unrestricted) {
    this.db = db
    this.canSeeNul = passesWholeText(db)
    this.queue = new RowQueue(db, this.hashingSql, unrestricted)
    this.defineTriggerFunctions()
  }

  /**
   * Defines the SQL functions through which the triggers report rows. Their first argument is 1 for a new row, and -1
   * for an old one. The second is the hash of a seed. The others are the row's values, which `hashed` folds into the
   * flawed hash, and `hashedWhole` into the whole one.
   */
  private defineTriggerFunctions(): void {
    const { db, canSeeNul } = this

    // This is called for every row. It returns NULL if the row certainly has no text with a NUL. Otherwise it returns 1.
    db.function('synod_row', { varargs: true, useBigIntArguments: true }, (sign, seed, ...values) => {
      const hash = Number(sign) * values.reduce(hashed, Number(seed))
      this.add(hash)
      this.queue.noteHashed(values)

      if (values.some(isEmptyBlob)) {
        const wholeHash = Number(sign) * values.reduce(hashedWhole, Number(seed))
        this.wholeSum = (this.wholeSum + wholeHash) >>> 0
        this.correction = (this.correction + wholeHash - hash) >>> 0
      }

      const mayHaveNul = !canSeeNul || values.some(isTextWithNul)
      return mayHaveNul ? 1 : null
    })

    // This is called for a row that has a text with a NUL. Such texts are passed as blobs, so that they arrive whole.
    db.function('synod_whole_row', { varargs: true, useBigIntArguments: true }, (sign, seed, ...values) => {
      this.wholeSum = (this.wholeSum + Number(sign) * values.reduce(hashedWhole, Number(seed))) >>> 0
      return null
    })
  }

  /** Calls `synod_row`, and for a row that has a text with a NUL, `synod_whole_row` too. */
  private readonly hashingSql: HashingSql = (sign, seed, values) => {
    const mayHaveNul = `synod_row(${sign}, ${seed}, ${values.join()})`
    const hashWhole = `synod_whole_row(${sign}, ${seed}, ${values.map(wholeValue).join()})`

    // A search in SQL is slow to prepare and to run, so it is left out if `synod_row` can tell.
    const isConfirmed = this.canSeeNul ? '1' : values.map(hasNul).join(' OR ')
    return `CASE WHEN ${mayHaveNul} IS NULL THEN NULL WHEN ${isConfirmed} THEN ${hashWhole} END`
  }

  /** Returns the current checksums, to which `rewind` can return. */
  mark(): RowSums {
    return { sum: this.sum, wholeSum: this.wholeSum, correction: this.correction }
  }

  rewind({ sum, wholeSum, correction }: RowSums): void {
    this.sum = sum
    this.wholeSum = wholeSum
    this.correction = correction
  }

  /**
   * Like `rewind`, after a statement has failed. Usually SQLite has undone the whole statement. But if an
   * `INSERT OR FAIL` fails at its third row, for example, the first two stay in the table. `sum` is rewound all the
   * same, so their hashes are added to `wholeSum` instead, where the members still compare them.
   */
  rewindStatement(before: RowSums): void {
    const addedByStatement = totalOf(this) - totalOf(before)
    this.rewind(before)
    if (addedByStatement === 0) return

    // `changes()` is the number of rows that the last statement has left changed.
    const keptRows = this.db.prepare('SELECT changes() AS kept').get()?.['kept']
    if (keptRows !== 0) this.wholeSum = (this.wholeSum + addedByStatement) >>> 0
  }

  add(hash: number): void {
    this.sum = (this.sum + hash) >>> 0
  }

  /** Creates the triggers for the current schema. Virtual tables cannot have any. */
  watch(): void {
    for (const { name, type, hasRowid } of tablesOf(this.db)) if (type === 'table') this.watchTable(name, hasRowid)
  }

  watchTable(table: string, hasRowid: boolean): void {
    const columns = [...(hasRowid ? ['_rowid_'] : []), ...columnsOf(this.db, table)]
    const untyped = untypedColumnsOf(this.db, table)
    for (const { values } of groupsOf(table, columns)) this.queue.createTable(values.length)

    // Once a table has the largest possible rowid, SQLite picks further rowids at random, and members would diverge.
    const refuseLargestRowid = `SELECT RAISE(ABORT, 'the largest 64-bit integer is not allowed as a rowid')
                   WHERE new._rowid_ = 9223372036854775807;`
    const addNewRow = this.triggerSql(table, columns, untyped, 'new') + (hasRowid ? refuseLargestRowid : '')
    const subtractOldRow = this.triggerSql(table, columns, untyped, 'old')

    const bodies = { INSERT: addNewRow, UPDATE: subtractOldRow + addNewRow, DELETE: subtractOldRow }
    for (const [event, body] of Object.entries(bodies)) {
      const name = identifier(`synod_${event}_${table}`)
      this.db.exec(`CREATE TEMP TRIGGER ${name} AFTER ${event} ON main.${identifier(table)} BEGIN ${body} END`)
    }
  }

  /** Returns the statements with which a trigger adds its new row to the checksums, or subtracts its old row. */
  private triggerSql(
    table: string,
    columns: readonly string[],
    untyped: readonly string[],
    row: 'new' | 'old',
  ): string {
    const sign = row === 'new' ? 1 : -1
    const fields = columns.map((column) => `${row}.${column}`)
    const untypedFields = new Set(untyped.map((column) => `${row}.${column}`))

    // A wide row is hashed in several groups of columns, because SQLite limits the arguments of a function. A group's
    // `seed` is hashed with its values, so that the same values give another hash in another table or group.
    let sql = ''
    for (const { seed, values } of groupsOf(table, fields)) {
      // The seed is the same for all rows, so it is hashed only once.
      const hashedSeed = hashed(0, BigInt(seed))
      sql += this.queue.triggerSql(sign, hashedSeed, values, untypedFields)
    }
    return sql
  }

  /** Drops the triggers, which would keep a migration from dropping columns. */
  unwatch(): void {
    for (const { name } of this.db.prepare(`SELECT name FROM temp.sqlite_master WHERE type = 'trigger'`).all())
      this.db.exec(`DROP TRIGGER temp.${identifier(String(name))}`)
  }
}

function isTextWithNul(value: unknown): boolean {
  return typeof value === 'string' && value.includes('\0')
}

/**
 * Some versions of Node.js cut a text off at its first NUL when they pass it to a function. This finds out whether the
 * current one passes the whole text. The probe borrows the name `synod_row`, which the real function then takes over.
 */
function passesWholeText(db: DatabaseSync): boolean {
  db.function('synod_row', { varargs: true }, (text) => Number(isTextWithNul(text)))
  return db.prepare('SELECT synod_row(char(97, 0, 98)) AS found').get()?.['found'] === 1
}

/** Combines the three checksums into one, which has neither flaw. */
export function totalOf({ sum, wholeSum, correction }: RowSums): number {
  return (sum + wholeSum + correction) >>> 0
}
