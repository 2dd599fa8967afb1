/**
 * When a command throws, its outcome is a `Thrown`: a description of the error that is the same on every member.
 * `thrownOf` creates it, and `rejectionOf` turns it into the caller's error.
 *
 * Outcomes are stored in snapshots, so the results of `thrownOf` must never change.
 *
 * @module
 */
import { isError, Rejected } from '../../core/index.ts'
import { missingSignerMessage, missingSignerName } from './missing-signer.ts'
import type { Thrown } from './outcome.ts'
import { constraintIn, type Details } from './sqlite-constraints.ts'
import { decodeValue, encodeValue, isShortValue } from './values.ts'

/** How many causes of an error are searched for a code. There must be a limit, because the chain may be circular. */
const causesMax = 8
const codeLengthMax = 256
const dataLengthMax = 16 * 1024
const omissionNote = " (the error's code or data is omitted, because it is too long or cannot be encoded)"

/**
 * Describes an error by its name and message alone. The first releases store no more than that, so this is used for as
 * long as the cluster may have members that run one of them.
 *
 * Those releases recognize an error with `instanceof`, and all members must store the same text. So this function uses
 * `instanceof` too, although an error from another JavaScript realm, such as a script in `node:vm`, fails that test.
 */
export function bareThrown(error: unknown): Thrown {
  return error instanceof Error || isSqliteError(error)
    ? { type: 'thrown', name: error.name, message: error.message }
    : { type: 'thrown', name: 'Error', message: String(error) }
}

/**
 * Recognizes an error of SQLite from any realm. Jest runs code in its own realm, where such errors fail `instanceof`.
 * The first releases cannot run a member under Jest at all, so no member can describe such an error differently.
 */
function isSqliteError(error: unknown): error is Error {
  return isError(error) && 'code' in error && error.code === 'ERR_SQLITE_ERROR'
}

/**
 * Describes an error with its `code` and `data`. If it has neither, like an ORM's wrapper around a database error, they
 * come from its causes. If either cannot be stored, it is left out, and the result is marked as incomplete.
 */
export function thrownOf(error: unknown): Thrown {
  const described = nameAndMessageOf(error)

  try {
    const { code, data } = detailsIn(error)
    return { ...described, ...codeField(code), ...dataField(data) }
  } catch {
    // One of the error's getters has thrown. That must only reject the command, and not stop every member.
    return { ...described, isIncomplete: true }
  }
}

function codeField(code: unknown): Pick<Thrown, 'code' | 'isIncomplete'> {
  if (code === undefined) return {}
  return isStorableCode(code) ? { code } : { isIncomplete: true }
}

function dataField(data: unknown): Pick<Thrown, 'data' | 'isIncomplete'> {
  if (data === undefined) return {}
  return isShortValue(data, dataLengthMax) ? { data: encodeValue(data, 'data') } : { isIncomplete: true }
}

/**
 * A safe form of `bareThrown`, which never throws and always returns strings. A command can set an error's name and
 * message to anything, such as a caller's input. Storing a value other than a string would stop every member.
 */
function nameAndMessageOf(error: unknown): Thrown {
  try {
    const { name, message }: Record<'name' | 'message', unknown> = bareThrown(error)
    return { type: 'thrown', name: String(name), message: String(message) }
  } catch {
    return { type: 'thrown', name: 'Error', message: 'the thrown value cannot be converted to a string' }
  }
}

/**
 * Creates the error that the command's caller gets. Its cause is the `original` error if this member still has that,
 * and otherwise a copy that is rebuilt from the description.
 */
export function rejectionOf(thrown: Thrown, original?: unknown): Rejected {
  const { name, code, data } = thrown
  const explanation = name === missingSignerName ? missingSignerMessage : thrown.message
  const message = explanation + (thrown.isIncomplete ? omissionNote : '')
  const withData = data === undefined ? {} : { data: decodeValue(data) }

  const cause = original ?? Object.assign(new Error(message), { name, ...(code !== undefined && { code }) }, withData)
  // The `code` of a `Rejected` says why the call was rejected, so the thrown error's own code goes into `errorCode`.
  const withCode = code === undefined ? {} : { errorCode: code }
  return new Rejected(message, { code: 'thrown', ...withCode, ...withData }, cause)
}

function isStorableCode(code: unknown): code is string | number {
  return typeof code === 'string' ? code.length <= codeLengthMax : Number.isFinite(code)
}

/** Returns the code and data of the first error in the chain of causes that has either. */
function detailsIn(error: unknown, depth = 0): Details {
  if (typeof error !== 'object' || error === null || depth > causesMax) return {}

  const { code, data, cause }: Details & { readonly cause?: unknown } = error
  // All of SQLite's errors have this same code, so derive a more useful one where possible.
  if (code === 'ERR_SQLITE_ERROR') return constraintIn(error) ?? { code }

  const hasNeither = (code ?? data) === undefined
  if (hasNeither) return detailsIn(cause, depth + 1)

  // A code of null counts as absent.
  return { code: code ?? undefined, data }
}
