import { isatty } from 'node:tty'
import type { Logger } from 'synod/internal/core'
import { CommandError, messageOf } from '../../base/exit.ts'
import { checkAppendable, LazySink, standardOutput } from '../../base/output/destinations.ts'
import { LogQueue } from '../../base/output/log-queue.ts'
import { Output } from '../../base/output/output.ts'

/** One destination of the log. */
export interface LogOutput {
  readonly isTerminal: boolean
  write(line: string): void
  reopen(): void
  flush(): Promise<void>
}

/** The names for standard output (1) and standard error (2). Under systemd, the journal receives standard error. */
const descriptors: ReadonlyMap<string, 1 | 2> = new Map([
  ['default', 2],
  ['stderr', 2],
  ['/dev/stderr', 2],
  ['systemd/journal', 2],
  ['stdout', 1],
  ['/dev/stdout', 1],
])

/** The distinct destinations in `--log-outputs`. */
export function logDestinations(list: string = 'stderr'): string[] {
  const names = list.split(',').map((name) => name.trim())
  // Two names for the same descriptor count as one destination.
  const distinct = new Map(names.map((name) => [descriptors.get(name) ?? name, name]))
  return [...distinct.values()]
}

/** Throws a `CommandError` if a file in `--log-outputs` cannot be opened. */
export function checkLogOutputs(list: string | undefined): void {
  const paths = logDestinations(list).filter((name) => !descriptors.has(name))

  for (const path of paths) {
    try {
      checkAppendable(path)
    } catch (error) {
      throw new CommandError(`--log-outputs ${JSON.stringify(path)} cannot be opened: ${messageOf(error)}`)
    }
  }
}

/**
 * Opens one destination of `--log-outputs`, for `createLogger`. Files are opened in the background. While a destination
 * cannot be written, its lines also go to standard error. `report` logs the destination's own problems.
 */
export function openLogOutput(name: string, report: Logger['error']): LogOutput {
  const gapReporter = (where: string) => (dropped: number) =>
    report(`dropped log lines, because ${where} was stalled or could not be written`, { dropped })

  const fallback = new LogQueue(standardOutput(2), gapReporter('stderr'))
  const copyToFallback = (line: string): void => {
    if (line !== '') fallback.write(`synod: --log-outputs ${name} cannot be written (${output.error}): ${line}`)
  }
  // Receives the lines that were still queued for a file when it began to fail.
  const copyWaiting = (waiting: readonly Uint8Array[]): void => {
    for (const bytes of waiting) copyToFallback(Buffer.from(bytes).toString())
  }

  // A name without a descriptor is the path of a file.
  const descriptor = descriptors.get(name)
  const output: Output =
    descriptor === undefined ? new Output(new LazySink(name), copyWaiting) : standardOutput(descriptor)
  const queue = new LogQueue(output, gapReporter(name))

  return {
    isTerminal: descriptor !== undefined && isatty(descriptor),
    write: (line) => {
      const wasFailing = output.error !== undefined
      queue.write(line)

      // When a file begins to fail, `copyWaiting` has already copied this line with the others that were waiting.
      const isFailing = descriptor === undefined ? wasFailing : output.error !== undefined
      if (isFailing && output !== fallback.output) copyToFallback(line)
    },
    reopen: () => {
      output.sink.reopen?.().catch((error: unknown) => {
        report(`--log-outputs ${name} cannot be reopened, so the log continues in the old file: ${messageOf(error)}`)
      })
    },
    flush: async () => queue.flush(),
  }
}
