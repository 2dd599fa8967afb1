/**
 * When a command throws, its outcome is a `Thrown`: a description of the error that is the same on every member.
 * `thrownOf` creates it, and `rejectionOf` turns it into the caller's error.
 *
 * Outcomes are stored in snapshots, so the results of `thrownOf` must never change.
 *
 * @module
 */
import { isError, Rejected } from '../core/index.ts'
import type { Thrown } from './sessions.ts'
import { decodeValue, encodeValue, isShortValue } from './values.ts'

/** A chain of causes may be circular. */
const causesMax = 8
const codeLengthMax = 256
const dataLengthMax = 16 * 1024
const droppedNote = " (the error's code or data is omitted, because it is too long or cannot be encoded)"

/** The low byte of SQLite's result code for a violated constraint. The next byte says which kind. */
const sqliteConstraint = 19
/** SQLite's extended result codes for constraints, from 1. Node.js reports only their numbers. */
const constraints =
  'CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE'.split(' ')

interface Details {
  readonly code?: unknown
  readonly data?: unknown
}

/**
 * Describes an error by its name and message alone, which is all that is stored at cluster level 0.
 *
 * An error from another realm, such as a script's in `node:vm`, fails `instanceof` and is stored as plain text. Released
 * builds do that, so this must not use `isError`, which accepts it: members of two releases would store different texts.
 */
export function bareThrown(error: unknown): Thrown {
  return error instanceof Error || isSqliteError(error)
    ? { type: 'thrown', name: error.name, message: error.message }
    : { type: 'thrown', name: 'Error', message: String(error) }
}

/**
 * Under Jest, SQLite's errors come from another realm. They can be accepted as errors, because no release that would
 * store them as plain text could run a member under Jest.
 */
function isSqliteError(error: unknown): error is Error {
  return isError(error) && 'code' in error && error.code === 'ERR_SQLITE_ERROR'
}

/**
 * Describes an error with its `code` and `data`. If it has neither, like an ORM's wrapper, they come from its causes.
 */
export function thrownOf(error: unknown): Thrown {
  const bare = textualThrown(error)
  const dropped = { isIncomplete: true } as const

  try {
    const { code, data } = detailsIn(error)
    let thrown = bare
    if (code !== undefined) thrown = { ...thrown, ...(isCode(code) ? { code } : dropped) }
    if (data !== undefined) {
      const isShort = isShortValue(data, dataLengthMax)
      thrown = { ...thrown, ...(isShort ? { data: encodeValue(data, 'data') } : dropped) }
    }
    return thrown
  } catch {
    // A getter has thrown. That must reject the command, and not stop every member.
    return { ...bare, ...dropped }
  }
}

/**
 * Like `bareThrown`, but converts the name and the message to strings. They may come from a caller's input, and anything
 * but text would stop every member when it is stored.
 */
function textualThrown(error: unknown): Thrown {
  try {
    const { name, message }: Record<'name' | 'message', unknown> = bareThrown(error)
    return { type: 'thrown', name: String(name), message: String(message) }
  } catch {
    return { type: 'thrown', name: 'Error', message: 'the thrown value cannot be converted to a string' }
  }
}

/** Creates the caller's error. Without the original error as its cause, it gets a copy. */
export function rejectionOf(thrown: Thrown, original?: unknown): Rejected {
  const { name, code, data } = thrown
  const message = thrown.message + (thrown.isIncomplete ? droppedNote : '')
  const withData = data === undefined ? {} : { data: decodeValue(data) }

  const cause = original ?? Object.assign(new Error(message), { name, ...(code !== undefined && { code }) }, withData)
  const withCode = code === undefined ? {} : { errorCode: code }
  return new Rejected(message, { code: 'thrown', ...withCode, ...withData }, cause)
}

function isCode(code: unknown): code is string | number {
  return typeof code === 'string' ? code.length <= codeLengthMax : Number.isFinite(code)
}

/** Returns the code and data of the first error in the chain of causes that has either. */
function detailsIn(error: unknown, depth = 0): Details {
  if (typeof error !== 'object' || error === null || depth > causesMax) return {}

  const { code, data, cause }: Details & { readonly cause?: unknown } = error
  if (code === 'ERR_SQLITE_ERROR') return constraintIn(error) ?? { code }
  if ((code ?? data) === undefined) return detailsIn(cause, depth + 1)
  return { code: code ?? undefined, data }
}

/** Returns the kind and the name of the constraint, if this error of SQLite is about one. */
function constraintIn(error: { readonly errcode?: unknown; readonly message?: unknown }): Details | undefined {
  const { errcode, message } = error
  if (typeof errcode !== 'number' || (errcode & 0xff) !== sqliteConstraint) return undefined

  // SQLite implements RESTRICT as a trigger, and reports it as one.
  const kind = message === 'FOREIGN KEY constraint failed' ? 'FOREIGNKEY' : constraints[(errcode >> 8) - 1]
  const constraint = /^[ A-Z]+ constraint failed: (.+)/s.exec(String(message))?.[1]
  return {
    code: kind === undefined ? 'SQLITE_CONSTRAINT' : `SQLITE_CONSTRAINT_${kind}`,
    data: constraint === undefined ? undefined : { constraint },
  }
}
