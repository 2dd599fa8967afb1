/**
 * During a rolling deployment, the cluster keeps its old schema until all members have the new code. With the option
 * `rollout`, the new code runs on that old schema meanwhile. (The alternative is the option `previous`, which supplies
 * the old code for that time.)
 *
 * A column is _pending_ if its table exists in the old schema, but only a later migration adds the column. This file
 * finds such columns by comparing the two schemas, so that the adapter for Drizzle can read them as their defaults.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { sharedWeakMap } from '../../core/index.ts'
import type { ReadonlyDatabase } from '../database.ts'
import { tokensOf } from '../statements/sql-tokens.ts'

/** Maps each pending column, as `table.column` in lower case, to its default as an SQL expression. */
export type PendingColumns = ReadonlyMap<string, string>

export interface Column {
  readonly table: string
  readonly isOfView: boolean
  /** `table.column`, in lower case. */
  readonly key: string
  /** The column's default, as an SQL expression. */
  readonly defaultSql: string
}

/**
 * For each database object that the user's code gets, a function that returns the columns that are pending right now,
 * or undefined outside a rollout. The storage registers the function, and an ORM's adapter looks it up.
 */
export const pendingColumnsOf: WeakMap<
  Pick<ReadonlyDatabase, 'prepare'>,
  () => PendingColumns | undefined
> = sharedWeakMap('pendingColumns')

/** Lists the columns of all tables and views. */
export function allColumnsOf(db: DatabaseSync): Column[] {
  const rows = db.prepare(
    `SELECT t.name AS owner, t.type, c.name, c.dflt_value FROM sqlite_schema t, pragma_table_xinfo(t.name) c
     WHERE t.type IN ('table', 'view')`,
  )
  return rows.all().map(({ owner, type, name, dflt_value: declaredDefault }) => ({
    table: String(owner).toLowerCase(),
    isOfView: type === 'view',
    key: `${String(owner)}.${String(name)}`.toLowerCase(),
    defaultSql: expressionOf(String(declaredDefault ?? 'NULL')),
  }))
}

/**
 * Turns a column's declared default into an expression with the same value. Most defaults are one already. The
 * exception is a name, with or without quotes: `DEFAULT "new"` means the text 'new', but in an expression it would mean
 * a column.
 */
export function expressionOf(declared: string): string {
  const isKeyword = /^(?:null|true|false|current_(?:date|time|timestamp))$/i.test(declared)
  if (isKeyword) return declared

  const isBareName = /^[\p{L}_][\p{L}\w$]*$/u.test(declared)
  if (isBareName) return `'${declared}'`

  const quote = /^["`[]/.exec(declared)?.[0]
  if (quote === undefined) return declared

  // Within a quoted name, the quote character is doubled.
  const name = declared.slice(1, -1).replaceAll(quote + quote, quote)
  return `'${name.replaceAll("'", "''")}'`
}

/**
 * Returns the columns that the new schema adds to the tables of the old one. Throws a `TypeError` if the schemas differ
 * in a way that would make the new code behave differently from the old code, when it runs on the old schema.
 */
export function pendingColumns(before: readonly Column[], after: readonly Column[]): PendingColumns {
  const oldTables = new Set(before.map(({ table }) => table))
  const inOldTables = after.filter(({ table }) => oldTables.has(table))
  const pending = new Map(inOldTables.map(({ key, defaultSql }) => [key, defaultSql]))

  // Check that each old column is unchanged, and remove it from the map. Only the new columns then remain.
  for (const { key, defaultSql } of before) {
    if (pending.get(key) !== defaultSql)
      throw new TypeError(
        `rollout: a new migration ${pending.has(key) ? 'changes the default of' : 'removes or renames'} ${key}, so the ` +
          'same commands cannot run before and after it: pass the deployed machine as `previous`',
      )
    pending.delete(key)
  }

  const addedToView = after.find(({ isOfView, key }) => isOfView && pending.has(key))
  if (addedToView !== undefined)
    throw new TypeError(
      `rollout: a new migration adds the column ${addedToView.key} to a view, so it has no value before the migration: ` +
        'pass the deployed machine as `previous`',
    )

  // A command gets a fixed sequence of random numbers, which is the same on all members. Evaluating a random default
  // would use up some of those numbers. The rest of the command would then get other numbers than with the old code.
  for (const [key, defaultSql] of pending) {
    const isRandom = tokensOf(defaultSql).some((token) => token === 'RANDOM' || token === 'RANDOMBLOB')
    if (isRandom)
      throw new TypeError(
        `rollout: the new column ${key} has a random default, so it has no value before the migration: pass the ` +
          'deployed machine as `previous`',
      )
  }

  return pending
}
