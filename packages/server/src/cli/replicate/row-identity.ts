// Checks that the statements of `--insert-into` neither duplicate rows nor give them other rowids.

import type { QueryResult, SqlCell } from 'synod/internal/replicate/admin'
import { CommandError } from '../../base/exit.ts'
import { cellText } from './data-text.ts'

export interface TableFacts {
  /** Whether the queried database has a table of this name. */
  readonly exists: boolean
  /** The generated columns, which take no values. */
  readonly generated: ReadonlySet<string>
  /** The columns of the primary key and of each unique index, in lower case. */
  readonly keys: readonly (readonly string[])[]
  /** The names that mean the rowid, unless the table has none. */
  readonly rowidNames: readonly string[]
  /** Whether its foreign keys lead back to it, directly or through other tables. */
  readonly refersToItself: boolean
}

type Select = (sql: string) => Promise<readonly (readonly SqlCell[])[]>

export async function factsOf(table: string, select: Select): Promise<TableFacts> {
  const name = `'${table.replaceAll("'", "''")}'`

  // SQLite marks generated columns with 2 or 3. A part of an index that is an expression has no name.
  const rows = await select(`
    WITH RECURSIVE ancestors (name) AS (
      SELECT lower("table") FROM pragma_foreign_key_list(${name})
      UNION SELECT lower(parent."table") FROM ancestors, pragma_foreign_key_list(ancestors.name) AS parent)
    SELECT iif(wr, 'keyed table', 'table'), '', '' FROM pragma_table_list(${name}) WHERE type <> 'view'
    UNION ALL SELECT 'cycle', '', '' WHERE lower(${name}) IN ancestors
    UNION ALL SELECT 'column', name, '' FROM pragma_table_xinfo(${name}) WHERE hidden <> 1
    UNION ALL SELECT 'generated', name, '' FROM pragma_table_xinfo(${name}) WHERE hidden > 1
    UNION ALL SELECT 'key', name, '' FROM pragma_table_xinfo(${name}) WHERE pk > 0
    UNION ALL SELECT 'key', coalesce(part.name, ''), list.name
      FROM pragma_index_list(${name}) AS list, pragma_index_info(list.name) AS part WHERE list."unique" AND NOT list.partial`)
  const facts = rows.map((row) => row.map(cellText)).map(([kind, column = '', index = '']) => ({ kind, column, index }))
  const ofKind = (wanted: string): typeof facts => facts.filter(({ kind }) => kind === wanted)

  const keys = new Map<string, string[]>()
  for (const { column, index } of ofKind('key')) keys.set(index, [...(keys.get(index) ?? []), column.toLowerCase()])

  const hasRowid = ofKind('table').length > 0
  const columns = new Set(ofKind('column').map(({ column }) => column.toLowerCase()))
  return {
    exists: hasRowid || ofKind('keyed table').length > 0,
    generated: new Set(ofKind('generated').map(({ column }) => column)),
    keys: [...keys.values()],
    rowidNames: hasRowid ? ['rowid', '_rowid_', 'oid'].filter((alias) => !columns.has(alias)) : [],
    refersToItself: ofKind('cycle').length > 0,
  }
}

/** Throws unless the query has what identifies its rows in the table. `findsExisting` is true with `--on-conflict`. */
export function checkRowIdentity(table: string, facts: TableFacts, result: QueryResult, findsExisting: boolean): void {
  const { keys, rowidNames } = facts
  const selected = result.columns.map((name) => name.toLowerCase())
  const [rowid = 'rowid'] = rowidNames

  if (keys.length === 0 && !rowidNames.some((name) => selected.includes(name)))
    throw new CommandError(
      `nothing was printed, because only the rowid identifies a row of ${table}: begin the query with ` +
        `SELECT ${rowid}, *. To add the rows under new rowids, begin it with SELECT NULL AS ${rowid}, *`,
    )

  // A NULL conflicts with nothing.
  const hasValues = (column: string): boolean => {
    const position = selected.indexOf(column)
    return position >= 0 && result.rows.every((row) => row[position] !== null)
  }
  const hasKey = rowidNames.some(hasValues) || keys.some((key) => key.every(hasValues))
  if (findsExisting && !hasKey)
    throw new CommandError(
      `nothing was printed, because --on-conflict would duplicate the existing rows of ${table}: select its primary ` +
        `key, a unique key or ${rowid}, with a value in every row`,
    )
}
