/**
 * What ALTER COLUMN checks besides the constraints of the table's own rows.
 *
 * @module
 */
import { andThen, type Eventual } from '../../../platform/eventual.ts'
import type { SqlArguments, SqlResult } from '../../sql/contract.ts'
import { foldCase, namesIn } from '../../../sqlite/statements/sql-tokens.ts'
import { identifier } from '../../../sqlite/tables.ts'

/** Runs a statement as if it were the user's, so that it may be slow, and its effects are noted. */
export type Run = (sql: string, values?: SqlArguments) => Eventual<SqlResult>

export interface AlteredColumn {
  readonly schema: string
  readonly table: string
  readonly column: string
}

/** SQLITE_CONSTRAINT_FOREIGNKEY */
const foreignKeyCode = 787

/**
 * Checks the foreign keys that have the column on either side. With another type or collation, a child may no longer
 * match its parent. The table's generated columns count too, because they may be computed from it.
 */
export function checkForeignKeys({ schema, table, column }: AlteredColumn, run: Run): Eventual<void> {
  const selectOrphan = `
    WITH
      changed AS MATERIALIZED (
        SELECT name, pk FROM pragma_table_xinfo(?2, ?1) WHERE name = ?3 COLLATE NOCASE OR hidden),
      keys AS MATERIALIZED (
        SELECT DISTINCT child.name, part.id
        FROM ${schema}.sqlite_master AS child, pragma_foreign_key_list(child.name, ?1) AS part, changed
        WHERE child.type = 'table' AND child.rootpage > 0 AND (
          child.name = ?2 AND part."from" = changed.name COLLATE NOCASE OR
          part."table" = ?2 COLLATE NOCASE AND coalesce(part."to" = changed.name COLLATE NOCASE, changed.pk > 0)))
    SELECT keys.name, orphan.parent FROM keys, pragma_foreign_key_check(keys.name, ?1) AS orphan
    WHERE orphan.fkid = keys.id LIMIT 1`

  return andThen(run(selectOrphan, [schema, table, column]), ({ rows: [orphan] }) => {
    if (orphan === undefined) return

    const [child, parent] = orphan.map(String)
    const message = `FOREIGN KEY constraint failed: a row of ${child} would refer to a row that ${parent} lacks`
    throw Object.assign(new Error(message), { errcode: foreignKeyCode })
  })
}

/**
 * A full-text index may take its content from the column. No trigger tells it of a conversion, so it would keep the
 * word `007` for what has become 7. `copy` is the name of the table with the converted rows.
 */
export function checkSearchIndexes({ schema, table, column }: AlteredColumn, copy: string, run: Run): Eventual<void> {
  const selectVirtualTables = `SELECT name, sql FROM ${schema}.sqlite_master WHERE type = 'table' AND rootpage = 0`
  const textsOf = (source: string): string =>
    `SELECT CAST(${identifier(column)} AS TEXT) COLLATE BINARY FROM ${schema}.${identifier(source)}`

  return andThen(run(selectVirtualTables), ({ rows }) => {
    const index = rows.find(([, sql]) => {
      const names = new Set(namesIn(String(sql)))
      return names.has(foldCase(table)) && names.has(foldCase(column))
    })
    if (index === undefined) return undefined

    return andThen(run(`${textsOf(table)} EXCEPT ${textsOf(copy)} LIMIT 1`), (changed) => {
      if (changed.rows.length === 0) return

      throw new Error(
        `the new type would change texts of ${table}.${column} that are in the search index ${String(index[0])}: ` +
          'drop that index, and create and fill it again afterward',
      )
    })
  })
}
