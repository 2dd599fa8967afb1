/**
 * During a rollout without `previous`, new code runs on the old schema. A column is pending if its table exists there,
 * but a later migration adds the column.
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
  readonly key: string
  readonly fallback: string
}

/** Lets an ORM's adapter ask which columns a database lacks at present. */
export const pendingColumnsOf: WeakMap<
  Pick<ReadonlyDatabase, 'prepare'>,
  () => PendingColumns | undefined
> = new WeakMap()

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

/** After DEFAULT, SQLite takes a name, with or without quotes, as text. In an expression, it would be a column. */
function expressionOf(fallback: string): string {
  if (/^(?:null|true|false|current_(?:date|time|timestamp))$/i.test(fallback)) return fallback
  if (/^[\p{L}_][\p{L}\w$]*$/u.test(fallback)) return `'${fallback}'`
  const quote = /^["`[]/.exec(fallback)?.[0]
  if (quote === undefined) return fallback
  return `'${fallback
    .slice(1, -1)
    .replaceAll(quote + quote, quote)
    .replaceAll("'", "''")}'`
}

/** Throws a `TypeError` if code for the new schema could not write the old one as the old code does. */
export function pendingColumns(before: readonly Column[], after: readonly Column[]): PendingColumns {
  const tables = new Set(before.map(({ table }) => table))
  const pending = new Map(after.filter(({ table }) => tables.has(table)).map(({ key, fallback }) => [key, fallback]))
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
