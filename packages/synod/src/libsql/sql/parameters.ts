/**
 * Binds parameters as `@libsql/client` does. SQLite gives each parameter of a statement a numbered _slot_. In
 * `SELECT :a, ?1, ?`, the first two share slot 1, and the last has slot 2. An array fills the slots in order, and an
 * object fills the named ones. A slot without a value is NULL, and a value without a slot is ignored.
 *
 * @module
 */
import { isInstance } from '../../core/index.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import { isSqlValue, type CheckedParameters } from '../../sqlite/statements/parameters.ts'
import { emptyBlob } from '../../sqlite/statements/prepare.ts'
import type { Token } from '../../sqlite/statements/sql-tokens.ts'
import type { SqlArguments } from './contract.ts'

/** SQLite refuses a statement that has more slots. */
const slotsMax = 32_766

export interface Slots {
  /** The name of each slot with its prefix, such as `:id`. It is undefined for `?` and `?2`. */
  readonly names: readonly (string | undefined)[]
  readonly hasNames: boolean
}

/** Gives a statement's parameters their slots, in the order of its text. */
export class SlotList {
  readonly names: (string | undefined)[] = []
  private readonly known = new Set<string>()

  add(parameter: string): void {
    const { names, known } = this

    if (parameter === '?') {
      names.push(undefined)
    } else if (parameter.startsWith('?')) {
      const count = Math.min(Number(parameter.slice(1)), slotsMax)
      while (names.length < count) names.push(undefined)
    } else if (!known.has(parameter)) {
      known.add(parameter)
      names.push(parameter)
    }
  }

  finish(): Slots {
    return { names: this.names, hasNames: this.known.size > 0 }
  }
}

export function slotsOf(tokens: readonly Token[]): Slots {
  const slots = new SlotList()
  for (const { word, name } of tokens) if (isParameter(word)) slots.add(name)
  return slots.finish()
}

function isParameter(word: string): boolean {
  return /^(?:\?|[:@#$].)/.test(word)
}

/** Returns the value of each slot. Throws a `TypeError` for one that SQLite cannot store. */
export function slotValuesOf({ names }: Slots, given: SqlArguments): SqlValue[] {
  return names.map((name, at) => {
    const value = givenValueOf(given, name, at) ?? null
    if (!isSqlValue(value))
      throw new TypeError(`SQL parameter ${name ?? at + 1} must be null, a number, a bigint, a string or a Uint8Array`)

    return isInstance(value, Uint8Array) && value.length === 0 ? emptyBlob : value
  })
}

function givenValueOf(given: SqlArguments, name: string | undefined, at: number): unknown {
  if (Array.isArray(given)) return given[at]

  const key = name?.slice(1) ?? String(at + 1)
  return Object.hasOwn(given, key) ? (given as Record<string, unknown>)[key] : undefined
}

/** Returns the arguments for Node.js, which takes the named slots as one object in front of the others. */
export function nativeArgumentsOf({ names, hasNames }: Slots, values: readonly SqlValue[]): CheckedParameters {
  if (!hasNames) return values as CheckedParameters

  const named: Record<string, SqlValue> = {}
  const unnamed: SqlValue[] = []
  for (const [at, value] of values.entries()) {
    const name = names[at]
    if (name === undefined) unnamed.push(value)
    else named[name] = value
  }
  return [named, ...unnamed] as CheckedParameters
}

/** Returns the total length of the texts and blobs. */
export function bytesOf(values: readonly SqlValue[]): number {
  let bytes = 0
  for (const value of values) if (typeof value === 'string' || isInstance(value, Uint8Array)) bytes += value.length
  return bytes
}
