import { styleText } from 'node:util'
import { printable } from 'synod/internal/core'

// Turns a line of the JSON log into colored text for people.

/** One line of the JSON log, as pino writes it. */
export interface LogLine {
  readonly level: number
  readonly time: number
  readonly msg: string
}

/** The label for each of pino's numeric levels. */
const levelNames: Readonly<Record<number, string>> = {
  20: styleText('gray', 'debug'),
  30: styleText('green', 'info '),
  40: styleText('yellow', 'warn '),
  50: styleText('red', 'error'),
  60: styleText('red', 'fatal'),
}

/** Parses one line of the JSON log. Returns undefined for any other text. */
export function parseLogLine(line: string): LogLine | undefined {
  if (!line.startsWith('{')) return undefined
  try {
    const value: unknown = JSON.parse(line)
    return isLogLine(value) ? value : undefined
  } catch {
    // Not JSON: another part of the process has written to the same stream. The caller prints it as it is.
    return undefined
  }
}

function isLogLine(value: unknown): value is LogLine {
  return typeof value === 'object' && value !== null && 'msg' in value && 'level' in value && 'time' in value
}

/**
 * Formats a JSON log line as time, level, message and name=value pairs. Returns undefined if it is no such line. Some
 * of the text comes from peers, so `printable` escapes its control characters before they can reach a terminal.
 */
export function readableLine(line: string): string | undefined {
  const parsed = parseLogLine(line)
  if (parsed === undefined) return undefined

  const { level, time, msg, ...fields } = parsed
  const shownFields = Object.entries(fields).filter(([name]) => name !== 'pid')
  const pairs = shownFields.map(([name, value]) => {
    const text = typeof value === 'string' ? value : JSON.stringify(value)
    return styleText('gray', printable(` ${name}=${text}`))
  })
  // For example, 12:34:56.789.
  const timeOfDay = new Date(time).toISOString().slice(11, 23)
  return `${styleText('gray', timeOfDay)} ${levelNames[level] ?? String(level)} ${printable(msg)}${pairs.join('')}`
}
