/**
 * Finds the places where a query's text reads a table or a view. SQLite must have accepted the query.
 *
 * @module
 */
import { foldCase, type Token } from '../../../sqlite/statements/sql-tokens.ts'

export interface TableReference {
  /** In lower case. Undefined if the name is not qualified. */
  readonly schema: string | undefined
  /** In lower case. */
  readonly name: string
  /** The positions of its first and its last token. */
  readonly first: number
  readonly last: number
}

/** The whole query, or a part in parentheses. */
interface Scope {
  readonly outer: Scope | undefined
  /** A common table expression (CTE) hides a table in its whole scope, even before its definition. */
  readonly cteNames: Set<string>
  /** The keyword that has begun the current clause. */
  clause: string | undefined
}

const clauseKeywords = new Set('SELECT VALUES WHERE GROUP HAVING ORDER LIMIT'.split(' '))

/** Leaves out the names that mean one of the query's own CTEs. */
export function tableReferences(tokens: readonly Token[]): TableReference[] {
  const found: { reference: TableReference; scope: Scope }[] = []
  let scope: Scope = { outer: undefined, cteNames: new Set(), clause: undefined }
  let isAtSource = false

  for (const [at, { word, name }] of tokens.entries()) {
    const previous = tokens[at - 1]?.word ?? ''
    const clause = clauseBegunAt(tokens, at)

    if (word === '(') scope = { outer: scope, cteNames: new Set(), clause: isAtSource ? 'FROM' : undefined }
    else if (word === ')') scope = scope.outer ?? scope
    else if (clause !== undefined) scope.clause = clause
    else if (isAtSource || previous === 'IN') found.push({ reference: referenceAt(tokens, at), scope })
    else if (scope.clause === 'WITH' && ['WITH', 'RECURSIVE', ','].includes(previous))
      scope.cteNames.add(foldCase(name))

    isAtSource = scope.clause === 'FROM' && (clause === 'FROM' || ['JOIN', ',', '('].includes(word))
  }

  const tables = found.filter((use) => use.reference.schema !== undefined || !hasCte(use.scope, use.reference.name))
  return tables.map(({ reference }) => reference)
}

/** WITH and WINDOW can also be names. */
function clauseBegunAt(tokens: readonly Token[], at: number): string | undefined {
  const word = tokens[at]?.word ?? ''
  const previous = tokens[at - 1]?.word ?? '('

  if (word === 'FROM') return previous === 'DISTINCT' ? undefined : word
  if (word === 'WITH') return previous === '(' ? word : undefined
  if (word === 'WINDOW') return tokens[at + 2]?.word === 'AS' ? word : undefined
  return clauseKeywords.has(word) ? word : undefined
}

function referenceAt(tokens: readonly Token[], first: number): TableReference {
  const nameAt = (at: number): string => foldCase(tokens[at]?.name ?? '')

  const isQualified = tokens[first + 1]?.word === '.'
  const last = isQualified ? first + 2 : first
  return { schema: isQualified ? nameAt(first) : undefined, name: nameAt(last), first, last }
}

function hasCte(scope: Scope | undefined, name: string): boolean {
  return scope !== undefined && (scope.cteNames.has(name) || hasCte(scope.outer, name))
}
