import { isReadOnly } from '../../sqlite/statements/statement-kind.ts'
import { isInstance } from '../../core/realms.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import type { SqlArguments } from '../sql/contract.ts'
import type { InArgs, InStatement, IntMode } from './client-interface.ts'
import { type Control, controlOf } from './control.ts'

/** A statement with its own copy of the parameters. It runs after the call has returned, and may run again. */
export interface Statement {
  readonly sql: string
  readonly values: SqlArguments
  /** Undefined for an ordinary statement. */
  readonly control: Control | undefined
}

/** The forms in which a program can give a statement. */
export type GivenStatement = InStatement | [string, InArgs?]

const noValues: SqlArguments = []

/** Checks and copies a statement. `args` counts only if the statement is a string. */
export function statementOf(given: GivenStatement, args: InArgs | undefined, intMode: IntMode): Statement {
  if (typeof given === 'string') return checkedStatement(given, args, intMode)
  if (Array.isArray(given)) return checkedStatement(given[0], given[1], intMode)
  return checkedStatement(given?.sql, given?.args, intMode)
}

export function statementsOf(given: readonly GivenStatement[], intMode: IntMode): Statement[] {
  if (!Array.isArray(given)) throw new TypeError('a batch must be an array of statements')
  return Array.from(given, (one: GivenStatement) => statementOf(one, undefined, intMode))
}

export function statementWithoutValues(sql: string): Statement {
  return { sql, values: noValues, control: controlOf(sql) }
}

function checkedStatement(sql: unknown, args: unknown, intMode: IntMode): Statement {
  if (typeof sql !== 'string') throw new TypeError('a statement must be a string, or an object with the string `sql`')
  return { sql, values: valuesOf(args, intMode), control: controlOf(sql) }
}

function valuesOf(args: unknown, intMode: IntMode): SqlArguments {
  if (args === undefined || args === null) return noValues

  if (Array.isArray(args)) {
    const values: SqlValue[] = []
    for (const value of args) values.push(sqlValueOf(value, intMode))
    return values
  }

  if (typeof args !== 'object') throw new TypeError("a statement's arguments must be an array or an object")

  const entries: [string, SqlValue][] = []
  for (const name in args) entries.push([name.replace(/^[:@$]/, ''), sqlValueOf(Reflect.get(args, name), intMode)])
  return Object.fromEntries(entries)
}

/** The conversions and error messages are those of a local file. */
function sqlValueOf(value: unknown, intMode: IntMode): SqlValue {
  if (typeof value === 'string' || value === null) return value

  if (typeof value === 'number') {
    if (Number.isFinite(value)) return value
    throw new RangeError('Only finite numbers (not Infinity or NaN) can be passed as arguments')
  }

  if (typeof value === 'bigint') {
    if (BigInt.asIntN(64, value) === value) return value
    throw new RangeError('bigint is too large to be represented as a 64-bit integer and passed as argument')
  }

  if (typeof value === 'boolean') return booleanOf(value, intMode)
  if (isInstance(value, Uint8Array)) return new Uint8Array(value)
  if (isInstance(value, ArrayBuffer)) return new Uint8Array(value.slice(0))

  // SQLite stores the NaN of an invalid date as NULL.
  if (isInstance(value, Date)) return Number.isNaN(value.getTime()) ? null : value.getTime()

  if (value === undefined) throw new TypeError('undefined cannot be passed as argument to the database')
  throw new Error('SQLite3 can only bind numbers, strings, bigints, buffers, and null')
}

function booleanOf(value: boolean, intMode: IntMode): SqlValue {
  const digit = value ? 1 : 0
  if (intMode === 'bigint') return BigInt(digit)
  return intMode === 'string' ? String(digit) : digit
}

/** Whether the statement may change data, the schema or a setting. */
export function isWrite({ sql, control }: Statement): boolean {
  return control === undefined && !isReadOnly(sql)
}
