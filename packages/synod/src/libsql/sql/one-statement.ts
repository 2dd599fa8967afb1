/**
 * Makes sure that a text is one statement, of which SQLite would otherwise run only the beginning.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { scanTokens, type Token } from '../../sqlite/statements/sql-tokens.ts'

export const severalStatements =
  'the SQL contains several statements: use `batch` or `executeMultiple`, or run them one at a time'

/** Returns the tokens without the final semicolons. Throws if the text is certainly more than one statement. */
export function tokensOfOne(sql: string): Token[] {
  const tokens = [...scanTokens(sql)]
  while (tokens.at(-1)?.word === ';') tokens.pop()

  const has = (keyword: string): boolean => tokens.some(({ word }) => word === keyword)
  checkOneStatement(sql, { hasInnerSemicolon: has(';'), hasTrigger: has('TRIGGER') })
  return tokens
}

/** Throws if a text with such tokens is certainly more than one statement. */
export function checkOneStatement(
  sql: string,
  { hasInnerSemicolon, hasTrigger }: { readonly hasInnerSemicolon: boolean; readonly hasTrigger: boolean },
): void {
  // SQLite would ignore everything after that character.
  if (sql.includes('\0')) throw new Error('the SQL contains a NUL character: pass such a text as an argument')

  // Only the body of a trigger has semicolons. SQLite finds its end when it prepares the statement.
  if (hasInnerSemicolon && !hasTrigger) throw new Error(severalStatements)
}

/** Prepares a statement. Throws if another follows it. */
export function prepareOne(db: DatabaseSync, sql: string): StatementSync {
  const native = db.prepare(sql)
  checkNothingFollows(sql, native.sourceSQL.length)

  // Node.js would refuse a statement that has both `:id` and `@id`.
  native.setAllowBareNamedParameters(false)
  return native
}

/** Throws if another statement follows the characters that SQLite has prepared. */
export function checkNothingFollows(sql: string, preparedLength: number): void {
  const rest = sql.slice(preparedLength)
  if (rest !== '' && scanTokens(rest).next().done !== true) throw new Error(severalStatements)
}
