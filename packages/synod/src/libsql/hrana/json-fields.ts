/**
 * Checks the types of values in a client's JSON. Each function throws `Malformed` with the name of the field.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'

export type JsonObject = Readonly<Record<string, unknown>>

/** Clients write null for an optional field, or leave it out. */
export function isAbsent(value: unknown): value is null | undefined {
  return value === undefined || value === null
}

export function objectIn(value: unknown, name: string): JsonObject {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as JsonObject
  throw new Malformed(`${name} must be an object`)
}

export function listIn(value: unknown, name: string): readonly unknown[] {
  if (Array.isArray(value)) return value
  throw new Malformed(`${name} must be a list`)
}

export function textIn(value: unknown, name: string): string {
  if (typeof value === 'string') return value
  throw new Malformed(`${name} must be a string`)
}

export function booleanIn(value: unknown, name: string): boolean {
  if (typeof value === 'boolean') return value
  throw new Malformed(`${name} must be true or false`)
}

export function integerIn(value: unknown, name: string): number {
  if (Number.isSafeInteger(value)) return value as number
  throw new Malformed(`${name} must be an integer`)
}

/** The protocol writes these as strings, because JSON's numbers cannot represent all of them. */
export function int64In(value: unknown, name: string): bigint {
  const isDecimal = typeof value === 'string' && /^-?\d{1,19}$/.test(value)
  const integer = isDecimal ? BigInt(value) : undefined

  if (integer !== undefined && BigInt.asIntN(64, integer) === integer) return integer
  throw new Malformed(`${name} must be a string with an integer of 64 bits`)
}
