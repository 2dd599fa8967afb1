import type { DatabaseSync } from 'node:sqlite'
import { groupsOf, hashed, hashedWhole, hasNul, isEmptyBlob, wholeValue } from './row-hash.ts'
import { columnsOf, identifier, tablesOf } from './tables.ts'

/** The checksums at one moment, to which a rollback returns. */
export interface RowSums {
  readonly sum: number
  readonly wholeSum: number
  readonly correction: number
}

/**
 * A running checksum of the data, which members compare to detect divergence. Temporary triggers keep it: each inserted
 * row adds its hash, and each deleted row subtracts it. It depends neither on the text of the SQL nor on the layout of
 * the file, and costs nothing to read.
 *
 * The hash behind `sum` cannot change, because members compare it with released builds. It has two gaps: it omits text
 * after a NUL, and mishandles an empty blob on some Node.js versions. `wholeSum` and `correction` make up for those.
 */
export class ChangeChecksum {
  sum = 0
  /** A complete checksum of the rows that `sum` covers only in part, since the database was opened. */
  wholeSum = 0
  /** Adding this to `sum` makes it independent of how this Node.js version hashes an empty blob. */
  correction = 0
  private readonly db: DatabaseSync

  constructor(db: DatabaseSync) {
    this.db = db
    const seesNul = passesWholeText(db)

    // The triggers call this for each row, with 1 for a new row and -1 for an old one. It returns 1 if a text may contain
    // a NUL, and NULL otherwise. Only then do they search the row in SQL, which is much slower.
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

    // The triggers also call this for a row with a NUL, and pass such texts as blobs.
    db.function('synod_whole_row', { varargs: true, useBigIntArguments: true }, (sign, ...values) => {
      this.wholeSum = (this.wholeSum + Number(sign) * values.reduce(hashedWhole, 0)) >>> 0
      return null
    })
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
   * Like `rewind`, after a statement has failed. If the statement keeps some rows, as with OR FAIL, `wholeSum` still
   * counts them.
   */
  rewindStatement(before: RowSums): void {
    const added = totalOf(this) - totalOf(before)
    this.rewind(before)
    if (added === 0) return

    const keptRows = this.db.prepare('SELECT changes() AS kept').get()?.['kept']
    if (keptRows !== 0) this.wholeSum = (this.wholeSum + added) >>> 0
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

    const hashingSql = (row: 'new' | 'old'): string => {
      const sign = row === 'new' ? 1 : -1
      const fields = columns.map((column) => `${row}.${column}`)

      let sql = ''
      // A wide row is hashed in several groups of columns, because SQLite limits the arguments of a function.
      for (const { seed, values } of groupsOf(table, fields))
        sql += `SELECT CASE WHEN synod_row(${sign}, ${seed}, ${values.join()}) IS NULL THEN NULL
                WHEN ${values.map(hasNul).join(' OR ')}
                THEN synod_whole_row(${sign}, ${seed}, ${values.map(wholeValue).join()}) END;`
      return sql
    }

    // After the largest rowid, SQLite picks rowids at random, and members would differ. So that rowid is refused.
    const limit = `SELECT RAISE(ABORT, 'the largest 64-bit integer is not allowed as a rowid')
                   WHERE new._rowid_ = 9223372036854775807;`
    const added = hashingSql('new') + (hasRowid ? limit : '')

    const bodies = { INSERT: added, UPDATE: hashingSql('old') + added, DELETE: hashingSql('old') }
    for (const [event, body] of Object.entries(bodies)) {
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

/**
 * Whether a function gets a text beyond its first NUL, which some versions of Node.js cut off. The caller replaces the
 * probing function afterwards.
 */
function passesWholeText(db: DatabaseSync): boolean {
  db.function('synod_row', { varargs: true }, (text) => Number(isTextWithNul(text)))
  return db.prepare('SELECT synod_row(char(97, 0, 98)) AS found').get()?.['found'] === 1
}

function totalOf({ sum, wholeSum, correction }: RowSums): number {
  return (sum + wholeSum + correction) >>> 0
}
