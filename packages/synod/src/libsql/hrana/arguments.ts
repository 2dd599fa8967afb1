/**
 * Gives each parameter of a statement its value. A local file binds NULL to a parameter that has none, but the protocol
 * makes that an error.
 *
 * @module
 */
import type { SqlValue } from '../../sqlite/database.ts'
import { tryStatementOf } from '../pages/sql/statement.ts'
import { LibsqlError } from '../client/errors.ts'
import type { SentStatement } from './requests.ts'

/** Returns the values by position. Throws a `LibsqlError`. */
export function valuesFor(sql: string, { positional, named }: SentStatement): readonly SqlValue[] {
  // A text that is not one statement reports that when it runs, and EXPLAIN needs no values.
  const statement = tryStatementOf(sql)
  if (statement === undefined || statement.kind === 'explain') return positional

  const { names } = statement.slots
  const hasTooFew = named.length === 0 && positional.length < names.length
  if (positional.length > names.length || hasTooFew)
    throw invalid(`wrong number of arguments: the statement takes ${names.length}, but got ${positional.length}`)
  if (named.length === 0) return positional

  const byName = new Map(named)
  return names.map((slotName, at) => {
    const name = slotName ?? `?${at + 1}`

    // A client may leave the prefix out.
    const key = [name, name.slice(1)].find((candidate) => byName.has(candidate))
    const value = key === undefined ? positional[at] : byName.get(key)
    if (value === undefined) throw invalid(`the parameter ${name} has no argument`)
    return value
  })
}

function invalid(message: string): LibsqlError {
  return new LibsqlError(message, 'ARGS_INVALID')
}
