/**
 * Hashes what a database contains, and not how its file is laid out. Two copies have the same hash even if they were
 * made in different ways, or are read with different versions of SQLite.
 *
 * @module
 */
import { createHash, type Hash } from 'node:crypto'
import type { DatabaseSync } from 'node:sqlite'
import { columnsOf, identifier } from '../tables.ts'

/** The order of creation matters only within a type: it decides which trigger fires first. */
const selectSchema = 'SELECT type, name, sql FROM sqlite_master ORDER BY type, rowid'
/** A virtual table has its data in shadow tables. SQLite's own tables hold the sequences and the statistics. */
const selectTables = `SELECT name, wr FROM pragma_table_list
  WHERE schema = 'main' AND type IN ('table', 'shadow') AND name <> 'sqlite_schema' ORDER BY name`

/** Covers the schema, `user_version`, and every row with its rowid. */
export function contentHashOf(db: DatabaseSync): string {
  const hash = createHash('sha256')
  addRows(hash, db, 'PRAGMA user_version')
  addRows(hash, db, selectSchema)

  for (const { name, wr: isWithoutRowid } of db.prepare(selectTables).all()) {
    const table = String(name)
    const values = columnsOf(db, table).map(exactValueOf).join(', ')
    const query =
      isWithoutRowid === 1
        ? `SELECT ${values} FROM ${identifier(table)} ORDER BY ${primaryKeyOf(db, table)}`
        : `SELECT _rowid_, ${values} FROM ${identifier(table)} ORDER BY _rowid_`
    addRows(hash, db, query)
  }
  return hash.digest('hex')
}

/** Text is read as bytes, because it may be invalid UTF-8. Numbers are formatted by JavaScript, and not by SQLite. */
function exactValueOf(column: string): string {
  return `iif(typeof(${column}) IN ('text', 'blob'), typeof(${column}) || hex(${column}), ${column})`
}

function primaryKeyOf(db: DatabaseSync, table: string): string {
  const columns = db.prepare('SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk').all(table)
  return columns.map(({ name }) => identifier(String(name))).join(', ')
}

function addRows(hash: Hash, db: DatabaseSync, sql: string): void {
  const query = db.prepare(sql)
  query.setReadBigInts(true)
  query.setReturnArrays(true)

  for (const row of query.iterate()) hash.update(`${Object.values(row).map(textOf).join()}\n`)
  hash.update('end\n')
}

/** The integer 1 and the float 1.0 are different values. */
function textOf(value: unknown): string {
  return typeof value === 'bigint' ? `${value}n` : String(value)
}
