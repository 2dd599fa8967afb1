/**
 * Removes the literals of SQL from errors on their way to a log. SQLite quotes the text that it cannot parse, and ORMs
 * add the whole statement and its parameters. Callers still get the original error.
 *
 * @module
 */
import { isError, messageOf } from '../core/index.ts'

/** A chain of causes may be circular. */
const causesMax = 8

/** From the first quote that is not an apostrophe to the last one, because the quoted text may contain any quote. */
const quotedText = /(?<!\w)['"[](?:.*['"\]]|.*)/s
/** The messages that quote only a name. */
const harmlessMessage = /^(?:table|index|view|trigger) "[a-z_]\w*"[^'"[]*$/i

/** Returns the error itself, unless it comes from a statement. It then returns a copy without causes and literals. */
export function loggableError(error: Error): Error {
  const sqlErrors = chainOf(error).filter(isFromStatement)
  if (sqlErrors.length === 0) return error

  const copy = new Error(loggableMessageOf(error))
  copy.name = error.name

  // A stack begins with the message, and its frames follow.
  const { stack = '', message } = error
  const frames = stack.includes(message) ? stack.slice(stack.indexOf(message) + message.length) : ''
  copy.stack = `${copy.name}: ${copy.message}${frames}`

  const code = [error, ...sqlErrors].map(codeOf).find((candidate) => candidate !== undefined)
  return Object.assign(copy, code === undefined ? {} : { code })
}

/** Like `messageOf`, without the literals of SQL. */
export function loggableMessageOf(error: unknown): string {
  return isError(error) ? messageOfChain(chainOf(error)) : messageOf(error)
}

function messageOfChain([error, ...causes]: readonly Error[]): string {
  if (error === undefined) return ''

  const [cause] = causes
  if (cause === undefined) return isFromStatement(error) ? withoutQuotedText(error.message) : error.message

  // An ORM adds the statement to a client's error, or to one of its own. Other errors only add their context.
  const reason = messageOfChain(causes)
  return isFromStatement(error) ? reason : replaceMessage(error.message, cause.message, reason)
}

/** Replaces an error's message in a text that may quote it. */
export function replaceMessage(text: string, original: string, loggable: string): string {
  return original === '' ? text : text.replaceAll(original, () => loggable)
}

/** Returns the error and its causes, from the outermost. */
function chainOf(error: Error): Error[] {
  const chain: Error[] = []
  for (let link: unknown = error; isError(link) && chain.length <= causesMax; link = link.cause) chain.push(link)
  return chain
}

/** Whether the error is that of SQLite, of a client, or of an ORM that adds the statement. */
function isFromStatement(error: Error): boolean {
  const hasSqliteCode = /^(?:ERR_)?SQLITE_/.test(String(codeOf(error)))
  const hasStatement = 'query' in error || 'sql' in error
  return hasSqliteCode || hasStatement || error.name === 'DrizzleError'
}

function codeOf(error: Error): unknown {
  return Reflect.get(error, 'code')
}

function withoutQuotedText(message: string): string {
  return harmlessMessage.test(message) ? message : message.replace(quotedText, '?')
}
