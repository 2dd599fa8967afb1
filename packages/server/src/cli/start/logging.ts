import { stripVTControlCharacters } from 'node:util'
import { pino, stdSerializers } from 'pino'
import { isError } from 'synod/internal/core'
import type { Logger } from 'synod/internal/core'
import { finishesWithin } from '../../base/output/finishes-within.ts'
import { jsonLine } from '../../base/output/json-line.ts'
import { logDestinations, openLogOutput } from './log-outputs.ts'
import { readableLine } from './readable-line.ts'

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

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
