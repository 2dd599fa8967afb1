/**
 * `CREATE TABLE … AS SELECT` makes a _copy_, whose columns are named after those of the query. SQLite numbers equal
 * names from `id:1` to `id:4`, and then uses numbers from its own random generator, which differ between members.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from '../../../core/index.ts'
import { columnsOf, identifier } from '../../tables.ts'
import { scanTokens, type Token } from '../../statements/sql-tokens.ts'

const lastRegularNumber = 4

/** Whether the statement is a CREATE TABLE … AS SELECT. Any other CREATE TABLE has a parenthesis before its first AS. */
export function isTableCopy(tokens: readonly Token[]): boolean {
  if (tokens[0]?.word !== 'CREATE' || tokens[1]?.word !== 'TABLE') return false
  return tokens.find(({ word }) => word === 'AS' || word === '(')?.word === 'AS'
}

/** Returns the name of the last object in the schema. */
export function newestObjectOf(db: DatabaseSync): string | undefined {
  const row = db.prepare('SELECT name FROM sqlite_master ORDER BY rowid DESC LIMIT 1').get()
  return row && String(row['name'])
}

/**
 * Called after `sql` has made a copy. Replaces the random numbers in its column names with 5, 6 and so on.
 * `newestBefore` is what `newestObjectOf` returned before the statement, which IF NOT EXISTS may have skipped.
 */
export function renameRandomColumns(db: DatabaseSync, sql: string, newestBefore: string | undefined): void {
  const table = newestObjectOf(db)
  if (table === undefined || table === newestBefore) return

  const definition = db.prepare(`SELECT sql FROM sqlite_master WHERE type = 'table' AND name = ?`).get(table)?.['sql']
  for (const name of randomNamesIn(db, String(definition), sql)) {
    const regularName = nextFreeName(withoutNumber(name), columnsOf(db, table))
    try {
      db.exec(`ALTER TABLE main.${identifier(table)} RENAME COLUMN ${identifier(name)} TO ${regularName}`)
    } catch (error) {
      // SQLite renames nothing while any view or trigger is broken. The migration must succeed all the same, as it does
      // on members with an earlier release.
      if (!messageOf(error).startsWith('error in ')) throw error
    }
  }
}

/** Returns the random column names in the definition of a copy that `sql` makes. */
function randomNamesIn(db: DatabaseSync, definition: string, sql: string): string[] {
  const names = Array.from(scanTokens(definition), ({ name }) => name)

  return names.filter((name) => {
    const suffix = name.slice(withoutNumber(name).length)
    if (Number(suffix.slice(1)) <= lastRegularNumber) return false

    // A name such as `12:30` is the user's own if the statement or another definition contains its number.
    const mentions = db.prepare('SELECT 1 FROM sqlite_master WHERE instr(sql, ?) AND sql <> ?')
    return !sql.includes(suffix) && mentions.get(suffix, definition) === undefined
  })
}

function withoutNumber(name: string): string {
  return name.replace(/:\d+$/, '')
}

/** The result is quoted, as the names in `taken` are. */
function nextFreeName(base: string, taken: readonly string[]): string {
  for (let number = lastRegularNumber + 1; ; number++) {
    const name = identifier(`${base}:${number}`)
    if (!taken.some((other) => other.toLowerCase() === name.toLowerCase())) return name
  }
}
