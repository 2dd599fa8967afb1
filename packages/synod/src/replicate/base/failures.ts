/**
 * How `Rejected` and `Unknown` errors travel from a member to its client, and from the leader to another member.
 *
 * @module
 */
import { isError, isPlainObject, Malformed, Rejected, Unknown } from '../../core/index.ts'
import type { Failure, RejectedDetail } from '../../core/index.ts'
import { isEncodable } from '../../machine/values/values.ts'
import { isRecord, readValue, writeValue } from './message-values.ts'

export function isFailure(error: unknown): error is Failure {
  return error instanceof Rejected || error instanceof Unknown
}

const transientCodes = new Set(['no-leader', 'overloaded', 'repairing', 'stopping', 'timeout', 'disconnected'])

/** Whether the same call may succeed later, or on another member. */
export function isTransient({ detail }: Failure): boolean {
  // `deadline` means that the member could not have finished the call before the client's timeout. Another attempt
  // would have even less time, and would take the place of a call that can still succeed.
  if (detail.code === 'overloaded' && detail.limit === 'deadline') return false
  return transientCodes.has(detail.code)
}

/** Encodes a failure for a client. Stack traces stay on the member. */
export function writeFailure({ name, message, detail, cause }: Failure): string {
  // An error's `name` and `message` are not enumerable, so they are copied explicitly.
  const sendableCause = isError(cause)
    ? { ...sendableFieldsOf(cause), name: cause.name, message: cause.message }
    : undefined
  return writeValue({ name, message, detail: sendableFieldsOf(detail), cause: sendableCause }, 'error')
}

/** Returns the object's fields, without a stack trace and without values that cannot be encoded. */
function sendableFieldsOf(object: object): object {
  return Object.fromEntries(Object.entries(object).filter(([name, value]) => name !== 'stack' && isEncodable(value)))
}

/** Decodes the result of `writeFailure`. Throws `Malformed`. */
export function readFailure(text: string): Failure {
  const failure = readValue(text)
  const { name, message, detail, cause } = isRecord(failure) ? failure : {}
  if (typeof message !== 'string' || !isRecord(detail) || typeof detail['code'] !== 'string')
    throw new Malformed('an error has no message or no code')

  const rebuiltCause = isPlainObject(cause) ? rebuildError(cause) : undefined
  return name === 'Rejected'
    ? new Rejected(message, detail as RejectedDetail, rebuiltCause)
    : new Unknown(message, detail, rebuiltCause)
}

/**
 * Turns the fields of a failure's cause back into an `Error`. They normally include a `message`, which replaces the
 * placeholder. A faulty member may send any fields, so they are only copied, without being converted to strings, and
 * `__proto__` is left out, because assigning it would replace the error's prototype.
 */
function rebuildError(fields: object): Error {
  const safeFields = Object.entries(fields).filter(([name]) => name !== '__proto__')
  return Object.assign(new Error('unknown error'), Object.fromEntries(safeFields))
}
