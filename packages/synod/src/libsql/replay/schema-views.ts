/**
 * Hides Synod's tables and triggers. SQLite cannot filter `sqlite_master`, and allows no view of that name. So each
 * connection has temporary views under other names, and a statement's text is changed to use them.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { foldCase, type Token } from '../../sqlite/statements/sql-tokens.ts'
import { userVersionTable } from './user-version.ts'

/** The view that stands in for each of SQLite's tables. */
const standIns = new Map([
  ['sqlite_master', 'synod_view_schema'],
  ['sqlite_schema', 'synod_view_schema'],
  ['sqlite_temp_master', 'synod_view_temp_schema'],
  ['sqlite_temp_schema', 'synod_view_temp_schema'],
  ['pragma_table_list', 'synod_view_table_list'],
  ['pragma_user_version', 'synod_view_user_version'],
])

/**
 * A write may read these views, so their rows and their order must be the same on all members. A table's root page need
 * not be, and is shown as 2. SQLite lists the tables in the order of a hash table, so that list is sorted.
 */
export function createSchemaViews(db: DatabaseSync): void {
  db.exec(`
    CREATE TEMP VIEW synod_view_schema_with_rowid AS
      SELECT type, name, tbl_name, min(rootpage, 2) AS rootpage, sql, rowid FROM main.sqlite_master
      WHERE tbl_name NOT GLOB 'synod_*';
    CREATE TEMP VIEW synod_view_schema AS SELECT type, name, tbl_name, rootpage, sql FROM synod_view_schema_with_rowid;
    CREATE TEMP VIEW synod_view_temp_schema AS SELECT * FROM synod_view_schema WHERE 0;
    CREATE TEMP VIEW synod_view_table_list AS
      SELECT * FROM pragma_table_list WHERE name NOT GLOB 'synod_*' ORDER BY schema, name LIMIT -1;
    CREATE TEMP VIEW synod_view_user_version AS SELECT user_version FROM main.${userVersionTable}`)
}

export function isSchemaView(name: string): boolean {
  return name.startsWith('synod_view_')
}

/** Whether a statement that mentions this name, in lower case, has to be changed. */
export function hasStandIn(name: string): boolean {
  return standIns.has(name)
}

/** Returns the statement with the views in place of SQLite's tables. */
export function withSchemaViews(sql: string, tokens: readonly Token[]): string {
  let changed = ''
  let copiedTo = 0

  for (const at of tokens.keys()) {
    const replacement = replacementAt(tokens, at)
    if (replacement === undefined) continue

    const suffix = replacement.name === 'synod_view_schema' && needsRowid(tokens) ? '_with_rowid' : ''
    changed += `${sql.slice(copiedTo, replacement.start)} ${replacement.name}${suffix} `
    copiedTo = replacement.end
  }
  return changed + sql.slice(copiedTo)
}

/** A view has a rowid only as an ordinary column, which must not show up in the result of `SELECT *`. */
function needsRowid(tokens: readonly Token[]): boolean {
  const selectsAll = tokens.some(({ word }, at) => word === '*' && tokens[at - 1]?.word !== '(')
  return !selectsAll && tokens.some(({ word }) => word === 'ROWID')
}

/** If this token names a table that has a stand-in, returns the view's name and the part of the text to replace. */
function replacementAt(tokens: readonly Token[], at: number): Omit<Token, 'word'> | undefined {
  const token = tokens[at]
  if (token === undefined || !/^(?:sqlite|pragma)_/i.test(token.name)) return undefined

  const view = standIns.get(foldCase(token.name))
  if (view === undefined) return undefined

  // SQLite accepts a string as a table's name, but anywhere else it is a value.
  const [beforePrevious, previous, next, afterNext] = [-2, -1, 1, 2].map((offset) => tokens[at + offset])
  const isTablePlace = ['FROM', 'JOIN', '.'].includes(previous?.word ?? '') && beforePrevious?.word !== 'DISTINCT'
  if (token.word.startsWith("'") && !isTablePlace) return undefined

  // A view takes no argument. With one, `pragma_table_list` describes only the table that the caller has named.
  const hasParentheses = next?.word === '('
  if (hasParentheses && afterNext?.word !== ')') return undefined
  const end = hasParentheses ? (afterNext?.end ?? token.end) : token.end

  const schema = previous?.word === '.' ? beforePrevious : undefined
  const isTempSchema = view === 'synod_view_schema' && foldCase(schema?.name ?? '') === 'temp'
  return { name: isTempSchema ? 'synod_view_temp_schema' : view, start: schema?.start ?? token.start, end }
}
