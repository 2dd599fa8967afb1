/**
 * Refuses the DROP TABLE of a table rebuild that runs with foreign keys on.
 *
 * A migration tool changes a table by copying it, and dropping the original. It first turns foreign keys off, because
 * DROP TABLE runs ON DELETE actions. A remote client may lose that setting with its connection, a script may lack it, and
 * nobody would notice. Only the copy tells a rebuild from a program that means to drop its table.
 *
 * @module
 */
import { andThen, inSequence, type Eventual } from '../../../platform/eventual.ts'
import type { SqlArguments, SqlResult } from '../../interactive/contract.ts'
import type { SqlSession } from '../../interactive/session.ts'
import { firstTokensOf, foldCase } from '../../statements/sql-tokens.ts'
import { identifier } from '../../tables.ts'
import type { Statement } from './statement.ts'

/** Runs a query in the statement's transaction, where it may be slow. */
type Query = (sql: string, values?: SqlArguments) => Eventual<SqlResult>

/** Who drops the table. The values of a session's `rebuildGuard` stand for the clients at the URL. */
interface Caller extends Pick<SqlSession, 'temporaryObjects'> {
  readonly rebuildGuard: SqlSession['rebuildGuard'] | 'script'
}

/** A table that may be a copy of the one that is dropped. */
interface Candidate {
  readonly schema: string
  readonly name: string
  /** The quoted names of the columns that both have. */
  readonly sharedColumns: readonly string[]
  /** The shared columns, as a fraction of those of the wider table. */
  readonly overlap: number
}

/** Lists the foreign keys whose action changes other tables if table ?1 is dropped, each with its columns in JSON. */
const actionsSql = `
  SELECT child.name, json_group_array(part."from")
  FROM main.sqlite_master AS child, pragma_foreign_key_list(child.name, 'main') AS part
  WHERE child.type = 'table' AND child.rootpage > 0 AND child.name <> ?1 COLLATE NOCASE
    AND part."table" = ?1 COLLATE NOCASE AND part.on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT')
  GROUP BY child.name, part.id`

/**
 * Lists the tables that are temporary or newer than table ?1, each with the shared columns in JSON, and the width of the
 * wider table. It lists none if table ?1 does not exist. A table keeps its rowid in the schema when it is renamed.
 */
const candidatesSql = `
  WITH own AS MATERIALIZED (SELECT name FROM pragma_table_info(?1, 'main'))
  SELECT other.schema, other.name,
    json_group_array(own.name) FILTER (WHERE own.name IS NOT NULL),
    max(count(*), (SELECT count(*) FROM own))
  FROM main.sqlite_master AS original
    JOIN (SELECT 'main' AS schema, rowid AS position, type, name, rootpage FROM main.sqlite_master
      UNION ALL SELECT 'temp', rowid, type, name, rootpage FROM temp.sqlite_master) AS other
    JOIN pragma_table_info(other.name, other.schema) AS theirs
    LEFT JOIN own ON own.name = theirs.name COLLATE NOCASE
  WHERE original.type = 'table' AND original.name = ?1 COLLATE NOCASE
    AND other.type = 'table' AND other.rootpage > 0 AND (other.schema = 'temp' OR other.position > original.rowid)
  GROUP BY other.schema, other.name`

/**
 * Matches what tools and people add to a table's name for its copy, as in `__new_posts` or `_alembic_tmp_posts`. Only a
 * date or a hexadecimal number may follow the word, because `user_backup_codes` is not a copy of `user`.
 */
const copyMarker = /(?<![a-z])(?:new|old|tmp|temp|temporary|copy|backup|bak)(?![a-z])[^g-z]*$/

/** SQLITE_MISUSE */
const refusalCode = 21

/** Throws if the statement drops a table that has a copy, and would thereby change the rows that refer to the table. */
export function checkNoHarmfulRebuild(statement: Statement, caller: Caller, query: Query): Eventual<void> {
  const table = droppedTableOf(statement, caller)
  if (table === undefined) return undefined

  return andThen(findAffectedChild(table, query), (child) => {
    if (child === undefined) return undefined

    return andThen(findCopy(table, query), (copy) => {
      if (copy !== undefined) throw refusal(table, child, copy.name, adviceFor(caller))
    })
  })
}

/** Returns the name in lower case, or undefined unless the statement drops a table of the main schema. */
function droppedTableOf({ sql, target }: Statement, { temporaryObjects }: Caller): string | undefined {
  // The longest head is `DROP TABLE IF EXISTS schema.name`.
  const tokens = firstTokensOf(sql, 7)
  if (tokens[1]?.word !== 'TABLE') return undefined

  const dotAt = tokens.findIndex(({ word }) => word === '.')
  const schema = tokens[dotAt - 1]?.name
  if (schema !== undefined) return foldCase(schema) === 'main' ? target : undefined

  const isHidden = temporaryObjects.some(({ name, table }) => name === target && table === undefined)
  return isHidden ? undefined : target
}

