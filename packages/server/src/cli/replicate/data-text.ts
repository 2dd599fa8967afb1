// Formats stored values for `synod replicate sql` and `get`: for a table, as JSON and as SQL.

import { isInstance, printable } from 'synod/internal/core'
import { identifier } from 'synod/internal/libsql/admin'
import type { QueryResult, SqlCell } from 'synod/internal/replicate/admin'
import { CommandError } from '../../base/exit.ts'

export function countOf(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

export function cellText(cell: SqlCell): string {
  // Only a text that could be taken for NULL needs quotes.
  return typeof cell === 'string' && cell !== 'NULL' ? cell : sqlLiteral(cell)
}

/** A float becomes a plain number, unless it is infinite. */
export function cellJson(cell: SqlCell): SqlCell {
  const isReal = typeof cell === 'object' && cell !== null && '$real' in cell
  return isReal && Number.isFinite(Number(cell.$real)) ? Number(cell.$real) : cell
}

/** Returns SQL that gives exactly this value, and has no control characters. */
function sqlLiteral(cell: SqlCell): string {
  if (cell === null) return 'NULL'
  if (typeof cell === 'number') return String(cell)
  if (typeof cell === 'string')
    return printable(cell) === cell
      ? `'${cell.replaceAll("'", "''")}'`
      : `CAST(x'${Buffer.from(cell).toString('hex')}' AS TEXT)`

  if ('$integer' in cell) return cell.$integer
  if ('$base64' in cell) return `x'${Buffer.from(cell.$base64, 'base64').toString('hex')}'`
  // Without a fraction or an exponent, SQLite would read an integer.
  return /^-?\d+$/.test(cell.$real) ? `${cell.$real}.0` : cell.$real.replace('Infinity', '9e999')
}

export interface InsertOptions {
  readonly table: string
  /** The table's generated columns, which take no values. */
  readonly generated: ReadonlySet<string>
  /** What becomes of a row whose key is taken. Without this, the statement fails. */
  readonly onConflict: 'skip' | 'update' | undefined
}

/** Preparing a statement takes a member about ten times as long as inserting a row. */
const rowsPerInsert = 100

/** Returns INSERT statements for all rows, with one row on each line. */
export function insertStatements({ columns, rows }: QueryResult, options: InsertOptions): string[] {
  const { table, generated, onConflict } = options
  checkNames(table, columns)

  const isStored = (_: unknown, at: number): boolean => !generated.has(columns[at] ?? '')
  const names = columns.filter(isStored).map((name) => identifier(name))
  const assignments = names.map((name) => `${name} = excluded.${name}`).join(', ')
  const clauses = { skip: 'ON CONFLICT DO NOTHING', update: `ON CONFLICT DO UPDATE SET ${assignments}` }

  const head = `INSERT INTO ${identifier(table)} (${names.join(', ')})`
  const tail = onConflict === undefined ? '' : `\n${clauses[onConflict]}`
  const tuples = rows.map((row) => `  (${row.filter(isStored).map(sqlLiteral).join(', ')})`)

  const statements: string[] = []
  for (let start = 0; start < tuples.length; start += rowsPerInsert)
    statements.push(`${head} VALUES\n${tuples.slice(start, start + rowsPerInsert).join(',\n')}${tail};`)
  return statements
}

function checkNames(table: string, columns: readonly string[]): void {
  // SQLite would silently ignore one of the two values.
  const folded = columns.map((name) => name.toLowerCase())
  const repeated = folded.find((name, at) => folded.indexOf(name) !== at)
  if (repeated !== undefined) throw new CommandError(`the query has two columns named ${repeated}: select only one`)

  // SQL has no escapes for names.
  const unprintable = [table, ...columns].find((name) => printable(name) !== name)
  if (unprintable !== undefined) throw new CommandError(`the name ${unprintable} has a control character`)
}

/** Converts a value of a collection to JSON. A value that JSON lacks becomes an object with one field, such as `$date`. */
export function valueJson(value: unknown): unknown {
  if (typeof value === 'bigint') return { $integer: String(value) }
  if (typeof value !== 'object' || value === null) return value

  if (Array.isArray(value)) return value.map(valueJson)
  if (isInstance(value, Uint8Array)) return { $base64: Buffer.from(value).toString('base64') }
  if (isInstance(value, Date)) return { $date: value.toJSON() }
  if (isInstance(value, Set)) return { $set: Array.from(value, valueJson) }
  if (isInstance(value, Map)) return { $map: Array.from(value, valueJson) }
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, valueJson(field)]))
}
