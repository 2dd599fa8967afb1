/**
 * How `Rejected` and `Unknown` errors travel from a member to its client.
 *
 * @module
 */
import { isError, isPlainObject, Malformed, Rejected, Unknown } from '../../core/index.ts'
import type { Failure, RejectedDetail } from '../../core/index.ts'
import { isEncodable } from '../../machine/values.ts'
import { isRecord, readValue, writeValue } from './messages.ts'

export function isFailure(error: unknown): error is Failure {
  return error instanceof Rejected || error instanceof Unknown
}

const transientCodes = new Set(['no-leader', 'overloaded', 'repairing', 'stopping', 'timeout', 'disconnected'])

/** Whether the same call may succeed later, or on another member. */
export function isTransient({ detail }: Failure): boolean {
  // The call was rejected for lack of time. Another attempt would have even less, and would take the place of a call
  // that can still succeed.
  if (detail.code === 'overloaded' && detail.limit === 'deadline') return false
  return transientCodes.has(detail.code)
}

/** Encodes a failure for a client. Stack traces stay on the member. */
export function writeFailure({ name, message, detail, cause }: Failure): string {
  const thrown = isError(cause) ? { ...fieldsOf(cause), name: cause.name, message: cause.message } : undefined
  return writeValue({ name, message, detail: fieldsOf(detail), cause: thrown }, 'error')
}

/** Returns the fields that can be sent. */
function fieldsOf(object: object): object {
  return Object.fromEntries(Object.entries(object).filter(([name, value]) => name !== 'stack' && isEncodable(value)))
}

/** Decodes the result of `writeFailure`. Throws `Malformed`. */
export function readFailure(text: string): Failure {
  const failure = readValue(text)
  const { name, message, detail, cause } = isRecord(failure) ? failure : {}
  if (typeof message !== 'string' || !isRecord(detail) || typeof detail['code'] !== 'string')
    throw new Malformed('an error has no message or no code')

  const thrown = isPlainObject(cause) ? errorWith(cause) : undefined
  return name === 'Rejected'
    ? new Rejected(message, detail as RejectedDetail, thrown)
    : new Unknown(message, detail, thrown)
}

/**
 * Rebuilds a failure's cause. A faulty member may send any fields, so none is converted, and none may replace the
 * prototype.
 */
function errorWith(fields: object): Error {
  const ordinary = Object.entries(fields).filter(([name]) => name !== '__proto__')
  return Object.assign(new Error('unknown error'), Object.fromEntries(ordinary))
}
