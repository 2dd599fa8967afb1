import { isError, isInstance } from '../core/index.ts'
import type { Command } from '../core/index.ts'
import { jsonOf } from './json-codec.ts'

type Fields = Readonly<Record<string, unknown>>

/**
 * Formats a message, record or state for people: `appendEntries term=2 prevLogIndex=1`. An object's `type` comes first,
 * and nested objects are in parentheses. The format is not meant to be parsed.
 */
export function valueText(value: unknown): string {
  return (hasFields(value) && fieldsText(value)) || nestedText(value)
}

/** Formats a log line. A protocol message or record among its fields comes last: `receives from=a: prepare round=1`. */
export function logText(message: string, fields: object | undefined): string {
  const all = Object.entries<unknown>({ ...fields })
  const payload = all.find(([name, value]) => (name === 'message' || name === 'record') && hasFields(value))
  const head = [message, ...pairs(all.filter((field) => field !== payload))].join(' ')
  return payload === undefined ? head : `${head}: ${valueText(payload[1])}`
}

function fieldsText(fields: Fields): string {
  const { type, ...others } = fields
  const words =
    typeof type === 'string' ? [stringText(type), ...pairs(Object.entries(others))] : pairs(Object.entries(fields))
  return words.join(' ')
}

function pairs(entries: readonly (readonly [string, unknown])[]): string[] {
  return entries.flatMap(([name, value]) => (value === undefined ? [] : `${name}=${nestedText(value)}`))
}

function nestedText(value: unknown): string {
  if (typeof value === 'string') return stringText(value)
  if (hasFields(value)) return `(${fieldsText(value)})`
  if (Array.isArray(value)) return `[${value.map(nestedText).join(', ')}]`
  if (isError(value)) return stringText(value.message)
  if (isInstance(value, Uint8Array))
    return `0x${Array.from(value, (byte) => byte.toString(16).padStart(2, '0')).join('')}`
  return isCommand(value) ? commandText(value) : String(value)
}

/** Only a single word goes without quotes, so that a string is not mistaken for a number, a boolean or more fields. */
function stringText(text: string): string {
  return /^(?!(true|false|null)$)[a-z][\w.:/-]*$/i.test(text) ? text : JSON.stringify(text)
}

function commandText(command: Command): string {
  const value = jsonOf(command)
  if (value !== undefined) return nestedText(value)
  const { sequence, bytes } = command
  return bytes.length === 0 ? `command#${sequence}` : `command#${sequence}:${nestedText(bytes)}`
}

function isCommand(value: unknown): value is Command {
  const { bytes, checksum, sequence } = (value ?? {}) as Fields
  return isInstance(bytes, Uint8Array) && typeof checksum === 'number' && typeof sequence === 'number'
}

function hasFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false
  return !(Array.isArray(value) || isInstance(value, Uint8Array) || isError(value) || isCommand(value))
}
