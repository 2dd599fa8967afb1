import { isError, isInstance } from '../core/index.ts'
import type { Command } from '../core/index.ts'
import { jsonOf } from './described/json-codec.ts'

type Fields = Readonly<Record<string, unknown>>

/**
 * Formats a message, record or state for people: `appendEntries term=2 prevLogIndex=1`. An object's `type` comes first,
 * and nested objects are in parentheses. The format is not meant to be parsed.
 */
export function valueText(value: unknown): string {
  // At the top level, an object's fields need no parentheses. An empty object still gets them, or it would be
  // invisible.
  const text = hasFields(value) ? fieldsText(value) : ''
  return text === '' ? nestedText(value) : text
}

/** Formats a log line. A protocol message or record among its fields comes last: `receives from=a: prepare round=1`. */
export function logText(message: string, fields: object | undefined): string {
  const all = Object.entries<unknown>({ ...fields })
  const payload = all.find(([name, value]) => (name === 'message' || name === 'record') && hasFields(value))
  const otherFields = all.filter((field) => field !== payload)
  const head = [message, ...pairs(otherFields)].join(' ')
  if (payload === undefined) return head

  const [, payloadValue] = payload
  return `${head}: ${valueText(payloadValue)}`
}

function fieldsText(fields: Fields): string {
  const { type, ...others } = fields
  if (typeof type !== 'string') return pairs(Object.entries(fields)).join(' ')
  return [stringText(type), ...pairs(Object.entries(others))].join(' ')
}

/** Formats each entry as `name=value`, and leaves out those that are undefined. */
function pairs(entries: readonly (readonly [string, unknown])[]): string[] {
  return entries.flatMap(([name, value]) => (value === undefined ? [] : `${name}=${nestedText(value)}`))
}

function nestedText(value: unknown): string {
  if (typeof value === 'string') return stringText(value)
  if (hasFields(value)) return `(${fieldsText(value)})`
  if (Array.isArray(value)) return `[${value.map(nestedText).join(', ')}]`
  if (isError(value)) return stringText(value.message)
  if (isInstance(value, Uint8Array)) return bytesText(value)
  return isCommand(value) ? commandText(value) : String(value)
}

/** Nobody reads more, and a contest sends values of megabytes in many messages. */
const printedBytesMax = 4096

function bytesText(bytes: Uint8Array): string {
  if (bytes.length > printedBytesMax) return `(${bytes.length} bytes)`
  return `0x${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`
}

/** Only a single word goes without quotes, so that a string is not mistaken for a number, a boolean or more fields. */
function stringText(text: string): string {
  const isWord = /^[a-z][\w.:/-]*$/i.test(text)
  return isWord && !/^(true|false|null)$/i.test(text) ? text : JSON.stringify(text)
}

/** A command is the value of a log entry. It is shown as the JSON value that it holds, or else by number and bytes. */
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

/** Whether the value is an object that has no format of its own, and so is shown as a list of fields. */
function hasFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false
  return !(Array.isArray(value) || isInstance(value, Uint8Array) || isError(value) || isCommand(value))
}
