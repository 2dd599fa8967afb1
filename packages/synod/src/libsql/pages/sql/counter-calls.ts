/**
 * Replaces the calls of `changes()` and the similar functions in a statement's text with a client's values. See
 * counters.ts.
 *
 * @module
 */
import { foldCase, scanTokens, type Token } from '../../../sqlite/statements/sql-tokens.ts'
import { TokenScanner } from '../../../sqlite/statements/token-scanner.ts'
import { identifier } from '../../../sqlite/tables.ts'
import { counterFunctions, type CounterValues } from './counters.ts'
import { withEdits, type Edit } from './text-edits.ts'

/** Outside parentheses, each of these ends the result columns of a SELECT. */
const endsOfColumns = new Set('FROM WHERE GROUP HAVING WINDOW ORDER LIMIT UNION INTERSECT EXCEPT ) ;'.split(' '))

/** The calls of a counter that has no value stay. */
export function withCallsReplaced(sql: string, values: Partial<CounterValues>): string {
  const renamings = hasQuotedCall(sql) ? keptColumnNames(sql, [...scanTokens(sql)]) : []
  return withEdits(sql, [...replacedCalls(sql, values), ...renamings])
}

/** Only such a name can refer to a column that is named after a counter's call. Without one, no token need be kept. */
function hasQuotedCall(sql: string): boolean {
  const scanner = new TokenScanner(sql)

  while (scanner.next()) {
    const text = scanner.type === 'quoted' ? scanner.text : ''
    if (text.includes('(') && /changes|last_insert_rowid/i.test(text)) return true
  }
  return false
}

function* replacedCalls(sql: string, values: Partial<CounterValues>): Generator<Edit> {
  const scanner = new TokenScanner(sql)
  const functions = [...counterFunctions]
  const advancesTo = (symbol: string): boolean => scanner.next() && scanner.first === symbol

  for (let hasToken = scanner.next(); hasToken;) {
    const { start } = scanner
    const counter = functions.find(([name]) => scanner.isName(name))?.[1]
    const value = counter === undefined ? undefined : values[counter]

    // If no call follows, the token that has shown that may itself begin one.
    hasToken = scanner.next()
    if (value === undefined || scanner.first !== '(') continue

    const hasNoArguments = advancesTo(')') || (scanner.text === '*' && advancesTo(')'))
    if (!hasNoArguments) continue

    // It must stay a function call: SQLite takes a plain integer after ORDER BY for the number of a column, and converts a
    // sum to the type of a UNION's other part. The second argument keeps ORDER BY from confusing two equal counters.
    yield { start, end: scanner.end, text: `(coalesce(${value}, '${counter}'))` }
  }
}

/** A column without an alias is named after its text, as in `SELECT [changes()] FROM (SELECT changes())`. */
export function* keptColumnNames(sql: string, tokens: readonly Token[]): Generator<Edit> {
  const usedNames = new Set(tokens.map(({ name }) => foldCase(name)))

  for (const [at, { word }] of tokens.entries()) {
    if (word !== 'SELECT') continue

    for (const { start, end, nextStart } of resultColumns(tokens, at)) {
      // A comment behind the expression is a part of the name.
      const name = sql.slice(start, nextStart).trimEnd()
      const isUsed = name.includes('(') && usedNames.has(foldCase(name))
      if (isUsed) yield { start: end, end, text: ` AS ${identifier(name)}` }
    }
  }
}

interface ColumnPlace {
  readonly start: number
  readonly end: number
  /** Where the next token begins, if there is one. */
  readonly nextStart: number | undefined
}

/** Yields the place of each result column of the SELECT that is the token at `select`. */
function* resultColumns(tokens: readonly Token[], select: number): Generator<ColumnPlace> {
  const hasQuantifier = ['DISTINCT', 'ALL'].includes(tokens[select + 1]?.word ?? '')
  let first = select + (hasQuantifier ? 2 : 1)
  let depth = 0

  for (let at = first; at <= tokens.length; at++) {
    const word = tokens[at]?.word ?? ';'
    const isComparison = word === 'FROM' && tokens[at - 1]?.word === 'DISTINCT'
    const endsColumn = depth === 0 && (word === ',' || endsOfColumns.has(word)) && !isComparison

    if (endsColumn) {
      yield { start: tokens[first]?.start ?? 0, end: tokens[at - 1]?.end ?? 0, nextStart: tokens[at]?.start }
      if (word !== ',') return
      first = at + 1
    }
    if (word === '(') depth++
    if (word === ')') depth--
  }
}
