/**
 * Tells from a statement's text what kind of statement it is.
 *
 * @module
 */
import { beginsWith, foldCase, outerTokensOf, scanTokens, type Token } from './sql-tokens.ts'

/** `none` is a text without a statement, and `other` is any other, such as VACUUM, ATTACH or a typo. */
export type StatementKind = 'query' | 'explain' | 'write' | 'schema' | 'savepoint' | 'pragma' | 'none' | 'other'

const kindsByFirstWord = new Map<string, StatementKind>([
  ['SELECT', 'query'],
  ['VALUES', 'query'],
  ['EXPLAIN', 'explain'],
  ['INSERT', 'write'],
  ['REPLACE', 'write'],
  ['UPDATE', 'write'],
  ['DELETE', 'write'],
  ['CREATE', 'schema'],
  ['ALTER', 'schema'],
  ['DROP', 'schema'],
  ['ANALYZE', 'schema'],
  ['REINDEX', 'schema'],
  ['SAVEPOINT', 'savepoint'],
  ['RELEASE', 'savepoint'],
  ['ROLLBACK', 'savepoint'],
  ['PRAGMA', 'pragma'],
])

/** Whether the statement certainly changes nothing, so that `SqlState.query` can run it. */
export function isReadOnly(sql: string): boolean {
  // These two tests settle the common cases quickly.
  if (/^\s*select\b/i.test(sql)) return true
  if (/^\s*(?:insert|update|delete)\b/i.test(sql)) return false

  const kind = kindOf(verbOf(outerTokensOf(sql)))
  if (kind === 'pragma') return !hasEffect(parsePragma(scanTokens(sql)))
  return kind === 'query' || kind === 'explain' || kind === 'none'
}

export function mayCreateTemporaryObject(sql: string): boolean {
  // In any other statement, those words are part of a text or a comment.
  if (!beginsWith(sql, 'create')) return false
  return /\bcreate\s+temp(?:orary)?\b|\btemp["'`\]]?\s*\./i.test(sql)
}

/** The settings that belong to a client's connection, with their defaults. */
export const connectionSettings: ReadonlyMap<string, number> = new Map([
  ['case_sensitive_like', 0],
  ['count_changes', 0],
  // This one lasts only until the end of the next transaction.
  ['defer_foreign_keys', 0],
  ['full_column_names', 0],
  ['ignore_check_constraints', 0],
  ['legacy_alter_table', 0],
  ['max_page_count', 4_294_967_294],
  ['query_only', 0],
  ['recursive_triggers', 0],
  ['reverse_unordered_selects', 0],
  ['secure_delete', 0],
  ['short_column_names', 1],
  ['writable_schema', 0],
])

/** Whether a pragma changes the database or its client's connection. All others report, are ignored, or are refused. */
export function hasEffect({ name, value }: Pragma): boolean {
  if (name === 'optimize' || name === 'incremental_vacuum') return true
  if (value === undefined) return false
  return connectionSettings.has(name) || /^(user_version|application_id|schema_version)$/.test(name)
}

/** `verb` is the result of `verbOf`. */
export function kindOf(verb: string | undefined): StatementKind {
  return verb === undefined ? 'none' : (kindsByFirstWord.get(verb) ?? 'other')
}

/** Returns the first word of a statement, or the first one after its WITH clause. `outerTokensOf` is enough for it. */
export function verbOf(tokens: Iterable<Token>): string | undefined {
  let previous: string | undefined
  let depth = 0

  for (const { word } of tokens) {
    if (previous === undefined && word !== 'WITH') return word

    // The clause has the form `WITH a(x) AS (…), b AS (…)`, so it ends at a parenthesis that neither AS nor a comma
    // follows.
    if (depth === 0 && previous === ')' && word !== 'AS' && word !== ',') return word

    if (word === '(') depth++
    if (word === ')') depth--
    previous = word
  }
  return previous === undefined ? undefined : 'WITH'
}

/** The parts of `PRAGMA schema.name = value`, or of `PRAGMA schema.name(value)`. The names are in lower case. */
export interface Pragma {
  readonly schema: string | undefined
  readonly name: string
  /** Without its quotes. */
  readonly value: string | undefined
}

/** A valid pragma has fewer tokens, even one like `PRAGMA main.cache_size(-1.5e+3)`. */
const pragmaTokensMax = 20

/** Reads the tokens up to the first semicolon. This does not check the syntax. */
export function parsePragma(tokens: Iterable<Token>): Pragma {
  const [, first, ...afterFirst] = pragmaTokensOf(tokens)
  const hasSchema = afterFirst[0]?.word === '.'
  const [name, ...argument] = hasSchema ? afterFirst.slice(1) : [first, ...afterFirst]

  // A number can have several tokens, as `-2000` has. SQLite drops a plus sign before it, but not one inside quotes.
  const valueTokens = argument.filter((token) => token !== undefined && !['=', '(', ')'].includes(token.word))
  if (valueTokens[0]?.word === '+') valueTokens.shift()

  return {
    schema: hasSchema ? foldCase(first?.name ?? '') : undefined,
    name: foldCase(name?.name ?? ''),
    value: argument.length === 0 ? undefined : valueTokens.map((token) => token?.name).join(''),
  }
}

function pragmaTokensOf(tokens: Iterable<Token>): Token[] {
  const parts: Token[] = []
  for (const token of tokens) {
    if (token.word === ';' || parts.length === pragmaTokensMax) break
    parts.push(token)
  }
  return parts
}

// SQLite's grammar for a pragma, as patterns for the result of `outlineOf`.
const nameForm = /(?:[A-Z_\u0080-\uffff][\w$\u0080-\uffff]*|"")/.source
const numberForm = /(?:0X[\dA-F]+|(?:\d+(?:\.\d*)?|\.\d+)(?:E[+-]?\d+)?)/.source
const valueForm = `(?:(?:[+-] ?)?${numberForm}|${nameForm})`
const argumentForm = `(?:==? ?${valueForm}|\\( ?${valueForm} ?\\))`
const pragmaForm = new RegExp(`^PRAGMA ?(?:${nameForm} ?\\. ?)?${nameForm}(?: ?${argumentForm})?$`)

/**
 * Like `parsePragma`, for a caller that interprets the pragma in SQLite's place. Returns undefined if the first statement
 * is not a pragma, is malformed, or names a database that does not exist.
 */
export function validPragmaOf(sql: string): Pragma | undefined {
  if (!beginsWith(sql, 'pragma')) return undefined

  const tokens = pragmaTokensOf(scanTokens(sql))
  if (!pragmaForm.test(outlineOf(tokens))) return undefined

  const pragma = parsePragma(tokens)
  return ['main', 'temp'].includes(pragma.schema ?? 'main') ? pragma : undefined
}

/** Joins the words, with `""` for each quoted one. Only those that are apart get a space, because `1.5` and `==` have none. */
function outlineOf(tokens: readonly Token[]): string {
  const parts = tokens.map(({ word, start }, at) => {
    const isApart = at > 0 && tokens[at - 1]?.end !== start
    const isQuoted = /^['"`[]./s.test(word)
    return (isApart ? ' ' : '') + (isQuoted ? '""' : word)
  })
  return parts.join('')
}
