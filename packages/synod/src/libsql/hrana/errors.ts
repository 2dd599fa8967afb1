/**
 * The errors of statements, as clients get them. These travel in a response with the status 200, because a client that
 * gets another status may forget that it was in a transaction.
 *
 * @module
 */
import { isError, messageOf, type Logger } from '../../core/index.ts'
import { withManualPage } from '../../replicate/base/manual.ts'
import { severalStatements } from '../sql/one-statement.ts'
import { callErrorPages, clientErrorOf, LibsqlError } from '../client/errors.ts'
import type { HttpSettings } from './http-options.ts'
import { HttpError } from './access.ts'

/** The Rust client cannot parse an error that lacks a code. */
export interface StatementError {
  readonly message: string
  readonly code: string
}

/** Converts any error of a stream. One that nobody has expected is logged, and says nothing about the outcome. */
export function statementErrorFrom(thrown: unknown, style: HttpSettings['errors'], log: Logger): StatementError {
  const error = clientErrorOf(thrown, callErrorPages.url)
  if (!(error instanceof LibsqlError)) {
    log.error('a request to the URL has failed unexpectedly', { error })
    return { message: withUrlPage(messageOf(error)), code: 'SYNOD_OUTCOME_UNKNOWN' }
  }

  // The client's library puts the code in front of the message again.
  const message = error.message.slice(`${error.code}: `.length)

  // It is this member that has closed. The remote client is still open, and may try another.
  if (error.code === 'CLIENT_CLOSED')
    return { message: withUrlPage('the member is stopping: try again'), code: 'SQLITE_BUSY' }

  // Synod's own errors say whether a write was applied, so they are the same in both styles. The one for a result that
  // finds no memory is raised inside a statement, and so only looks like SQLite's.
  const isFromSqlite = isError(error.cause) && error.cause.name === 'SqliteError' && error.code !== 'SQLITE_BUSY'
  if (style === 'sqld' && isFromSqlite) return sqldErrorOf(message, error.code)

  // `@libsql/client` passes on only this one code, and Payload, for example, needs to know which constraint has failed.
  const code = error.code === 'SQLITE_CONSTRAINT' ? (error.extendedCode ?? error.code) : error.code
  return { message, code }
}

/** For a request that has no stream. As everywhere, a status from 400 to 499 says that nothing was applied. */
export function httpErrorOf({ message, code }: StatementError): HttpError {
  if (code === 'SYNOD_OUTCOME_UNKNOWN') return new HttpError(500, code, message)
  return new HttpError(code === 'SQLITE_BUSY' ? 429 : 400, code, message)
}

/** sqld parses each statement by itself, before SQLite sees it. */
const syntaxError = /^(?:near ".*": syntax error|incomplete input|unrecognized token: )/s

/** The usual errors for which SQLite knows a position in the text. sqld appends that, but Node.js does not report it. */
const inputError =
  /^(?:no such (?:column|function): |ambiguous column name: |wrong number of arguments |misuse of |(?:table|view|trigger) .* already exists$)/s

/** Returns what sqld sends for an error with this primary code. See `StmtError` in its `hrana/stmt.rs`. */
function sqldErrorOf(message: string, code: string): StatementError {
  if (code !== 'SQLITE_ERROR') return { message: `SQLite error: ${message}`, code }

  if (message === severalStatements)
    return { message: 'SQL string contains more than one statement', code: 'SQL_MANY_STATEMENTS' }
  if (syntaxError.test(message))
    return { message: `SQL string could not be parsed: ${message}`, code: 'SQL_PARSE_ERROR' }
  if (inputError.test(message)) return { message: `SQL input error: ${message}`, code: 'SQL_INPUT_ERROR' }

  // sqld has no name for SQLite's generic code.
  return { message: `SQLite error: ${message}`, code: 'SQLITE_UNKNOWN' }
}

/** Adds the page that tells a remote caller whether it may repeat a request. */
export function withUrlPage(message: string): string {
  return withManualPage(message, callErrorPages.url)
}

/** The error of a statement of which nothing was applied, and that may succeed if it is repeated. */
export function busy(message: string): LibsqlError {
  return new LibsqlError(withUrlPage(message), 'SQLITE_BUSY')
}

export function outcomeUnknown(message: string): LibsqlError {
  return new LibsqlError(withUrlPage(message), 'SYNOD_OUTCOME_UNKNOWN')
}

export function lostTransaction(): LibsqlError {
  return busy(
    'the transaction was lost, because its member has stopped, or it was idle for too long: roll it back, and repeat it',
  )
}

export function lostCommit(): LibsqlError {
  return outcomeUnknown(
    'the transaction is gone, and may have been committed, if this request or an earlier copy has reached its member',
  )
}
