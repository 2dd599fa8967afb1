import { isatty } from 'node:tty'
import type { Logger } from 'synod/internal/core'
import { CommandError, messageOf } from '../../base/exit.ts'
import { checkAppendable, LazySink } from '../../base/output/destinations.ts'
import { standardOutput } from '../../base/output/standard-streams.ts'
import { LogQueue } from '../../base/output/log-queue.ts'
import { Output } from '../../base/output/output.ts'

/** One destination of the log: standard output, standard error or a file. */
export interface LogOutput {
  readonly isTerminal: boolean
  write(line: string): void
  /** Opens a file again by its path, after it has been rotated. */
  reopen(): void
  /** Resolves when the queued lines have been written. */
  flush(): Promise<void>
}

const stdout = 1
const stderr = 2

/** The names in `--log-outputs` that stand for a standard stream. Any other name is the path of a file. */
const descriptors: ReadonlyMap<string, 1 | 2> = new Map([
  ['default', stderr],
  ['stderr', stderr],
  ['/dev/stderr', stderr],
  // systemd passes a service's standard error on to its journal.
  ['systemd/journal', stderr],
  ['stdout', stdout],
  ['/dev/stdout', stdout],
])

/** The distinct destinations in `--log-outputs`. */
export function logDestinations(list: string = 'stderr'): string[] {
  const names = list.split(',').map((name) => name.trim())
  // Two names for the same stream, such as `default` and `stderr`, count as one destination.
  const nameByDestination = new Map(names.map((name) => [descriptors.get(name) ?? name, name]))
  return [...nameByDestination.values()]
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
 * Opens one destination of `--log-outputs`. A file is opened in the background.
 *
 * Logging must never block the member, so a line passes through a `LogQueue` to an `Output`, which does the writing.
 * A destination can have two kinds of trouble:
 *
 * - It is too slow. The queue then drops lines, and `report` logs how many.
 * - It cannot be written at all, so that `output.error` is set. Its lines are then also copied to standard error.
 */
export function openLogOutput(name: string, report: Logger['error']): LogOutput {
  const reportDropped = (where: string, dropped: number): void =>
    report(`dropped log lines, because ${where} was stalled or could not be written`, { dropped })

  // First the fallback to standard error. It uses `output`, which is created below, but is not called before that.
  const stderrQueue = new LogQueue(standardOutput(stderr), (dropped) => reportDropped('stderr', dropped))
  const copyToStderr = (line: string): void => {
    // An empty text is no log line: `LogQueue.flush` writes one to find out when the lines before it are written.
    if (line !== '') stderrQueue.write(`synod: --log-outputs ${name} cannot be written (${output.error}): ${line}`)
  }
  // When a file begins to fail, its `Output` calls this with the lines that were still waiting to be written.
  const copyUnwritten = (lines: readonly Uint8Array[]): void => {
    for (const bytes of lines) copyToStderr(Buffer.from(bytes).toString())
  }

  // Then the destination itself. A `LazySink` does not touch its path until the first write.
  const descriptor = descriptors.get(name)
  const isFile = descriptor === undefined
  const output: Output = isFile ? new Output(new LazySink(name), copyUnwritten) : standardOutput(descriptor)
  const queue = new LogQueue(output, (dropped) => reportDropped(name, dropped))

  return {
    isTerminal: !isFile && isatty(descriptor),
    write: (line) => {
      const failedBeforeWrite = output.error !== undefined
      queue.write(line)
      const failedAfterWrite = output.error !== undefined

      // A line that cannot be written must be copied exactly once:
      // - For a file, copy it only if the file was already failing. If the failure is new, `copyUnwritten` copies it.
      // - A standard stream has no such callback, so copy it if the stream is failing now.
      const needsCopy = isFile ? failedBeforeWrite : failedAfterWrite
      const isStderrItself = output === stderrQueue.output
      if (needsCopy && !isStderrItself) copyToStderr(line)
    },
    reopen: () => {
      output.sink.reopen?.().catch((error: unknown) => {
        report(`--log-outputs ${name} cannot be reopened, so the log continues in the old file: ${messageOf(error)}`)
      })
    },
    flush: async () => queue.flush(),
  }
}
