import { printable } from 'synod/internal/core'

/** The length beyond which a string in a record is shortened. It fits a stack trace, or a message with advice. */
const textMax = 4096

/**
 * Turns a JSON record into a line of a log. Clients supply some of its strings, so long ones are shortened, and
 * characters that JSON allows but that terminals or log viewers would act on are escaped.
 */
export function jsonLine(json: string): string {
  // A record that is short as a whole has no long string, and need not be parsed.
  const short = json.length > textMax ? JSON.stringify(JSON.parse(json), shortened) : json
  return `${printable(short)}\n`
}

/**
 * A replacer for `JSON.stringify` that shortens a long string. It cuts out the middle rather than the end, because a
 * message may quote a long value and then go on with something important.
 */
function shortened(_: string, value: unknown): unknown {
  if (typeof value !== 'string' || value.length <= textMax) return value

  const start = value.slice(0, textMax / 2)
  const end = value.slice(-textMax / 2)
  // A cut may have split a surrogate pair, and `toWellFormed` replaces the remaining half.
  return `${start}[${value.length - textMax} characters omitted]${end}`.toWellFormed()
}
