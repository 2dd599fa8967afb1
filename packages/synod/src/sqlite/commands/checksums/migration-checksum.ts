import type { DatabaseSync } from 'node:sqlite'
import { groupsOf, hashedWhole, wholeValue } from './row-hash.ts'
import { discardRows } from '../../statements/discard-rows.ts'
import { columnsOf, identifier, shadowsAmong, tablesOf } from '../../tables.ts'

/**
 * A checksum of the tables that a migration creates, renames or writes to. Members compare it to detect that the
 * migration had different results on them.
 *
 * The tables are read after the migration. Triggers that follow each change are not an option here. They would alter
 * how SQLite runs the statements, so rows would get other rowids than on a member whose release has no such triggers.
 *
 * Call `begin` first, then `noteWrite` and `afterStatement` for each statement, and `finish` at the end.
 */
export class MigrationChecksum {
  private readonly db: DatabaseSync
  /** The tables that the migration has left alone so far, in lower case. Any other table is new or changed. */
  private untouched = new Set<string>()
  private sum = 0

  constructor(db: DatabaseSync) {
    this.db = db

    // `scan` has SQLite call this function with the values of each row. `hashedWhole` folds them into one hash, value
    // by value. The hashes are added up in 32 bits, so the order of the rows does not matter.
    db.function('synod_scan', { varargs: true, useBigIntArguments: true }, (...values) => {
      this.sum = (this.sum + values.reduce(hashedWhole, 0)) >>> 0
      return null
    })
  }

  begin(): void {
    this.untouched = this.tableNames()
  }

  /** Marks a table as touched. Its name must be in lower case. */
  noteWrite(table: string): void {
    this.untouched.delete(table)
  }

  /** Forgets the tables that were dropped or renamed. If a later table takes such a name, it must count as touched. */
  afterStatement(): void {
    const existing = this.tableNames()
    for (const name of this.untouched) if (!existing.has(name)) this.untouched.delete(name)
  }

  private tableNames(): Set<string> {
    const rows = this.db.prepare(`SELECT name FROM sqlite_master WHERE type = 'table'`).all()
    return new Set(rows.map(({ name }) => String(name).toLowerCase()))
  }

  /** Reads the touched tables, and returns their checksum. */
  finish(): number {
    const tables = tablesOf(this.db)
    const isTouched = (name: string): boolean => !this.untouched.has(name.toLowerCase())

    this.sum = 0
    for (const { name, type, hasRowid } of tables) {
      if (type === 'table' && isTouched(name)) this.scan(name, { withRowid: hasRowid, columnCount: Infinity })
    }

    // A virtual table (the `owner`) keeps its data in _shadow_ tables, whose names end in their `kind`:
    //
    // - A full-text table `docs` has shadows such as `docs_content`, and those are hashed in its place.
    // - An R*Tree `boxes` has the shadow `boxes_node`. Members may arrange the same rows in different nodes, so `boxes`
    //   itself is hashed.
    for (const { name: shadow, owner, kind, columns: columnCount } of shadowsAmong(tables)) {
      if (!isTouched(owner)) continue

      const table = kind === 'node' ? owner : shadow
      this.scan(table, { withRowid: false, columnCount })
    }
    return this.sum
  }

  /** Reads one ordinary table that has a rowid, and returns its checksum. It needs none of the other calls. */
  sumOf(table: string): number {
    this.sum = 0
    this.scan(table, { withRowid: true, columnCount: Infinity })
    return this.sum
  }

  /** Adds each row of a table to the sum, as far as its first `columnCount` columns. */
  private scan(table: string, { withRowid, columnCount }: { withRowid: boolean; columnCount: number }): void {
    const columns = [...(withRowid ? ['_rowid_'] : []), ...columnsOf(this.db, table).slice(0, columnCount)]

    // The query is, in essence, `SELECT synod_scan(seed, a, b) FROM t`.
    // - It returns a row for each row, so that Node.js frees the function's arguments as it goes.
    // - SQLite limits a function's arguments, so `groupsOf` splits a wide row into several calls. Each has its own
    //   `seed`, so that the same values give another hash in another table or group.
    // - `wholeValue` passes a text with a NUL as a blob, so that the part after the NUL is hashed too.
    // - `NOT INDEXED` makes SQLite read the table itself, and not an index.
    const calls = groupsOf(table, columns.map(wholeValue)).map(
      ({ seed, values }) => `synod_scan(${seed}, ${values.join()})`,
    )
    discardRows(this.db.prepare(`SELECT ${calls.join()} FROM main.${identifier(table)} NOT INDEXED`))
  }
}
