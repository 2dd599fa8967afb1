import { assert, isInstance } from '../core/index.ts'

/**
 * Returns a text for plain data, such that two values have the same text only if they are equal. The model checker
 * compares values by this text. It resembles JSON, but keys are sorted and undefined fields are omitted.
 */
export function encode(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (value === undefined) return '-'
  if (typeof value === 'number' || typeof value === 'boolean' || value === null) return String(value)

  assert(typeof value === 'object', 'states, messages and records are plain data')
  if (Array.isArray(value)) return `[${value.map(encode).join(',')}]`
  if (isInstance(value, Uint8Array)) return `<${value.join(' ')}>`

  const fields = value as Readonly<Record<string, unknown>>
  const parts: string[] = []
  for (const key of Object.keys(fields).toSorted()) {
    const field = fields[key]
    if (field !== undefined) parts.push(`${JSON.stringify(key)}:${encode(field)}`)
  }
  return `{${parts.join(',')}}`
}

/** Returns a deep copy of plain data. Byte arrays are shared, because protocols are not allowed to modify them. */
export function copy<T>(value: T): T {
  return deepCopy(value) as T
}

function deepCopy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || isInstance(value, Uint8Array)) return value
  if (Array.isArray(value)) return value.map(deepCopy)

  const clone: Record<string, unknown> = { ...value }
  for (const key in clone) {
    const field = clone[key]
    if (typeof field === 'object') clone[key] = deepCopy(field)
  }
  return clone
}
