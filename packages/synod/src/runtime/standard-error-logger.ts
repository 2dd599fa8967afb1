import { inspect } from 'node:util'
import { isError, printable, type Logger } from '../core/index.ts'
import { silent } from './guarded-logger.ts'

/** Writes each warning and each error to standard error, on one line, and discards the other levels. */
export const standardErrorLogger: Logger = {
  ...silent,
  warn: (message, fields) => write('warning', message, fields),
  error: (message, fields) => write('error', message, fields),
}

function write(level: string, message: string, fields: object = {}): void {
  const details = Object.entries(fields)
    .filter(([, value]) => addsTo(message, value))
    .map(([name, value]) => `${name}=${format(value)}`)
  const suffix = details.length === 0 ? '' : ` (${details.join(', ')})`

  // oxlint-disable-next-line no-console -- unlike `process.stderr`, it does not end the process if its pipe is closed
  console.error(printable(`synod: ${level}: ${message}${suffix}`))
}

/** Many messages quote their error, which need not appear twice. */
function addsTo(message: string, value: unknown): boolean {
  if (value === undefined) return false
  return !isError(value) || !message.includes(printable(value.message))
}

function format(value: unknown): string {
  const shown = isError(value) ? value.message : value
  return typeof shown === 'string' ? JSON.stringify(shown) : inspect(shown, { breakLength: Infinity, compact: true })
}
