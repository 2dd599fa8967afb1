import type { DatabaseSync } from 'node:sqlite'
import { groupsOf, hashed, hashedWhole, hasNul, isEmptyBlob, wholeValue } from './row-hash.ts'
import { columnsOf, identifier, tablesOf } from './tables.ts'

export interface RowSums {
  readonly sum: number
  readonly wholeSum: number
  readonly correction: number
}

/**
 * A running checksum of the data, kept by temporary triggers: each inserted row adds its hash, and each deleted row
 * subtracts it. It depends neither on the text of the SQL nor on the layout of the file, and costs nothing to read.
 */
export class ChangeChecksum {
  sum = 0
  /** Covers the rows of which `sum` omits a part, since the database was opened. */
  wholeSum = 0
  /** Adding this to `sum` makes it independent of how this Node.js version hashes an empty blob. */
  correction = 0
  private readonly db: DatabaseSync

  constructor(db: DatabaseSync) {
    this.db = db
    const seesNul = passesWholeText(db)
    // Returns whether a text may contain a NUL. Searching every row in SQL would be much slower.
    db.function('synod_row', { varargs: true, useBigIntArguments: true }, (sign, ...values) => {
      const hash = Number(sign) * values.reduce(hashed, 0)
      this.add(hash)
      const mayHaveNul = !seesNul || values.some(isTextWithNul) ? 1 : null
      if (!values.some(isEmptyBlob)) return mayHaveNul
      const whole = Number(sign) * values.reduce(hashedWhole, 0)
      this.wholeSum = (this.wholeSum + whole) >>> 0
      this.correction = (this.correction + whole - hash) >>> 0
      return mayHaveNul
    })
    db.function('synod_whole_row', { varargs: true, useBigIntArguments: true }, (sign, ...values) => {
      this.wholeSum = (this.wholeSum + Number(sign) * values.reduce(hashedWhole, 0)) >>> 0
      return null
    })
  }

  mark(): RowSums {
    return { sum: this.sum, wholeSum: this.wholeSum, correction: this.correction }
  }

  rewind({ sum, wholeSum, correction }: RowSums): void {
    this.sum = sum
    this.wholeSum = wholeSum
    this.correction = correction
  }

  /** Like `rewind`, after a statement has failed. `wholeSum` still counts the rows that it keeps, as with OR FAIL. */
  rewindStatement(before: RowSums): void {
    const added = totalOf(this) - totalOf(before)
    this.rewind(before)
    if (added !== 0 && this.db.prepare('SELECT changes() AS kept').get()?.['kept'] !== 0)
      this.wholeSum = (this.wholeSum + added) >>> 0
  }

  add(hash: number): void {
    this.sum = (this.sum + hash) >>> 0
  }

  /** Creates the triggers for the current schema. Virtual tables cannot have any. */
  watch(): void {
    for (const { name, type, hasRowid } of tablesOf(this.db)) if (type === 'table') this.watchTable(name, hasRowid)
  }

  private watchTable(table: string, hasRowid: boolean): void {
    const columns = [...(hasRowid ? ['_rowid_'] : []), ...columnsOf(this.db, table)]
    const calls = (row: 'new' | 'old'): string => {
      const sign = row === 'new' ? 1 : -1
      const fields = columns.map((column) => `${row}.${column}`)
      let sql = ''
      for (const { seed, values } of groupsOf(table, fields))
        sql += `SELECT CASE WHEN synod_row(${sign}, ${seed}, ${values.join()}) IS NULL THEN NULL
                WHEN ${values.map(hasNul).join(' OR ')}
                THEN synod_whole_row(${sign}, ${seed}, ${values.map(wholeValue).join()}) END;`
      return sql
    }
    // After the largest rowid, SQLite picks rowids at random.
    const limit = `SELECT RAISE(ABORT, 'the largest 64-bit integer is not allowed as a rowid')
                   WHERE new._rowid_ = 9223372036854775807;`
    const added = calls('new') + (hasRowid ? limit : '')
    for (const [event, body] of Object.entries({ INSERT: added, UPDATE: calls('old') + added, DELETE: calls('old') })) {
      const name = identifier(`synod_${event}_${table}`)
      this.db.exec(`CREATE TEMP TRIGGER ${name} AFTER ${event} ON main.${identifier(table)} BEGIN ${body} END`)
    }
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

/** Some versions of Node.js cut a function's argument at the first NUL. The caller replaces the function afterwards. */
function passesWholeText(db: DatabaseSync): boolean {
  db.function('synod_row', { varargs: true }, (text) => Number(isTextWithNul(text)))
  return db.prepare('SELECT synod_row(char(97, 0, 98)) AS found').get()?.['found'] === 1
}

function totalOf({ sum, wholeSum, correction }: RowSums): number {
  return (sum + wholeSum + correction) >>> 0
}
