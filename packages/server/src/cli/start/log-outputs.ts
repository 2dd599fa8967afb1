import { isatty } from 'node:tty'
import type { Logger } from 'synod/internal/core'
import { CommandError, messageOf } from '../../config/exit.ts'
import { LogQueue } from '../../output/log-queue.ts'
import { Output, standardDescriptorOf, standardOutput } from '../../output/output.ts'
import { PathSink } from '../../output/sinks.ts'

/** One destination of the log. */
export interface LogOutput {
  readonly isTerminal: boolean
  write(line: string): void
  reopen(): void
  flush(): Promise<void>
}

/** Under systemd, the journal receives standard error. */
const descriptors: ReadonlyMap<string, 1 | 2> = new Map([
  ['default', 2],
  ['stderr', 2],
  ['/dev/stderr', 2],
  ['systemd/journal', 2],
  ['stdout', 1],
  ['/dev/stdout', 1],
])

/** Opens the destinations in `--log-outputs`. Throws a `CommandError` if a file cannot be opened. */
export function openLogOutputs(list: string, report: Logger['error']): LogOutput[] {
  const names = list.split(',').map((name) => name.trim())
  const distinct = new Map(names.map((name) => [descriptors.get(name) ?? name, name]))
  return [...distinct.values()].map((name) => {
    try {
      return open(name, report)
    } catch (error) {
      throw new CommandError(`--log-outputs ${JSON.stringify(name)} cannot be opened: ${messageOf(error)}`)
    }
  })
}

function open(name: string, report: Logger['error']): LogOutput {
  const descriptor = descriptors.get(name) ?? standardDescriptorOf(name)
  const output = descriptor === undefined ? new Output(new PathSink(name)) : standardOutput(descriptor)
  const gapIn = (where: string) => (dropped: number) =>
    report(`dropped log lines, because ${where} was stalled or could not be written`, { dropped })
  const queue = new LogQueue(output, gapIn(name))
  const fallback = new LogQueue(standardOutput(2), gapIn('stderr'))
  return {
    isTerminal: descriptor !== undefined && isatty(descriptor),
    write: (line) => {
      queue.write(line)
      if (output.error !== undefined && output !== fallback.output)
        fallback.write(`synod: --log-outputs ${name} cannot be written (${output.error}): ${line}`)
    },
    reopen: () => {
      try {
        output.sink.reopen?.()
      } catch (error) {
        report(`--log-outputs ${name} cannot be reopened, so the log continues in the old file: ${messageOf(error)}`)
      }
    },
    flush: async () => queue.flush(),
  }
}
