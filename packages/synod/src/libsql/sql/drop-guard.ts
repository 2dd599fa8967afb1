/**
 * Keeps DROP TABLE from changing the rows of other tables.
 *
 * With foreign keys on, SQLite first deletes the table's rows, and so runs the ON DELETE actions that refer to it. A
 * migration tool rebuilds a table by copying it and dropping the original, and relies on a pragma to prevent that. But
 * the pragma has no effect inside a transaction, a remote client may lose it with its connection, and nobody would notice.
 *
 * @module
 */
import { andThen, inSequence, type Eventual } from '../../platform/eventual.ts'
import { firstTokensOf, foldCase } from '../../sqlite/statements/sql-tokens.ts'
import { identifier } from '../../sqlite/tables.ts'
import type { SqlArguments, SqlResult } from './contract.ts'
import type { TemporaryObject } from './session.ts'

/** Runs a query in the statement's transaction, where it may be slow. */
type Query = (sql: string, values: SqlArguments) => Eventual<SqlResult>

interface Table {
  readonly schema: 'main' | 'temp'
  /** In lower case. */
  readonly name: string
}

/** A foreign key whose action the statement may run. */
interface Action {
  readonly child: string
  /** The names of the child's columns. */
  readonly columns: readonly string[]
}

/** SQLITE_MISUSE */
const refusalCode = 21

/** Called before a DROP statement runs with foreign keys on. Throws if its actions would change another table. */
export function checkDrop(sql: string, temporaryObjects: readonly TemporaryObject[], query: Query): Eventual<void> {
  const table = droppedTableOf(sql, temporaryObjects)
  if (table === undefined) return undefined

  const hasTemporaryTrigger = temporaryObjects.some((object) => object.table === table.name)
  const checkAction = (action: Action): Eventual<void> =>
    andThen(query(affectedRowSql(table, action), []), ({ rows }) => {
      if (rows.length > 0) throw refusal(table, action)
    })

  const checking = andThen(query(actionsSql(table), [table.name, BigInt(hasTemporaryTrigger)]), ({ rows }) => {
    const actions = rows.map(([child, columns]): Action => ({
      child: String(child),
      columns: JSON.parse(String(columns)),
    }))
    return inSequence(actions, checkAction)
  })
  return andThen(checking, () => undefined)
}

/** Returns undefined unless the statement is `DROP TABLE [IF EXISTS] [schema.]name`, with a schema that exists. */
function droppedTableOf(sql: string, temporaryObjects: readonly TemporaryObject[]): Table | undefined {
  const [, kind, ...rest] = firstTokensOf(sql, 7)
  const [first, dot, second] = rest[0]?.word === 'IF' ? rest.slice(2) : rest
  if (kind?.word !== 'TABLE' || first === undefined) return undefined

  if (dot?.word === '.' && second !== undefined) {
    const schema = foldCase(first.name)
    return schema === 'main' || schema === 'temp' ? { schema, name: foldCase(second.name) } : undefined
  }

  // A temporary table hides another of the same name. A temporary index or trigger does not.
  const name = foldCase(first.name)
  const isTemporary = temporaryObjects.some((object) => object.name === name && object.type === 'table')
  return { schema: isTemporary ? 'temp' : 'main', name }
}

/**
 * Lists the actions that refer to table ?1, each with its columns in JSON. An action on the table's own rows counts only
 * if the table has a trigger, which that action would fire. ?2 says whether it has a temporary one. If such an action sets
 * a column, it may also run the ON UPDATE actions of other tables.
 */
function actionsSql({ schema }: Table): string {
  const objects = `${schema}.sqlite_master`
  const actions = "('CASCADE', 'SET NULL', 'SET DEFAULT')"
  const hasTrigger = `?2 OR EXISTS (SELECT 1 FROM ${objects} WHERE type = 'trigger' AND tbl_name = ?1 COLLATE NOCASE)`
  const updatesItself = `EXISTS (
    SELECT 1 FROM pragma_foreign_key_list(?1, '${schema}')
    WHERE "table" = ?1 COLLATE NOCASE AND on_delete IN ('SET NULL', 'SET DEFAULT'))`

  return `
    SELECT child.name, json_group_array(part."from")
    FROM ${objects} AS parent, ${objects} AS child, pragma_foreign_key_list(child.name, '${schema}') AS part
    WHERE parent.type = 'table' AND parent.name = ?1 COLLATE NOCASE AND child.type = 'table' AND child.rootpage > 0
      AND part."table" = ?1 COLLATE NOCASE AND (child.name <> parent.name OR ${hasTrigger})
      AND (part.on_delete IN ${actions} OR part.on_update IN ${actions} AND ${updatesItself})
    GROUP BY child.name, part.id`
}

/** An orphan counts too. A join would exclude it, but compares values of different types by other rules than an action. */
function affectedRowSql({ schema, name }: Table, { child, columns }: Action): string {
  const refers = columns.map((column) => `${identifier(column)} IS NOT NULL`).join(' AND ')

  return `
    SELECT 1 WHERE EXISTS (SELECT 1 FROM ${schema}.${identifier(name)})
      AND EXISTS (SELECT 1 FROM ${schema}.${identifier(child)} WHERE ${refers})`
}

function refusal({ name }: Table, { child }: Action): Error {
  const harm =
    foldCase(child) === name
      ? 'fire its triggers for the rows that refer to the table itself'
      : `delete or change rows of ${child}`

  const message =
    `DROP TABLE ${name} would ${harm}, because foreign keys are on. To rebuild a table, fill a new one, drop the ` +
    'original, and only then rename, all with foreign keys off: use `client.migrate`, run `PRAGMA foreign_keys = OFF` ' +
    'before the transaction begins, or at the URL, use the token of `http.migrationToken` ' +
    `(--http-migration-token-file). To run the ON DELETE actions instead, first delete the rows of ${name}`
  return Object.assign(new Error(message), { errcode: refusalCode })
}
