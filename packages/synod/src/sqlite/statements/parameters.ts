import { isInstance, isPlainObject } from '../../core/index.ts'
import type { SqlValue } from '../database.ts'
import { placeholdersOf, type Placeholders } from './sql-tokens.ts'

// Checks the parameters of a user's statement before they reach Node.js, which would silently accept some mistakes.

/** Parameters that have been checked. The type `never[]` lets them be passed to any overload of a native method. */
export type CheckedParameters = never[]

/** The part of Node.js's `StatementSync` that is used here. */
export interface NativeStatement {
  readonly sourceSQL: string
  setReadBigInts(enabled: boolean): void
  setReturnArrays(enabled: boolean): void
  get(...parameters: never[]): object | undefined
  all(...parameters: never[]): object[]
  iterate(...parameters: never[]): Iterator<object>
  run(...parameters: never[]): { changes: number | bigint; lastInsertRowid: number | bigint }
}

/**
 * Throws unless all parameters are present, and have types that SQLite can store. Node.js itself would silently bind
 * NULL for a `Date` or an array, and its versions treat booleans and `undefined` differently.
 */
export function checkParameters(parameters: readonly unknown[], statement: NativeStatement): CheckedParameters {
  for (const [at, value] of parameters.entries()) {
    // Only the first parameter may be an object with named ones. Error messages count positions from 1.
    if (at === 0 && isPlainObject(value)) {
      for (const [name, named] of Object.entries(value)) checkValue(named, name)
    } else {
      checkValue(value, at + 1)
    }
  }

  checkComplete(parameters, statement)
  return parameters as CheckedParameters
}

const placeholderCache = new WeakMap<NativeStatement, Placeholders>()

/** Throws if a parameter is missing, for which Node.js would silently bind NULL. */
function checkComplete(parameters: readonly unknown[], statement: NativeStatement): void {
  let needed = placeholderCache.get(statement)
  if (needed === undefined) {
    needed = placeholdersOf(statement.sourceSQL)
    placeholderCache.set(statement, needed)
  }

  const named = isPlainObject(parameters[0]) ? parameters[0] : undefined
  const positionalCount = parameters.length - (named === undefined ? 0 : 1)
  if (positionalCount < needed.positional) throw missingParameter(positionalCount + 1)

  // A named parameter may be given with or without its prefix: `:id` or `id`.
  const isGiven = (name: string): boolean => named !== undefined && Object.hasOwn(named, name)
  const missingName = needed.names.find((name) => !isGiven(name) && !isGiven(name.slice(1)))
  if (missingName !== undefined) throw missingParameter(missingName)
}

function missingParameter(nameOrPosition: string | number): TypeError {
  return new TypeError(`SQL parameter ${nameOrPosition} is missing: pass null to store NULL`)
}

export function isSqlValue(value: unknown): value is SqlValue {
  const type = typeof value
  return type === 'string' || type === 'number' || type === 'bigint' || value === null || isInstance(value, Uint8Array)
}

function checkValue(value: unknown, name: string | number): void {
  if (isSqlValue(value)) return
  const found = isInstance(value, Object) || typeof value === 'function' ? value.constructor.name : typeof value
  throw new TypeError(`SQL parameter ${name} must be null, a number, a bigint, a string or a Uint8Array, not ${found}`)
}
