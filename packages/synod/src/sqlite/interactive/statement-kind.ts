/**
 * Tells from a statement's text what kind of statement it is.
 *
 * @module
 */
import { foldCase, scanTokens, type Token } from '../statements/sql-tokens.ts'

/** `none` is a text without a statement, and `other` is anything that Synod does not run, such as VACUUM or a typo. */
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

  const kind = kindOf(verbOf(scanTokens(sql)))
  return changesNothing(kind, kind === 'pragma' ? parsePragma([...scanTokens(sql)]) : undefined)
}

/** Only two pragmas can have an effect. All others report something, are ignored, or are refused. */
export function changesNothing(kind: StatementKind, pragma: Pragma | undefined): boolean {
  if (pragma === undefined) return kind === 'query' || kind === 'explain' || kind === 'none'
  return pragma.value === undefined || (pragma.name !== 'user_version' && pragma.name !== 'defer_foreign_keys')
}

/** `verb` is the result of `verbOf`. */
export function kindOf(verb: string | undefined): StatementKind {
  return verb === undefined ? 'none' : (kindsByFirstWord.get(verb) ?? 'other')
}

/** Returns the first word of a statement, or the first one after its WITH clause. */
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

/** This does not check the syntax. */
export function parsePragma(tokens: readonly Token[]): Pragma {
  const [, first, ...afterFirst] = tokens.filter(({ word }) => word !== ';')
  const hasSchema = afterFirst[0]?.word === '.'
  const [name, ...argument] = hasSchema ? afterFirst.slice(1) : [first, ...afterFirst]

  // A number can have several tokens, as `-2000` has.
  const valueTokens = argument.filter((token) => token !== undefined && !['=', '(', ')'].includes(token.word))
  return {
    schema: hasSchema ? foldCase(first?.name ?? '') : undefined,
    name: foldCase(name?.name ?? ''),
    value: argument.length === 0 ? undefined : valueTokens.map((token) => token?.name).join(''),
  }
}
