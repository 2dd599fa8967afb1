/**
 * Finds the tokens of SQL as SQLite sees them: a doubled quote stays within its token, a parameter is one token, and a
 * byte-order mark is white space. A request may have millions of tokens, so this allocates nothing for them, and takes
 * linear time for any text.
 *
 * @module
 */

/** `quoted` is a text or a name in quotes or brackets. A number is a `word`, and any other character is a `symbol`. */
export type TokenType = 'word' | 'quoted' | 'parameter' | 'symbol'

const byteOrderMark = 0xfeff

/** Letters, digits, `_` and `$`. All characters outside ASCII can be part of a word too. */
const asciiWordCodes = Uint8Array.from({ length: 128 }, (_, code) => Number(/[\w$]/.test(String.fromCharCode(code))))

function isWordCode(code: number): boolean {
  return code >= 128 || asciiWordCodes[code] === 1
}

function isSpaceCode(code: number): boolean {
  return code === 32 || (code >= 9 && code <= 13)
}

/** A cursor over the tokens of a text, without its comments. Its fields describe the token that `next` has found. */
export class TokenScanner {
  readonly sql: string
  type: TokenType = 'symbol'
  /** The token's first character. */
  first = ''
  start = 0
  end = 0
  /** These two remember a search that has failed. To repeat it for each opening character would take quadratic time. */
  private lacksClosingBracket = false
  private lacksClosingParenthesisUntil = 0

  constructor(sql: string) {
    this.sql = sql
  }

  /** Moves to the next token. Returns false at the end of the text. */
  next(): boolean {
    const { sql } = this

    for (let at = this.end; at < sql.length;) {
      const code = sql.charCodeAt(at)
      if (isSpaceCode(code) || code === byteOrderMark) {
        at++
        continue
      }

      const first = sql.charAt(at)
      if (first === '-' && sql.charAt(at + 1) === '-') {
        at = this.endOfComment('\n', at)
      } else if (first === '/' && sql.charAt(at + 1) === '*') {
        at = this.endOfComment('*/', at)
      } else {
        this.first = first
        this.start = at
        this.readToken(code)
        return true
      }
    }

    this.end = sql.length
    return false
  }

  /** Moves to the next token that is not a semicolon. Returns false at the end of the text. */
  nextStatement(): boolean {
    while (this.next()) if (this.first !== ';') return true
    return false
  }

  /** Moves to the parenthesis that closes the current one. Returns false if there is none. */
  nextClosingParenthesis(): boolean {
    for (let depth = 1; this.next();) {
      if (this.first === '(') depth++
      if (this.first === ')' && --depth === 0) return true
    }
    return false
  }

  /** Moves to the next semicolon, or else to the end of the text. */
  nextSemicolon(): void {
    while (this.next()) if (this.first === ';') return
  }

  get text(): string {
    return this.sql.slice(this.start, this.end)
  }

  /** The length of the token without the quotes around it. */
  get nameLength(): number {
    return this.end - this.start - (this.type === 'quoted' ? 2 : 0)
  }

  /** Whether the token is this name, in any case, with or without quotes. `name` is in lower case, and has no quote. */
  isName(name: string): boolean {
    if (this.nameLength !== name.length) return false

    const start = this.type === 'quoted' ? this.start + 1 : this.start
    for (let offset = 0; offset < name.length; offset++) {
      const code = this.sql.charCodeAt(start + offset)
      const lowerCase = code >= 65 && code <= 90 ? code + 32 : code
      if (lowerCase !== name.charCodeAt(offset)) return false
    }
    return true
  }

  /** Like `isName`, but a keyword cannot be quoted. */
  isKeyword(keyword: string): boolean {
    return this.type === 'word' && this.isName(keyword)
  }

  private endOfComment(ending: string, start: number): number {
    const found = this.sql.indexOf(ending, start + 2)
    return found === -1 ? this.sql.length : found + ending.length
  }

  private readToken(code: number): void {
    const { first, start } = this

    // The token stays this one character unless one of the following finds a longer one, as for an unclosed quote.
    this.type = isWordCode(code) ? 'word' : 'symbol'
    this.end = start + 1

    if (this.type === 'word' && first !== '$') this.readWord()
    else if (first === ',' || first === '(' || first === ')') return
    else if (first === "'" || first === '"' || first === '`') this.readQuoted()
    else if (first === '[') this.readBracketed()
    else if (first === '?') this.readNumberedParameter()
    else if (first === ':' || first === '@' || first === '#' || first === '$') this.readNamedParameter()
  }

  private readWord(): void {
    const { sql } = this

    let { end } = this
    while (end < sql.length && isWordCode(sql.charCodeAt(end))) end++
    this.end = end
  }

  private readQuoted(): void {
    const { sql, first: quote } = this

    for (let opening = this.start; sql.charAt(opening) === quote; opening = this.end) {
      const closing = sql.indexOf(quote, opening + 1)
      if (closing === -1) return

      this.type = 'quoted'
      this.end = closing + 1
    }
  }

  private readBracketed(): void {
    const closing = this.lacksClosingBracket ? -1 : this.sql.indexOf(']', this.start)
    this.lacksClosingBracket = closing === -1
    if (closing === -1) return

    this.type = 'quoted'
    this.end = closing + 1
  }

  private readNumberedParameter(): void {
    const { sql } = this

    this.type = 'parameter'
    while (sql.charAt(this.end) >= '0' && sql.charAt(this.end) <= '9') this.end++
  }

  /** As in Tcl, the name may contain `::`, and may end with a suffix in parentheses that has no white space. */
  private readNamedParameter(): void {
    const { sql } = this

    for (this.readWord(); sql.startsWith('::', this.end); this.readWord()) this.end += 2
    if (this.end === this.start + 1) return

    this.type = 'parameter'
    if (sql.charAt(this.end) !== '(' || this.end < this.lacksClosingParenthesisUntil) return

    let at = this.end
    while (at < sql.length && sql.charAt(at) !== ')' && !isSpaceCode(sql.charCodeAt(at))) at++

    if (sql.charAt(at) === ')') this.end = at + 1
    else this.lacksClosingParenthesisUntil = at
  }
}
