import { printable } from 'synod/internal/core'

/** The length beyond which a string in a record is shortened. It fits a stack trace, or a message with advice. */
const textMax = 4096

/**
 * Turns a JSON record into a line of a log. Clients supply some of its strings, so long ones are shortened, and
 * characters that JSON allows but that terminals or log viewers would act on are escaped.
 */
export function jsonLine(json: string): string {
  const short = json.length > textMax ? JSON.stringify(JSON.parse(json), shortened) : json
  return `${printable(short)}\n`
}

/**
 * A replacer for `JSON.stringify` that cuts out the middle of a long string. A message may continue after its long
 * part.
 */
function shortened(_: string, value: unknown): unknown {
  if (typeof value !== 'string' || value.length <= textMax) return value

  const start = value.slice(0, textMax / 2)
  const end = value.slice(-textMax / 2)
  return `${start}[${value.length - textMax} characters omitted]${end}`.toWellFormed()
}
