// A small tokenizer for SQL. It does not parse statements, but tells words from comments and quoted texts.
import { TokenScanner } from './token-scanner.ts'

const comment = /--[^\n]*|\/\*[^]*?(?:\*\/|$)/
const quoted = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]/
/** Matches a comment (group 1), a quoted text or name (group 2), a word, or any other character. */
const token = new RegExp(`(${comment.source})|(${quoted.source})|[\\w$\\u0080-\\uffff]+|\\S`, 'g')

/** Splits SQL into tokens. Comments are dropped, and words that are not quoted are in upper case. */
export function tokensOf(sql: string): string[] {
  const tokens: string[] = []
  for (const [text, commentText, quotedText] of sql.matchAll(token)) {
    if (commentText === undefined) tokens.push(quotedText ?? text.toUpperCase())
  }
  return tokens
}

/** Returns the first word in upper case, or undefined if there is no statement. */
export function firstWordOf(sql: string): string | undefined {
  for (const [text, commentText] of sql.matchAll(token))
    if (commentText === undefined && text !== ';') return text.toUpperCase()
  return undefined
}

interface LeadingTokens {
  /** The tokens of the first statement, in upper case, without comments and without its semicolon. */
  tokens: string[]
  /** The offset of the first of those tokens. */
  start: number
  /** The length of the text up to and including the statement's semicolon, or the whole length if it has none. */
  length: number
}

/** Splits off the first statement. It skips the comments and stray semicolons before that. */
export function leadingTokensOf(sql: string): LeadingTokens {
  const tokens: string[] = []
  let start = 0

  for (const match of sql.matchAll(token)) {
    const [text, commentText] = match
    const hasBegun = tokens.length > 0
    if (hasBegun && text === ';') return { tokens, start, length: match.index + 1 }

    if (!hasBegun) start = match.index
    if (commentText === undefined && text !== ';') tokens.push(text.toUpperCase())
  }
  return { tokens, start, length: sql.length }
}

/** Whether a `--` comment continues past a carriage return. An editor shows a new line there, but SQLite sees none. */
export function hasLineHiddenInComment(sql: string): boolean {
  if (!/\r[^\n]/.test(sql)) return false

  for (const [text] of sql.matchAll(token)) if (text.startsWith('--') && text.trimEnd().includes('\r')) return true
  return false
}

/** Some editors begin a file with a byte-order mark. */
export function withoutByteOrderMark(sql: string): string {
  return sql.replace(/^\uFEFF/, '')
}

/** The parameters that a statement needs. */
export interface Placeholders {
  /** The minimum number of positional parameters. */
  readonly positional: number
  /** The named parameters, with their prefixes. */
  readonly names: readonly string[]
}

/** Also matching the other tokens keeps a `?` inside a comment or a quoted text from counting as a placeholder. */
const placeholderOrToken = new RegExp(`\\?\\d*|[:@][\\w$\\u0080-\\uffff]+|${token.source}`, 'g')

export function placeholdersOf(sql: string): Placeholders {
  const found = sql.match(placeholderOrToken) ?? []

  // A placeholder is a bare `?`, a numbered one such as `?2`, or a named one such as `:id`, `@id` or `$id`.
  const bare = found.filter((text) => text === '?')
  const numbered = new Set(found.filter((text) => /^\?\d/.test(text)))
  const names = found.filter((text) => /^[:@$]./.test(text))

  // Each bare `?` needs a parameter, and so does each distinct number. Both may refer to the same parameter, as in
  // `SELECT ?, ?1`, so only the greater count is certain.
  return { positional: Math.max(bare.length, numbered.size), names }
}

/** One token of a statement, with its place in the text. */
export interface Token {
  /** The text in upper case. A quoted token keeps its quotes, so it never equals a keyword. */
  readonly word: string
  /** The text without its quotes, in its original case. */
  readonly name: string
  readonly start: number
  readonly end: number
}

/** A token may be megabytes long, so its strings are made only when they are needed. */
class ScannedToken implements Token {
  readonly start: number
  readonly end: number
  readonly #sql: string
  #word: string | undefined
  #name: string | undefined

  constructor({ sql, start, end }: TokenScanner) {
    this.#sql = sql
    this.start = start
    this.end = end
  }

  get word(): string {
    return (this.#word ??= this.#sql.slice(this.start, this.end).toUpperCase())
  }

  get name(): string {
    return (this.#name ??= withoutQuotes(this.#sql.slice(this.start, this.end)))
  }
}

/**
 * Yields the tokens without comments and without the semicolons before the first statement. Unlike `tokensOf`, whose
 * results go into stored fingerprints, this follows SQLite exactly.
 */
export function* scanTokens(sql: string): Generator<Token, undefined> {
  const scanner = new TokenScanner(sql)
  for (let hasToken = scanner.nextStatement(); hasToken; hasToken = scanner.next()) yield new ScannedToken(scanner)
}

/** Returns the first `count` results of `scanTokens`. */
export function firstTokensOf(sql: string, count: number): Token[] {
  const tokens: Token[] = []
  for (const next of scanTokens(sql)) if (tokens.push(next) === count) break
  return tokens
}

/** Like `scanTokens`, but leaves out everything between a parenthesis and the one that closes it. */
export function* outerTokensOf(sql: string): Generator<Token, undefined> {
  const scanner = new TokenScanner(sql)

  for (let hasToken = scanner.nextStatement(); hasToken; hasToken = scanner.next()) {
    yield new ScannedToken(scanner)
    if (scanner.first === '(' && scanner.nextClosingParenthesis()) yield new ScannedToken(scanner)
  }
}

/** Whether the first statement begins with this keyword, which is in lower case. */
export function beginsWith(sql: string, keyword: string): boolean {
  const scanner = new TokenScanner(sql)
  return scanner.nextStatement() && scanner.isKeyword(keyword)
}

/** A longer token is taken for a value. */
const nameLengthMax = 1000

/** Yields each token that may be a name, in lower case and without its quotes. That includes texts in single quotes. */
export function* namesIn(sql: string): Generator<string, undefined> {
  const scanner = new TokenScanner(sql)

  while (scanner.next()) {
    const { type, first, nameLength } = scanner
    const isNumber = first >= '0' && first <= '9'
    const mayBeName = type === 'quoted' || (type === 'word' && !isNumber)
    if (mayBeName && nameLength <= nameLengthMax) yield foldCase(withoutQuotes(scanner.text))
  }
}

/** Counts the tokens of a statement or a script, in linear time and without allocating memory. */
export function tokenCountOf(sql: string): number {
  const scanner = new TokenScanner(sql)

  let count = 0
  while (scanner.next()) count++
  return count
}

function withoutQuotes(text: string): string {
  const quote = text.charAt(0)
  if (quote === '[') return text.slice(1, -1)

  const isQuoted = quote === "'" || quote === '"' || quote === '`'
  return isQuoted ? text.slice(1, -1).replaceAll(quote + quote, quote) : text
}

/** Converts a name to the form in which SQLite compares it. Only ASCII letters have a case there. */
export function foldCase(name: string): string {
  const isAscii = !/[\u0080-\uffff]/.test(name)
  return isAscii ? name.toLowerCase() : name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
}
