import { stripVTControlCharacters, styleText } from 'node:util'
import { pino, stdSerializers } from 'pino'
import { isError, printable } from 'synod/internal/core'
import type { Logger } from 'synod/internal/core'
import { finishesWithin } from '../../base/output/finishes-within.ts'
import { jsonLine } from '../../base/output/json-line.ts'
import { logDestinations, openLogOutput } from './log-outputs.ts'

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

/** One line of the log, as pino writes it. */
export interface LogLine {
  readonly level: number
  readonly time: number
  readonly msg: string
}

interface LogOptions {
  /** The value of `--log-outputs`. */
  readonly outputs?: string | undefined
  /** Makes JSON lines look like etcd's: the level as a word, the time as ISO 8601 text in `ts`, and a `caller`. */
  readonly asEtcd?: boolean
}

export interface ServerLogger extends Logger {
  /** Reopens the log files, after they have been rotated. */
  reopen(): void
  /** Waits until all destinations have taken their queued lines, but for `flushLimitMs` at most. */
  flush(): Promise<void>
}

const flushLimitMs = 1000

/** The options that make pino's lines look like etcd's. */
const etcdPinoOptions = {
  formatters: { level: (level: string): object => ({ level }) },
  // In etcd's log, `caller` is a position in the source, and log parsers expect that field. A position in Synod's
  // bundled program would be of no use, so the value is a constant.
  base: { caller: 'synod', pid: process.pid },
  // pino inserts this text into the line as it is, so it needs its own comma.
  timestamp: (): string => `,"ts":"${new Date().toISOString()}"`,
}

/**
 * Creates the server's logger. The format `auto` means text if all destinations are terminals, and JSON otherwise.
 * Lines are buffered only while a destination is behind, so that the last messages before a crash are not lost.
 */
export function createLogger(
  level: LogLevel,
  format: 'auto' | 'text' | 'json',
  { outputs, asEtcd = false }: LogOptions = {},
): ServerLogger {
  // A destination reports its own problems to `log`, which is created below, before any problem can occur.
  const reportProblem: Logger['error'] = (message, fields) => log.error(fields ?? {}, message)
  const destinations = logDestinations(outputs).map((name) => openLogOutput(name, reportProblem))
  const isText = format === 'text' || (format === 'auto' && destinations.every(({ isTerminal }) => isTerminal))

  // pino always produces JSON. For the text format, each of its records is converted here.
  const write = (record: string): void => {
    const json = jsonLine(record.trimEnd())
    const line = isText ? `${readableLine(json) ?? json.trimEnd()}\n` : json
    for (const output of destinations) {
      const mustRemoveColors = isText && !output.isTerminal
      output.write(mustRemoveColors ? stripVTControlCharacters(line) : line)
    }
  }

  const formatOptions = asEtcd && !isText ? etcdPinoOptions : {}
  const serializers = { cause: serializeIfError, error: serializeIfError }
  const log = pino({ level, base: { pid: process.pid }, serializers, ...formatOptions }, { write })

  return {
    debug: (message, fields) => log.debug(fields ?? {}, message),
    info: (message, fields) => log.info(fields ?? {}, message),
    warn: (message, fields) => log.warn(fields ?? {}, message),
    error: (message, fields) => log.error(fields ?? {}, message),
    reopen: () => {
      for (const output of destinations) output.reopen()
    },
    flush: async () => {
      await finishesWithin(flushLimitMs, Promise.all(destinations.map(async (output) => output.flush())))
    },
  }
}

/** Copies an error's message and stack to a plain object. They are not enumerable, so JSON would leave them out. */
function serializeIfError(value: unknown): unknown {
  return isError(value) ? stdSerializers.err(value) : value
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
