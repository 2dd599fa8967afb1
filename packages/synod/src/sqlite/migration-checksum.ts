import type { DatabaseSync } from 'node:sqlite'
import { groupsOf, hashedWhole, wholeValue } from './row-hash.ts'
import { columnsOf, identifier, shadowsAmong, tablesOf } from './tables.ts'

/**
 * A checksum of the tables that a migration creates, renames or writes to, with which members detect that it had
 * different results. It reads them afterwards, instead of using triggers. Those would change how SQLite runs the
 * statements, so rows would get other rowids than on a member whose release has no such triggers.
 *
 * `Connection` calls `begin`, then `noteWrite` and `afterStatement` for each statement, and `finish` at the end.
 */
export class MigrationChecksum {
  private readonly db: DatabaseSync
  /** The tables that the migration has left alone so far, in lower case. */
  private untouched = new Set<string>()
  private sum = 0

  constructor(db: DatabaseSync) {
    this.db = db
    db.function('synod_scan', { varargs: true, useBigIntArguments: true }, (...values) => {
      this.sum = (this.sum + values.reduce(hashedWhole, 0)) >>> 0
      return null
    })
  }

  begin(): void {
    this.untouched = this.tableNames()
  }

  noteWrite(table: string): void {
    this.untouched.delete(table)
  }

  /** Forgets the tables that are gone, because another table may take such a name. */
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
    for (const { name, type, hasRowid } of tables) if (type === 'table' && isTouched(name)) this.scan(name, hasRowid)

    // Virtual tables keep their data in ordinary _shadow_ tables, of which they are the `owner`. A full-text table is read
    // through those. An R*Tree, whose shadow has the kind `node`, is read directly.
    for (const { name, owner, kind, columns } of shadowsAmong(tables))
      if (isTouched(owner)) this.scan(kind === 'node' ? owner : name, false, columns)
    return this.sum
  }

  /** Adds the first `count` columns of each row to the sum. */
  private scan(table: string, withRowid: boolean, count = Infinity): void {
    const columns = [...(withRowid ? ['_rowid_'] : []), ...columnsOf(this.db, table).slice(0, count)]
    // `synod_scan` adds to the sum. `count` only makes SQLite call it for each row without returning any.
    const calls = groupsOf(table, columns.map(wholeValue)).map(
      ({ seed, values }) => `count(synod_scan(${seed}, ${values.join()}))`,
    )
    this.db.exec(`SELECT ${calls.join()} FROM main.${identifier(table)} NOT INDEXED`)
  }
}
