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
  /** JSON lines have the level as a word, the time as ISO 8601 text in `ts`, and a `caller`. */
  readonly asEtcd?: boolean
}

export interface ServerLogger extends Logger {
  /** Reopens the log files, after they have been rotated. */
  reopen(): void
  /** Gives a destination that is behind a moment to take the last lines. */
  flush(): Promise<void>
}

const flushMs = 1000

/** The options that make pino's lines look like etcd's. */
const etcdShape = {
  formatters: { level: (level: string): object => ({ level }) },
  // Parsers for etcd's log expect the field `caller`. A position in the bundled program would be of no use.
  base: { caller: 'synod', pid: process.pid },
  timestamp: (): string => `,"ts":"${new Date().toISOString()}"`,
}

/**
 * Creates the server's logger, which writes text or JSON lines. It buffers only while a destination is behind, so that
 * the last messages before a crash are not lost.
 */
export function createLogger(
  level: LogLevel,
  format: 'auto' | 'text' | 'json',
  { outputs, asEtcd = false }: LogOptions = {},
): ServerLogger {
  const report: Logger['error'] = (message, fields) => log.error(fields ?? {}, message)
  const destinations = logDestinations(outputs).map((name) => openLogOutput(name, report))

  const isText = format === 'text' || (format === 'auto' && destinations.every(({ isTerminal }) => isTerminal))
  const write = (record: string): void => {
    const json = jsonLine(record.trimEnd())
    const line = isText ? `${readableLine(json) ?? json.trimEnd()}\n` : json
    for (const output of destinations)
      output.write(isText && !output.isTerminal ? stripVTControlCharacters(line) : line)
  }

  const shape = asEtcd && !isText ? etcdShape : {}
  const serializers = { cause: asError, error: asError }
  const log = pino({ level, base: { pid: process.pid }, serializers, ...shape }, { write })

  return {
    debug: (message, fields) => log.debug(fields ?? {}, message),
    info: (message, fields) => log.info(fields ?? {}, message),
    warn: (message, fields) => log.warn(fields ?? {}, message),
    error: (message, fields) => log.error(fields ?? {}, message),
    reopen: () => {
      for (const output of destinations) output.reopen()
    },
    flush: async () => {
      await finishesWithin(flushMs, Promise.all(destinations.map(async (output) => output.flush())))
    },
  }
}

/** The fields of an error are not enumerable, so JSON would leave them out. */
function asError(value: unknown): unknown {
  return isError(value) ? stdSerializers.err(value) : value
}

/** pino's numeric levels. */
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
 * Formats a JSON log line as time, level, message and name=value pairs. Peers supply some of the text, so it is
 * escaped.
 */
export function readableLine(line: string): string | undefined {
  const parsed = parseLogLine(line)
  if (parsed === undefined) return undefined

  const { level, time, msg, ...fields } = parsed
  const pairs = Object.entries(fields).filter(([name]) => name !== 'pid')
  const rest = pairs.map(([name, value]) => {
    const text = typeof value === 'string' ? value : JSON.stringify(value)
    return styleText('gray', printable(` ${name}=${text}`))
  })
  // Only the time of day, as in 12:34:56.789.
  const clock = new Date(time).toISOString().slice(11, 23)
  return `${styleText('gray', clock)} ${levelNames[level] ?? String(level)} ${printable(msg)}${rest.join('')}`
}
