import { TokenScanner } from './token-scanner.ts'

const shownLength = 500
/** The scanner splits a number at its point, and at the sign of its exponent. */
const numberPattern = /\.?\d(?:[eE][+-]|[\w.])*/y

/**
 * Returns the beginning of a statement for a log. Its literals and comments may contain users' data, so each literal
 * becomes `?`, and the comments are left out.
 */
export function withoutLiterals(sql: string): string {
  const scanner = new TokenScanner(sql)
  let shown = ''
  // SQLite takes a name in double quotes for a text in a pragma, and as a column's default.
  let isPragma = false
  let followsDefault = false

  for (let previousEnd = 0; shown.length <= shownLength && scanner.next(); previousEnd = scanner.end) {
    if (shown !== '' && scanner.start > previousEnd) shown += ' '

    const isQuotedText = scanner.first === '"' && (isPragma || followsDefault)
    shown += isQuotedText || skipLiteral(scanner) ? '?' : scanner.text

    isPragma ||= scanner.isKeyword('pragma')
    followsDefault = scanner.isKeyword('default')
  }
  return shown.length > shownLength ? `${shown.slice(0, shownLength).toWellFormed()}…` : shown
}

/** If a literal begins at the current token, moves to its end and returns true. */
function skipLiteral(scanner: TokenScanner): boolean {
  const { sql } = scanner

  numberPattern.lastIndex = scanner.start
  if (numberPattern.test(sql)) {
    scanner.end = numberPattern.lastIndex
    return true
  }

  const isBlob = scanner.isKeyword('x') && sql.charAt(scanner.end) === "'"
  if (isBlob) scanner.next()
  if (scanner.first !== "'") return false

  const isUnclosed = scanner.type !== 'quoted'
  if (isUnclosed) scanner.end = sql.length
  return true
}
