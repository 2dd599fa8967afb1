/**
 * With `execution: 'leader'`, a member forwards each command to the leader, which validates the input again with its
 * own schema. The leader gives that schema altered copies of the input, for two purposes: to find out whether the
 * schema knows a field, and to restore the `Buffer`s that forwarding has lost.
 *
 * @module
 */
import { isInstance, isPlainObject } from '../../core/index.ts'

/**
 * Returns a copy in which each field with this name, at any depth, has a symbol as its value. No schema expects a
 * symbol, so a schema that accepts the copy does not check the field.
 */
export function withInvalidField(input: unknown, field: string): unknown {
  return copyOf(input, (value, name) => (name === field ? Symbol(field) : value))
}

/**
 * Returns a copy in which each `Uint8Array` is a `Buffer`. The caller may have passed a `Buffer`, which arrives at the
 * leader as a plain `Uint8Array`, and a schema that demands a `Buffer` would refuse that. The conversion is safe for
 * other schemas, because a `Buffer` is also a `Uint8Array`.
 */
export function withBuffers(input: unknown): unknown {
  // Browsers, in which the simulator can run this code, have no `Buffer`.
  if (typeof Buffer === 'undefined') return input

  return copyOf(input, (value) => (isInstance(value, Uint8Array) ? Buffer.from(value) : value))
}

/**
 * Returns the value to use in place of `value`, or `value` itself. `fieldName` is set if it is a field of an object.
 */
type Replace = (value: unknown, fieldName?: string) => unknown

/** Makes a deep copy of `original`, and passes each value in it through `replace` first. */
function copyOf(original: unknown, replace: Replace, fieldName?: string): unknown {
  const value = replace(original, fieldName)

  if (Array.isArray(value)) return value.map((item) => copyOf(item, replace))
  if (isInstance(value, Set)) return new Set(Array.from(value, (item) => copyOf(item, replace)))
  if (isInstance(value, Map)) return new Map(Array.from(value, ([key, item]) => [key, copyOf(item, replace)]))
  if (!isPlainObject(value)) return value

  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, copyOf(field, replace, key)]))
}
