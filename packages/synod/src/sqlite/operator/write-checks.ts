/**
 * The statements that `synod replicate sql --write` refuses. The storage also applies its usual rules to each.
 *
 * @module
 */
import { isReadOnly, verbOf } from '../statements/statement-kind.ts'
import { foldCase, type Token } from '../statements/sql-tokens.ts'
import { refuseParameters } from './parameters.ts'

/** Throws if the statement would not do what it says. */
export function checkStatement(sql: string, tokens: readonly Token[]): void {
  const verb = verbOf(tokens) ?? ''
  const hasWord = (wanted: string): boolean => tokens.some(({ word }) => word === wanted)

  const controlsTransaction = ['BEGIN', 'COMMIT', 'END'].includes(verb) || (verb === 'ROLLBACK' && !hasWord('TO'))
  if (controlsTransaction)
    throw new Error('all statements run as one transaction: remove this one. To roll back, use --dry-run')

  // This gives no advice, because the pragma may be a misspelled one that the later statements need.
  if (verb === 'PRAGMA' && isReadOnly(sql))
    throw new Error(
      "this pragma would have no effect: it is misspelled, only reports something, or is the member's own",
    )
  if (isReadOnly(sql)) throw new Error('--write prints no rows: run this query without it')
  if (hasWord('RETURNING')) throw new Error('--write prints no rows: remove RETURNING')
  refuseParameters(tokens)
}

/** For `sqlite()`, where nothing can interrupt a write. */
export function refuseRecursion(tokens: readonly Token[]): void {
  // A definition does not run its query.
  if (!isDefinition(tokens) && hasRecursion(tokens))
    throw new Error(
      'a recursive query might never end, and would then block the member: run it without --write, and list its ' +
        'results in the statement',
    )
}

function isDefinition(tokens: readonly Token[]): boolean {
  const [verb, object] = tokens.slice(0, 3).filter(({ word }) => word !== 'TEMP' && word !== 'TEMPORARY')
  return verb?.word === 'CREATE' && (object?.word === 'VIEW' || object?.word === 'TRIGGER')
}

/**
 * Whether a common table expression has a UNION, and mentions its own name. The keyword RECURSIVE is optional, so it
 * says nothing. An expression has the form `name (columns) AS NOT MATERIALIZED (body)`, where only `name AS (body)` is
 * required.
 */
function hasRecursion(tokens: readonly Token[]): boolean {
  return tokens.some(({ word }, at) => {
    if (word !== 'AS') return false

    let opening = at + 1
    while (['NOT', 'MATERIALIZED'].includes(tokens[opening]?.word ?? '')) opening++
    if (tokens[opening]?.word !== '(') return false

    const hasColumns = tokens[at - 1]?.word === ')'
    const nameAt = hasColumns ? partnerOf(tokens, at - 1, -1) - 1 : at - 1
    const name = foldCase(tokens[nameAt]?.name ?? '')
    const body = tokens.slice(opening, partnerOf(tokens, opening, 1))
    return body.some((token) => token.word === 'UNION') && body.some((token) => foldCase(token.name) === name)
  })
}

/** Returns the position of the parenthesis that matches the one at `start`, or a position outside the tokens. */
function partnerOf(tokens: readonly Token[], start: number, direction: 1 | -1): number {
  let depth = 0
  for (let at = start; ; at += direction) {
    const word = tokens[at]?.word
    if (word === '(') depth++
    if (word === ')') depth--
    if (depth === 0 || word === undefined) return at
  }
}
