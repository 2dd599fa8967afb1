import { isInstance, isPlainObject } from '../../../core/index.ts'

// The model checker saves and restores only a protocol's `state`, as plain data. These checks detect a user's protocol
// that keeps data elsewhere, or in another form.

/** A protocol does something that the model checker cannot represent. This is not a violation. */
export class NotExplorable extends Error {
  override readonly name = 'NotExplorable'
}

/**
 * Summarizes the protocol's fields other than `state`, so that a change to one can be noticed cheaply. A collection or
 * object is represented by its number of items, and any other value by itself.
 */
export function otherFields(protocol: object): ReadonlyMap<string, unknown> {
  const fields = new Map<string, unknown>()
  for (const [name, value] of Object.entries<unknown>({ ...protocol })) {
    if (name === 'state') continue
    if (isInstance(value, Map) || isInstance(value, Set)) fields.set(name, value.size)
    else if (typeof value === 'object' && value !== null) fields.set(name, Object.keys(value).length)
    else fields.set(name, value)
  }
  return fields
}

/**
 * Throws `NotExplorable` unless the value is plain data. The model checker copies and compares only that, and would
 * take every Set or Map for an empty object.
 */
export function checkPlain(value: unknown, path: string, ancestors: readonly unknown[] = []): void {
  if (value === null || isInstance(value, Uint8Array)) return
  if (['string', 'number', 'boolean', 'undefined'].includes(typeof value)) return

  if (!isPlainObject(value) && !Array.isArray(value))
    throw new NotExplorable(
      `${path} is a ${(value as object).constructor.name}. Use only plain objects, arrays and JSON values`,
    )
  if (ancestors.includes(value))
    throw new NotExplorable(`${path} is a circular reference. Store an ID or an index instead`)

  const parents = [...ancestors, value]
  for (const [name, field] of Object.entries(value as object)) checkPlain(field, `${path}.${name}`, parents)
}
