import { inspect } from 'node:util'
import { isInstance, printable } from '../core/index.ts'
import type { Logger } from '../core/index.ts'

const nothing = (): void => undefined
/** The default for the option `log`. */
export const silent: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing }

/**
 * Wraps an application's logger so that it cannot stop a member by throwing or rejecting. The log cannot report its own
 * failure, so the 1st, 10th, 100th failure and so on become process warnings.
 *
 * A message may quote what a client or a peer has sent, so its control characters are escaped.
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

  // A logger's methods are declared to return nothing, but an async one returns a promise.
  const methods: Record<keyof Logger, (...line: Parameters<Logger['info']>) => unknown> = log
  const guarded =
    (level: keyof Logger): Logger['info'] =>
    (text, ...fields) => {
      const message = printable(text)
      try {
        const result = methods[level](message, ...fields)
        if (isInstance(result, Promise)) result.catch((error: unknown) => reportFailure(message, error))
      } catch (error) {
        reportFailure(message, error)
      }
    }

  return { debug: guarded('debug'), info: guarded('info'), warn: guarded('warn'), error: guarded('error') }
}