/** Returns the name of another table that has a row for which an ON DELETE action would run. */
function findAffectedChild(table: string, query: Query): Eventual<string | undefined> {
  return andThen(query(actionsSql, [table]), ({ rows }) => {
    const keys = rows.map(([child, columns]) => ({ child: String(child), columns: quotedNamesIn(String(columns)) }))

    const used = findFirst(keys, ({ child, columns }) => {
      const refers = columns.map((column) => `${column} IS NOT NULL`).join(' AND ')
      return holds(`EXISTS (SELECT 1 FROM main.${identifier(child)} WHERE ${refers})`, query)
    })
    return andThen(used, (key) => key?.child)
  })
}

function findCopy(table: string, query: Query): Eventual<Candidate | undefined> {
  return andThen(query(candidatesSql, [table]), ({ rows }) => {
    const candidates = rows.map(([schema, name, shared, width]): Candidate => {
      const sharedColumns = quotedNamesIn(String(shared))
      const overlap = sharedColumns.length / Number(width)
      return { schema: String(schema), name: String(name), sharedColumns, overlap }
    })
    return findFirst(candidates, (candidate) => isCopy(candidate, table, query))
  })
}

/**
 * Columns alone prove little, because many tables have an ID, a name and timestamps. So a copy must also have the name of
 * one, or the same values. The name reveals a rebuild that converts or filters the rows.
 */
function isCopy({ schema, name, sharedColumns, overlap }: Candidate, table: string, query: Query): Eventual<boolean> {
  const original = `main.${identifier(table)}`
  const copy = `${schema}.${identifier(name)}`
  const originalHasRows = `EXISTS (SELECT 1 FROM ${original})`

  const hasNameOfCopy = isMarkedAsCopy(foldCase(name), table) || isMarkedAsCopy(table, foldCase(name))
  if (hasNameOfCopy && overlap > 0) return holds(`${originalHasRows} AND EXISTS (SELECT 1 FROM ${copy})`, query)
  if (overlap <= 0.5) return false

  // NOT IN is never true for NULL, so the copy may have replaced that with a default.
  const keepsValuesOf = (column: string): string =>
    `NOT EXISTS (SELECT 1 FROM ${original} WHERE ${column} NOT IN (
      SELECT ${column} FROM ${copy} WHERE ${column} IS NOT NULL))`
  const hasAsManyRows = `(SELECT count(*) FROM ${original}) = (SELECT count(*) FROM ${copy})`

  const conditions = [originalHasRows, hasAsManyRows, ...sharedColumns.map(keepsValuesOf)]
  const unmet = findFirst(conditions, (condition) => holds(`NOT (${condition})`, query))
  return andThen(unmet, (condition) => condition === undefined)
}

function isMarkedAsCopy(name: string, original: string): boolean {
  const prefix = name.endsWith(original) ? name.slice(0, -original.length) : ''
  const suffix = name.startsWith(original) ? name.slice(original.length) : ''
  return copyMarker.test(prefix) || copyMarker.test(suffix)
}

function adviceFor({ rebuildGuard }: Caller): string {
  if (rebuildGuard === 'script') return 'put `PRAGMA foreign_keys = OFF;` before this statement'
  // This is the migration token, whose connections begin with foreign keys off.
  if (rebuildGuard === 'always') return 'remove the `PRAGMA foreign_keys = ON` that precedes it on this connection'

  return 'migrate with the token of `http.migrationToken` (--http-migration-token-file), and leave foreign keys off'
}

function refusal(table: string, child: string, copy: string, advice: string): Error {
  const message =
    `DROP TABLE ${table} would delete or change rows of ${child}, because foreign keys are on for this connection, and ` +
    `${copy} looks like a copy for a rebuild. To keep those rows, ${advice}. ` +
    `If you mean to lose them, first delete the rows of ${table}`
  return Object.assign(new Error(message), { errcode: refusalCode })
}

function holds(condition: string, query: Query): Eventual<boolean> {
  return andThen(query(`SELECT 1 WHERE ${condition}`), ({ rows }) => rows.length > 0)
}

function findFirst<Item>(items: readonly Item[], test: (item: Item) => Eventual<boolean>): Eventual<Item | undefined> {
  const verdicts = inSequence(items, test, (isMatch) => isMatch)
  return andThen(verdicts, (all) => items[all.indexOf(true)])
}

function quotedNamesIn(json: string): string[] {
  const names: string[] = JSON.parse(json)
  return names.map(identifier)
}
