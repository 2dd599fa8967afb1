import fs from 'node:fs'
import { format, stripVTControlCharacters } from 'node:util'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { scenarioHost } from '../os/speeds.ts'
import { outside } from './outside.ts'
import { redirectMethod } from './redirect.ts'

type Data = string | Uint8Array

/**
 * Sends what a simulated process prints to the timeline. Calls of `console` are also really printed, for debugging.
 * Writes to `stdout` and `stderr` are not, because a logger would print every line of every seed. What the scenario
 * itself prints is really printed, and stays out of the timeline.
 */
export function redirectOutput(): void {
  for (const name of ['log', 'info', 'warn', 'error', 'debug', 'trace', 'dir', 'table']) {
    redirectMethod(console, name, ({ process, original }, ...values) => {
      if (process.host.name !== scenarioHost) log(process, format(...values))
      // A test runner's console sends its output with real timers and messages.
      outside(() => original(...values))
    })
  }

  for (const stream of [process.stdout, process.stderr]) {
    redirectMethod(stream, 'write', ({ process }, data: Data, ...rest) => {
      write(process, stream, data)
      complete(rest.at(-1))
      return true
    })
  }
}

/** Loggers such as pino write to the file descriptors of standard output and standard error. */
export function redirectOutputDescriptors(): void {
  const streams = new Map<unknown, NodeJS.WriteStream>([
    [1, process.stdout],
    [2, process.stderr],
  ])

  for (const name of ['write', 'writeSync', 'writeFileSync']) {
    redirectMethod(fs, name, ({ process, original }, fd: unknown, data: Data, ...rest: unknown[]) => {
      const stream = streams.get(fd)
      if (stream === undefined) return original(fd, data, ...rest)

      const [offset, length] = rest.filter((value) => typeof value === 'number')
      const part = typeof data === 'string' ? data : data.subarray(offset).subarray(0, length)

      write(process, stream, part)
      complete(rest.at(-1), Buffer.byteLength(part), data)
      return Buffer.byteLength(part)
    })
  }

  redirectMethod(fs, 'fsync', ({ original }, fd: unknown, done) =>
    streams.has(fd) ? complete(done) : original(fd, done),
  )
}

/**
 * Reports a write as complete to its callback, if it has one. This happens within the same simulated event: if a crash
 * came in between, a logger at module level would wait forever.
 */
function complete(callback: unknown, ...results: unknown[]): void {
  if (typeof callback === 'function') process.nextTick(callback, null, ...results)
}

function write(process: Process, stream: NodeJS.WriteStream, data: Data): void {
  if (process.host.name === scenarioHost) outside(() => stream.write(data))
  else for (const line of Buffer.from(data).toString().split('\n')) log(process, line)
}

/**
 * The top-level fields of a JSON log line that are left out. The timeline has the time and the host, and pino read the
 * real host name and process ID when it was loaded. The lookbehind at the end rules out fields of nested objects.
 */
const redundantFields = /"(?:time|pid|hostname)":(?:\d+|"[^"]*"),(?<=^\{[^{]*)/g

function log(process: Process, line: string): void {
  if (line === '') return

  const text = (): string => stripVTControlCharacters(line).replaceAll(redundantFields, '')
  machineOf(process).site.timeline.note(process.host.name, text, 'output')
}
