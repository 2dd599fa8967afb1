/**
 * The values in the messages that a member exchanges with its clients, and with the leader.
 *
 * @module
 */
import { decodeValue, encodeValue } from '../../machine/values/values.ts'

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

/**
 * Encodes a message's value. Undefined becomes the empty text. Throws `NotPlain` for what cannot be encoded, such as a
 * function. `what` names the value in that error.
 */
export function writeValue(value: unknown, what: string): string {
  return value === undefined ? '' : encodeValue(value, what)
}

/** The inverse of `writeValue`. Throws `Malformed`. */
export function readValue(text: string): unknown {
  return text === '' ? undefined : decodeValue(text)
}
