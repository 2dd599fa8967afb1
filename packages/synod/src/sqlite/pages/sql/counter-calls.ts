/**
 * Replaces the calls of `changes()` and the similar functions in a statement's text with a client's values. See
 * counters.ts.
 *
 * @module
 */
import { foldCase, scanTokens, type Token } from '../../statements/sql-tokens.ts'
import { identifier } from '../../tables.ts'
import { counterFunctions, type CounterValues } from './counters.ts'
import { withEdits, type Edit } from './text-edits.ts'

/** Outside parentheses, each of these ends the result columns of a SELECT. */
const endsOfColumns = new Set('FROM WHERE GROUP HAVING WINDOW ORDER LIMIT UNION INTERSECT EXCEPT ) ;'.split(' '))

/** The calls of a counter that has no value stay. */
export function withCallsReplaced(sql: string, values: Partial<CounterValues>): string {
  const tokens = [...scanTokens(sql)]
  return withEdits(sql, [...replacedCalls(tokens, values), ...keptColumnNames(sql, tokens)])
}

function* replacedCalls(tokens: readonly Token[], values: Partial<CounterValues>): Generator<Edit> {
  for (const [at, token] of tokens.entries()) {
    const counter = counterFunctions.get(foldCase(token.name))
    const value = counter === undefined ? undefined : values[counter]
    const closing = tokens[at + 2]?.word === '*' ? tokens[at + 3] : tokens[at + 2]
    const isCall = tokens[at + 1]?.word === '(' && closing?.word === ')'
    if (!isCall || value === undefined) continue

    // It must stay a function call: SQLite takes a plain integer after ORDER BY for the number of a column, and converts a
    // sum to the type of a UNION's other part. The second argument keeps ORDER BY from confusing two equal counters.
    yield { start: token.start, end: closing.end, text: `(coalesce(${value}, '${counter}'))` }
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
