/**
 * Applies a `ColumnChange`, by editing the schema table as https://sqlite.org/lang_altertable.html#otheralter describes.
 *
 * @module
 */
import { andThen, inSequence, orElse, type Eventual } from '../../../platform/eventual.ts'
import type { Extensions } from '../../extensions.ts'
import type { SqlArguments, SqlResult } from '../../interactive/contract.ts'
import { foldCase, scanTokens } from '../../statements/sql-tokens.ts'
import { changedTable, type ColumnChange } from './column-change.ts'
import type { Writer } from './writer.ts'

interface AlterParts {
  readonly writer: Writer
  readonly extensions: Extensions
  /** Runs a statement as if it were the user's, so that it may be slow, and its effects are noted. */
  readonly run: (sql: string, values?: SqlArguments) => Eventual<SqlResult>
}

interface Table {
  readonly schema: string
  readonly name: string
  readonly createSql: string
}

/**
 * Lists the indexes of table ?1 in schema ?2 that may depend on column ?3: on its collation, or on its default in rows
 * that are older than the column. An expression has the `cid` -2, and a generated column is `hidden`.
 */
const affectedIndexesSql = `
  SELECT list.name FROM pragma_index_list(?1, ?2) AS list
  WHERE list.partial OR EXISTS (
    SELECT 1 FROM pragma_index_xinfo(list.name, ?2) AS part LEFT JOIN pragma_table_xinfo(?1, ?2) AS info USING (cid)
    WHERE part.key AND (part.cid = -2 OR info.hidden OR info.name = ?3 COLLATE NOCASE))`

/** Changes nothing if it throws. */
export function alterColumn(change: ColumnChange, { writer, extensions, run }: AlterParts): Eventual<SqlResult> {
  const { db } = writer
  const { schema, name, createSql } = findTable(writer, change)
  const changed = changedTable(createSql, change, extensions)

  const rebuildIndexes = (): Eventual<unknown> =>
    andThen(run(affectedIndexesSql, [name, schema, change.column]), ({ rows }) =>
      inSequence(rows, ([index]) => run(`REINDEX ${schema}."${String(index).replaceAll('"', '""')}"`)),
    )

  const steps: (() => Eventual<unknown>)[] = [
    () => db.exec('PRAGMA writable_schema = ON'),
    () => run(`UPDATE ${schema}.sqlite_master SET sql = ? WHERE type = 'table' AND name = ?`, [changed, name]),
    () => db.exec(`PRAGMA ${schema}.schema_version = ${writer.pragma(`${schema}.schema_version`) + 1n}`),
    () => writer.reloadSchema(),
    () => rebuildIndexes(),
  ]

  // SQLite creates the table `sqlite_sequence` only together with a table that needs it.
  if (hasWord(change.definition, 'AUTOINCREMENT')) {
    const helper = `${schema}.synod_alter_column`
    steps.push(() => db.exec(`CREATE TABLE ${helper} (id INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE ${helper}`))
  }

  const undo = (error: unknown): never => {
    // Some errors roll back the whole transaction.
    if (db.isOpen && db.isTransaction) db.exec('ROLLBACK TO alter_column; RELEASE alter_column')
    if (db.isOpen) writer.reloadSchema()
    throw error
  }

  const edit = (): Eventual<unknown> => orElse(() => inSequence(steps, (step) => step()), undo)
  const editing = andThen(run('SAVEPOINT alter_column'), edit)
  return andThen(editing, () => run('RELEASE alter_column'))
}

/** As in any statement, a temporary table hides another of the same name. */
function findTable({ db }: Writer, { schema: given, table }: ColumnChange): Table {
  if (foldCase(table).startsWith('sqlite_')) throw new Error(`table ${table} may not be altered`)

  for (const schema of ['temp', 'main']) {
    if (given !== undefined && given !== schema) continue

    const rows = db.rows(`SELECT name, type, sql FROM ${schema}.sqlite_master WHERE type IN ('table', 'view')`)
    const found = rows.find(([name]) => foldCase(String(name)) === foldCase(table))
    if (found === undefined) continue

    const [name = '', type, createSql = ''] = found.map(String)
    if (type === 'view') throw new Error(`cannot alter columns of view "${name}"`)
    if (/^CREATE\s+VIRTUAL\b/i.test(createSql)) throw new Error(`cannot alter columns of virtual table "${name}"`)
    return { schema, name, createSql }
  }
  throw new Error(`no such table: ${given === undefined ? table : `${given}.${table}`}`)
}

function hasWord(sql: string, keyword: string): boolean {
  return [...scanTokens(sql)].some(({ word }) => word === keyword)
}
