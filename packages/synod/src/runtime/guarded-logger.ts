import { inspect } from 'node:util'
import { isError, isInstance, printable } from '../core/index.ts'
import type { Logger } from '../core/index.ts'
import { loggableError, replaceMessage } from './loggable-errors.ts'

/** The method for one level. All levels have the same signature. */
type LogMethod = Logger['info']

const nothing = (): void => undefined
/** Discards all messages. */
export const silent: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing }

/**
 * Wraps an application's logger so that it cannot stop a member by throwing or rejecting. A failure of the logger
 * cannot be logged, so it becomes a process warning. To avoid a flood, there is a warning only for the 1st failure, the
 * 10th, the 100th, and so on.
 *
 * A message may quote what a client or a peer has sent, so its control characters are escaped (by `printable`).
 * The errors among its fields lose the literals of SQL, also where the message quotes them.
 */
export function guardedLogger(log: Logger): Logger {
  let failures = 0
  let nextReported = 1
  const reportFailure = (message: string, error: unknown): void => {
    failures++
    if (failures < nextReported) return

    nextReported *= 10
    const warning = `Synod's logger failed to log ${JSON.stringify(message)} (failure ${failures})`
    process.emitWarning(warning, { detail: inspect(error) })
  }

  // A logger's methods are declared to return nothing, but an async one returns a promise, which may reject. This wider
  // type makes the result visible.
  const logWithResults: Record<keyof Logger, (...line: Parameters<LogMethod>) => unknown> = log

  function guard(level: keyof Logger): LogMethod {
    return (...line) => {
      let [message] = line
      try {
        const [text, ...fields] = withLoggableErrors(line)
        message = printable(text)

        const result = logWithResults[level](message, ...fields)
        if (isInstance(result, Promise)) result.catch((error: unknown) => reportFailure(message, error))
      } catch (error) {
        reportFailure(message, error)
      }
    }
  }

  return { debug: guard('debug'), info: guard('info'), warn: guard('warn'), error: guard('error') }
}

function withLoggableErrors([text, fields]: Parameters<LogMethod>): Parameters<LogMethod> {
  if (fields === undefined) return [text]

  let message = text
  const loggableFields: Record<string, unknown> = { ...fields }
  for (const [name, value] of Object.entries(fields)) {
    if (!isError(value)) continue

    const loggable = loggableError(value)
    message = replaceMessage(message, value.message, loggable.message)
    loggableFields[name] = loggable
  }
  return [message, loggableFields]
}
