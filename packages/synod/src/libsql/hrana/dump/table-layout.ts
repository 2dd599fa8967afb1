/**
 * Finds out which columns of a table a dump needs, and by which of them it can read the rows in order.
 *
 * @module
 */
import { foldCase } from '../../../sqlite/statements/sql-tokens.ts'
import { identifier } from '../../../sqlite/tables.ts'
import { LibsqlError } from '../../client/errors.ts'
import type { DumpReader } from './reader.ts'

export interface KeyPart {
  /** Its position in `TableLayout.columns`. */
  readonly at: number
  /** The column, with the key's collation. */
  readonly term: string
  readonly isDescending: boolean
}

/** All names are quoted. */
export interface TableLayout {
  readonly name: string
  /** Generated columns are left out. The rowid is included, because a full-text index or a program may refer to it. */
  readonly columns: readonly string[]
  /** The key of the table's B-tree: its rowid, or the primary key of a table WITHOUT ROWID. */
  readonly key: readonly KeyPart[]
}

const columnsSql = "SELECT name, pk, hidden FROM pragma_table_xinfo(?, 'main') ORDER BY cid"

/** Lists the columns of the primary key's index. An INTEGER PRIMARY KEY has none. */
const primaryIndexSql = `
  SELECT part.name, part.coll, part."desc", part."key"
  FROM pragma_index_list(?, 'main') AS list, pragma_index_xinfo(list.name, 'main') AS part
  WHERE list.origin = 'pk' ORDER BY part.seqno`

export async function layoutOf(table: string, reader: DumpReader): Promise<TableLayout> {
  const name = identifier(table)
  const fields = await reader.all(columnsSql, [table])
  const indexed = await reader.all(primaryIndexSql, [table])

  const stored = fields.filter(([, , hidden]) => hidden === 0n)
  const columns = stored.map(([column]) => identifier(String(column)))

  // The index of any other table ends with the rowid, which has no name.
  const isWithoutRowid = indexed.length > 0 && indexed.every(([column]) => column !== null)
  if (isWithoutRowid) {
    const parts = indexed.filter(([, , , isKey]) => isKey === 1n)
    const key = parts.map(([column, collation, isDescending]): KeyPart => {
      const quoted = identifier(String(column))
      const term = `${quoted} COLLATE ${identifier(String(collation))}`
      return { at: columns.indexOf(quoted), term, isDescending: isDescending === 1n }
    })
    return { name, columns, key }
  }

  const aliasAt = indexed.length === 0 ? stored.findIndex(([, position]) => position === 1n) : -1
  const alias = columns[aliasAt]
  if (alias !== undefined) return { name, columns, key: [{ at: aliasAt, term: alias, isDescending: false }] }

  const taken = new Set(fields.map(([column]) => foldCase(String(column))))
  const rowid = ['rowid', '_rowid_', 'oid'].find((candidate) => !taken.has(candidate))
  if (rowid === undefined)
    throw new LibsqlError(`the columns of ${table} hide its rowid: rename its column oid`, 'NOT_SUPPORTED')
  return { name, columns: [rowid, ...columns], key: [{ at: 0, term: rowid, isDescending: false }] }
}
