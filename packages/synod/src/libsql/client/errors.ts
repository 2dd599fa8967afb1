import { recognizeInAllCopies } from '../../core/copies.ts'
import { Rejected, Unknown } from '../../core/errors.ts'
import { messageOf } from '../../core/index.ts'
import { isError, isInstance } from '../../core/realms.ts'
import { withManualPage } from '../../replicate/base/manual.ts'
import { SqlError, type SqlFailure } from '../sql/contract.ts'
import { explainedMessage } from './libsql-additions.ts'
import { extendedNameOf, primaryNameOf, resultCodes } from './result-codes.ts'

/** The pages that explain the errors of single calls, for each way to make a call. */
export const callErrorPages = {
  embedded: 'docs/replicate/libsql.md#handle-errors',
  url: 'docs/replicate/url.md#handle-errors',
} as const

/** The error of a client's call. It has the same fields as the class of this name in `@libsql/client`. */
export class LibsqlError extends Error {
  static {
    recognizeInAllCopies(this, 'LibsqlError')
  }

  /**
   * The name of SQLite's primary result code, such as `SQLITE_CONSTRAINT`, or one of the client's own codes.
   * `SQLITE_BUSY` means that nothing was applied, and `SYNOD_OUTCOME_UNKNOWN` that the call may have been applied.
   */
  code: string
  /** The name of SQLite's extended result code, such as `SQLITE_CONSTRAINT_UNIQUE`. */
  extendedCode?: string
  /** The number of SQLite's extended result code. */
  rawCode?: number

  constructor(message: string, code: string, extendedCode?: string, rawCode?: number, cause?: Error) {
    super(`${code}: ${message}`, { cause })
    this.code = code
    if (extendedCode !== undefined) this.extendedCode = extendedCode
    if (rawCode !== undefined) this.rawCode = rawCode
    this.name = 'LibsqlError'
  }
}

/** The error of one statement in a batch. */
export class LibsqlBatchError extends LibsqlError {
  static {
    recognizeInAllCopies(this, 'LibsqlBatchError')
  }

  /** The position of the statement in the batch, from 0. */
  statementIndex: number

  constructor(
    message: string,
    statementIndex: number,
    code: string,
    extendedCode?: string,
    rawCode?: number,
    cause?: Error,
  ) {
    super(message, code, extendedCode, rawCode, cause)
    this.statementIndex = statementIndex
    this.name = 'LibsqlBatchError'
  }
}

/**
 * Returns the error that the program gets for an error of the layers below. The errors that only replication causes
 * name `page` of the manual. SQLite's errors keep their messages.
 */
export function clientErrorOf(error: unknown, page: string = callErrorPages.embedded): unknown {
  if (error instanceof SqlError) return statementErrorOf(error.failure)
  if (isRejection(error)) return rejectionErrorOf(error, page)

  // Without `rawCode`, no driver can mistake this for an error after which it may retry.
  if (error instanceof Unknown)
    return new LibsqlError(withManualPage(error.message, page), 'SYNOD_OUTCOME_UNKNOWN', undefined, undefined, error)

  return error
}

/** Waits for a call, and converts its error with `clientErrorOf`. */
export async function withClientErrors<Result>(call: Promise<Result>): Promise<Result> {
  try {
    return await call
  } catch (error) {
    throw clientErrorOf(error)
  }
}

export function statementErrorOf({ message, code }: SqlFailure): LibsqlError {
  // On a local file, the cause is the error of the native driver. Programs read its fields.
  const cause = Object.assign(new Error(message), { code: extendedNameOf(code), rawCode: code })
  Object.defineProperty(cause, 'name', { value: 'SqliteError', writable: true, configurable: true })

  return sqliteErrorOf(explainedMessage(message), code, cause)
}

/** Whether the member has refused a write. A transaction that outgrows a log entry throws a `RangeError`. */
function isRejection(error: unknown): error is Rejected | RangeError {
  return error instanceof Rejected || (isInstance(error, RangeError) && Reflect.get(error, 'code') === 'too-large')
}

const tooLargeMessage = 'the transaction has more than 19 MiB of statements and parameters: split it into several'

function rejectionErrorOf(rejection: Rejected | RangeError, page: string): LibsqlError {
  const message = withManualPage(rejection.message, page)
  const code = rejection instanceof Rejected ? rejection.detail.code : 'too-large'

  // Programs retry after SQLITE_BUSY, which would never help in these two cases.
  if (code === 'stopping') return new LibsqlError(message, 'CLIENT_CLOSED', undefined, undefined, rejection)
  if (code === 'too-large') return sqliteErrorOf(tooLargeMessage, resultCodes.tooBig, rejection)

  return sqliteErrorOf(message, resultCodes.busy, rejection)
}

/**
 * Whether the error's code would tell the program that nothing of its call was applied. SQLite's other errors only
 * concern one statement, as they do on a local file.
 */
export function deniesEffects(error: unknown): boolean {
  if (isRejection(error)) return true

  const reported = clientErrorOf(error)
  const code: unknown = isError(reported) ? Reflect.get(reported, 'code') : undefined
  return typeof code === 'string' && codesOfNoEffect.has(code)
}

const codesOfNoEffect = new Set([
  'SQLITE_BUSY',
  'SQLITE_FULL',
  'CLIENT_CLOSED',
  'SYNOD_SETUP_FAILED',
  'corrupt',
  'disk',
])

/** Returns the error of a script that has failed after its first `completed` statements, of which some are committed. */
export function errorAfterCommit(error: unknown, completed: number): unknown {
  if (!isError(error) || !deniesEffects(error)) return error

  const reason = messageOf(clientErrorOf(error)).replace(/^[A-Z_]+: /, '')
  const message = `the script was interrupted after statement ${completed}, and its commits remain: ${reason}`
  return sqliteErrorOf(message, resultCodes.interrupt, error)
}

/** The error of a call that has written in a transaction, and has left that open as its connection ended. */
export function missingCommitError(): LibsqlError {
  const message =
    "the transaction's writes were rolled back, because the call has ended without a COMMIT: add one, or a ROLLBACK " +
    'for a dry run. Any writes before the transaction remain'
  return sqliteErrorOf(message, resultCodes.misuse, undefined)
}

function sqliteErrorOf(message: string, code: number, cause: Error | undefined): LibsqlError {
  return new LibsqlError(message, primaryNameOf(code), extendedNameOf(code), code, cause)
}

/** The message then names the code twice, as it does on a local file. */
export function batchErrorOf(error: LibsqlError, index: number): LibsqlBatchError {
  const cause = isError(error.cause) ? error.cause : undefined
  return new LibsqlBatchError(error.message, index, error.code, error.extendedCode, error.rawCode, cause)
}

export function clientClosedError(): LibsqlError {
  return new LibsqlError('The client is closed', 'CLIENT_CLOSED')
}

export function transactionClosedError(): LibsqlError {
  return new LibsqlError('The transaction is closed', 'TRANSACTION_CLOSED')
}
