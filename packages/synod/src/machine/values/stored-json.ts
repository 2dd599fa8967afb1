/**
 * Helpers for reading JSON from snapshots and files, which may be damaged.
 *
 * @module
 */
import { decodeUtf8, isInstance, Malformed } from '../../core/index.ts'

/** Parses the JSON of a snapshot or a file. Throws `Malformed`. */
export function parseStored(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decodeUtf8(bytes))
  } catch (error) {
    throw isInstance(error, SyntaxError) ? new Malformed(`invalid JSON: ${error.message}`) : error
  }
}

/** Whether the value is an object with a field of the given type under each name. */
export function hasFields(
  value: unknown,
  types: Readonly<Record<string, 'number' | 'string'>>,
): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false

  return Object.entries(types).every(([name, type]) => {
    const field: unknown = Reflect.get(value, name)
    return type === 'number' ? isNumber(field) : typeof field === type
  })
}

/**
 * Whether the value is a finite number. `JSON.parse` reads `1e999` as `Infinity`, which would be stored again as
 * `null`.
 */
export function isNumber(value: unknown): value is number {
  return Number.isFinite(value)
}
