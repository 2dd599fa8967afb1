import { printable } from 'synod/internal/core'

/** Leaves room for a stack trace, or for a message with advice. */
const textMax = 4096

/**
 * Turns a JSON record into a line of a log. Clients supply some of its strings, so long ones are shortened, and
 * characters that JSON allows but that terminals or log viewers would act on are escaped.
 */
export function jsonLine(json: string): string {
  const short = json.length > textMax ? JSON.stringify(JSON.parse(json), shortened) : json
  return `${printable(short)}\n`
}

/** Keeps both ends, because a message may continue after the long part. */
function shortened(_: string, value: unknown): unknown {
  if (typeof value !== 'string' || value.length <= textMax) return value

  const start = value.slice(0, textMax / 2)
  const end = value.slice(-textMax / 2)
  return `${start}[${value.length - textMax} characters omitted]${end}`.toWellFormed()
}
