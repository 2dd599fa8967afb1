/**
 * With `execution: 'leader'`, a member forwards each command to the leader, which validates the input again with its
 * own schema. These functions make the altered copies of the input that the leader gives to that schema.
 *
 * @module
 */
import { isInstance, isPlainObject } from '../../core/index.ts'

/**
 * Returns a copy in which each field with this name has a value that no schema expects, to see if the schema checks it.
 */
export function withInvalidField(input: unknown, field: string): unknown {
  return copyOf(input, (value, name) => (name === field ? Symbol(field) : value))
}

/**
 * Returns a copy in which each `Uint8Array` is a `Buffer`. Forwarding turns a `Buffer` into a plain `Uint8Array`, which
 * a schema may refuse. A `Buffer` is valid as either.
 */
export function withBuffers(input: unknown): unknown {
  // A simulation may run in a browser.
  if (typeof Buffer === 'undefined') return input

  return copyOf(input, (value) => (isInstance(value, Uint8Array) ? Buffer.from(value) : value))
}

/**
 * Makes a deep copy. `replace` gets each value, with its name if it is a field, and returns the value to copy instead.
 */
function copyOf(given: unknown, replace: (value: unknown, name?: string) => unknown, name?: string): unknown {
  const value = replace(given, name)

  if (Array.isArray(value)) return value.map((item) => copyOf(item, replace))
  if (isInstance(value, Set)) return new Set(Array.from(value, (item) => copyOf(item, replace)))
  if (isInstance(value, Map)) return new Map(Array.from(value, ([key, item]) => [key, copyOf(item, replace)]))
  if (!isPlainObject(value)) return value

  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, copyOf(field, replace, key)]))
}
