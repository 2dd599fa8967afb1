/**
 * During a rolling deployment with `rollout` and without `previous`, new code runs on the old schema until the cluster
 * migrates. A column is _pending_ if its table exists in the old schema, but a later migration adds the column. This
 * file finds those columns by comparing the two schemas, so that the adapter for Drizzle can read them as their
 * defaults.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import type { ReadonlyDatabase } from './database.ts'
import { tokensOf } from './sql-rules.ts'

/** The default of each column as SQL, by `table.column` in lower case. */
export type PendingColumns = ReadonlyMap<string, string>

export interface Column {
  readonly table: string
  readonly isOfView: boolean
  /** `table.column`, in lower case. */
  readonly key: string
  /** The column's default, as an SQL expression. */
  readonly fallback: string
}

/** Lets an ORM's adapter ask which columns a database lacks at present. The answer is undefined outside a rollout. */
export const pendingColumnsOf: WeakMap<
  Pick<ReadonlyDatabase, 'prepare'>,
  () => PendingColumns | undefined
> = new WeakMap()

/** Lists the columns of all tables and views. */
export function columnsOf(db: DatabaseSync): Column[] {
  const rows = db.prepare(
    `SELECT t.name AS owner, t.type, c.name, c.dflt_value FROM sqlite_schema t, pragma_table_xinfo(t.name) c
     WHERE t.type IN ('table', 'view')`,
  )
  return rows.all().map(({ owner, type, name, dflt_value: fallback }) => ({
    table: String(owner).toLowerCase(),
    isOfView: type === 'view',
    key: `${String(owner)}.${String(name)}`.toLowerCase(),
    fallback: expressionOf(String(fallback ?? 'NULL')),
  }))
}

/**
 * Turns a column's default into an expression with the same value. After DEFAULT, SQLite takes a name, with or without
 * quotes, as text. In an expression it would be a column, so it becomes a string literal.
 */
function expressionOf(fallback: string): string {
  const isKeyword = /^(?:null|true|false|current_(?:date|time|timestamp))$/i.test(fallback)
  if (isKeyword) return fallback

  const isBareName = /^[\p{L}_][\p{L}\w$]*$/u.test(fallback)
  if (isBareName) return `'${fallback}'`

  const quote = /^["`[]/.exec(fallback)?.[0]
  if (quote === undefined) return fallback

  const name = fallback.slice(1, -1).replaceAll(quote + quote, quote)
  return `'${name.replaceAll("'", "''")}'`
}

/**
 * Returns the columns that `after` adds to the tables of `before`. Throws a `TypeError` if code for the new schema
 * could not write the old one as the old code does.
 */
export function pendingColumns(before: readonly Column[], after: readonly Column[]): PendingColumns {
  const tables = new Set(before.map(({ table }) => table))
  const pending = new Map(after.filter(({ table }) => tables.has(table)).map(({ key, fallback }) => [key, fallback]))

  // Each old column must be unchanged. What remains afterwards is new.
  for (const { key, fallback } of before) {
    if (pending.get(key) !== fallback)
      throw new TypeError(
        `rollout: a new migration ${pending.has(key) ? 'changes the default of' : 'removes or renames'} ${key}, so the ` +
          'same commands cannot run before and after it: pass the deployed machine as `previous`',
      )
    pending.delete(key)
  }

  const ofView = after.find(({ isOfView, key }) => isOfView && pending.has(key))
  if (ofView !== undefined)
    throw new TypeError(
      `rollout: a new migration adds the column ${ofView.key} to a view, so it has no value before the migration: ` +
        'pass the deployed machine as `previous`',
    )

  // Reading such a default would use up random numbers that the old code gives to the rest of the command.
  for (const [key, fallback] of pending)
    if (tokensOf(fallback).some((token) => token === 'RANDOM' || token === 'RANDOMBLOB'))
      throw new TypeError(
        `rollout: the new column ${key} has a random default, so it has no value before the migration: pass the ` +
          'deployed machine as `previous`',
      )

  return pending
}
