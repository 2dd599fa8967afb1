/**
 * Writes a database as SQL, in the form of `.dump` in SQLite's shell.
 *
 * @module
 */
import { foldCase, scanTokens } from '../../../sqlite/statements/sql-tokens.ts'
import { literalOf, type StoredValue } from './literals.ts'
import type { DumpReader } from './reader.ts'
import { layoutOf, type TableLayout } from './table-layout.ts'
import { TableScan, type StoredRow } from './table-scan.ts'

/** One row of `sqlite_master`. */
interface SchemaObject {
  readonly type: string
  readonly name: string
  readonly isVirtual: boolean
  readonly sql: string
}

/** The texts of a dump come in groups. Taking the next group may run a query, but taking a group's texts does not. */
type Script = AsyncGenerator<Iterable<string>>

/** A recent shell recognizes a dump by exactly these lines, and only then lets it restore a virtual table. */
const opening = 'PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n'

/** An INSERT ends after this many characters. One for each row would load several times more slowly. */
const insertLength = 2 ** 14

// SQLite's own indexes have no SQL.
const schemaSql = 'SELECT type, name, rootpage, sql FROM main.sqlite_master WHERE sql IS NOT NULL ORDER BY rowid'

/** The COMMIT comes last, so a dump that breaks off loads nothing. */
export async function* scriptOf(reader: DumpReader): Script {
  const objects = await schemaOf(reader)
  const tables = objects.filter(({ type, name }) => type === 'table' && !foldCase(name).startsWith('sqlite_'))
  yield [opening, ...(await headerPragmasOf(reader))]

  for (const table of tables) {
    yield [table.isVirtual ? virtualTableEntry(table) : terminated(table.sql)]
    if (!table.isVirtual) yield* insertsFor(table.name, reader)
  }

  // `sqlite_sequence` outlasts the tables that have needed it, but only such a table can create it.
  if (tables.some(hasAutoincrement)) {
    yield ['DELETE FROM sqlite_sequence;\n']
    yield* insertsFor('sqlite_sequence', reader)
  }
  if (objects.some(({ name }) => name === 'sqlite_stat1')) {
    yield ['ANALYZE sqlite_master;\n']
    yield* insertsFor('sqlite_stat1', reader)
  }

  // Triggers follow the rows, so that they do not fire. A trigger may be on a view.
  for (const type of ['index', 'view', 'trigger'])
    yield objects.filter((object) => object.type === type).map(({ sql }) => terminated(sql))
  yield ['COMMIT;\n']
}

async function schemaOf(reader: DumpReader): Promise<SchemaObject[]> {
  const rows = await reader.all(schemaSql)

  return rows.map(([type, name, rootPage, sql]) => ({
    type: String(type),
    name: String(name),
    isVirtual: type === 'table' && rootPage === 0n,
    sql: String(sql),
  }))
}

/** Migration tools keep their progress in these numbers. */
async function headerPragmasOf(reader: DumpReader): Promise<string[]> {
  const pragmas: string[] = []

  for (const name of ['user_version', 'application_id']) {
    const [[value = 0n] = []] = await reader.all(`PRAGMA ${name}`)
    if (value !== 0n) pragmas.push(`PRAGMA ${name}=${String(value)};\n`)
  }
  return pragmas
}

function hasAutoincrement({ sql, isVirtual }: SchemaObject): boolean {
  return !isVirtual && /autoincrement/i.test(sql) && [...scanTokens(sql)].some(({ word }) => word === 'AUTOINCREMENT')
}

/** A definition may end with a comment, which would hide the semicolon. */
function terminated(sql: string): string {
  let end = 0
  for (const token of scanTokens(sql)) end = token.end
  return `${sql.slice(0, end)};\n`
}

/**
 * CREATE VIRTUAL TABLE would need the table's module, and would create the tables in which that keeps its data. Those
 * are dumped like any other, so this only adds the entry to the schema.
 */
function virtualTableEntry({ name, sql }: SchemaObject): string {
  const values = [...tupleOf(['table', name, name, 0n, sql])].join('')
  const insert = `INSERT INTO sqlite_master(type,name,tbl_name,rootpage,sql) VALUES${values};`
  return `PRAGMA writable_schema=ON;\n${insert}\nPRAGMA writable_schema=OFF;\n`
}

async function* insertsFor(table: string, reader: DumpReader): Script {
  const layout = await layoutOf(table, reader)
  for await (const rows of new TableScan(layout, reader).pages()) yield insertsOf(layout, rows)
}

function* insertsOf({ name, columns }: TableLayout, rows: Iterable<StoredRow>): Generator<string> {
  const head = `INSERT INTO ${name}(${columns.join(',')}) VALUES\n`
  let length = 0

  for (const row of rows) {
    yield length === 0 ? head : ',\n'

    for (const text of tupleOf(row)) {
      length += text.length
      yield text
    }
    if (length < insertLength) continue

    yield ';\n'
    length = 0
  }
  if (length > 0) yield ';\n'
}

/** Yields one text, unless a value is long. */
function* tupleOf(values: readonly StoredValue[]): Generator<string> {
  let text = '('

  for (const [at, value] of values.entries()) {
    if (at > 0) text += ','

    const literal = literalOf(value)
    if (typeof literal === 'string') {
      text += literal
    } else {
      yield text
      yield* literal
      text = ''
    }
  }
  yield `${text})`
}
