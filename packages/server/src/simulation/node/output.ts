import fs from 'node:fs'
import { format, stripVTControlCharacters } from 'node:util'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { scenarioHost } from '../os/speeds.ts'
import { outside } from './outside.ts'
import { redirectMethod } from './redirect.ts'

// Where the output of a simulated process goes. The timeline is the log of events that a failed simulation prints, and
// the scenario is the test's main function.
//
//   The scenario, by any means:             really printed, and not in the timeline
//   Another process, through `console`:     in the timeline, and also really printed, for debugging
//   Another process, to stdout or stderr:   only in the timeline, or a logger would print every line of every run
//
// `redirectMethod` replaces a method only for calls from a simulated process. The replacement gets that process, here
// named `caller`, and the `original` method. Plain `process` is always Node.js's global.

type Data = string | Uint8Array

/** Redirects `console`, `process.stdout` and `process.stderr` for calls from a simulated process. */
export function redirectOutput(): void {
  for (const name of ['log', 'info', 'warn', 'error', 'debug', 'trace', 'dir', 'table']) {
    redirectMethod(console, name, ({ process: caller, original }, ...values) => {
      if (caller.host.name !== scenarioHost) addToTimeline(caller, format(...values))
      // A test runner's console uses real timers and messages, so it must run outside the simulation.
      outside(() => original(...values))
    })
  }

  for (const stream of [process.stdout, process.stderr]) {
    redirectMethod(stream, 'write', ({ process: caller }, data: Data, ...rest) => {
      routeOutput(caller, stream, data)
      // The callback is always the last argument. True tells the writer that it need not wait for `drain`.
      callBack(rest.at(-1))
      return true
    })
  }
}

/** Loggers such as pino bypass the streams, and call `fs` with the file descriptors 1 and 2. This redirects those. */
export function redirectOutputDescriptors(): void {
  const streams = new Map<unknown, NodeJS.WriteStream>([
    [1, process.stdout],
    [2, process.stderr],
  ])

  for (const name of ['write', 'writeSync', 'writeFileSync']) {
    redirectMethod(fs, name, ({ process: caller, original }, fd: unknown, data: Data, ...rest: unknown[]) => {
      const stream = streams.get(fd)
      if (stream === undefined) return original(fd, data, ...rest)

      // For a buffer, the optional numeric arguments select the part to write.
      const [offset, length] = rest.filter((value) => typeof value === 'number')
      const part = typeof data === 'string' ? data : data.subarray(offset).subarray(0, length)
      routeOutput(caller, stream, part)

      // `write` reports the count to its callback, and `writeSync` returns it.
      const bytesWritten = Buffer.byteLength(part)
      callBack(rest.at(-1), bytesWritten, data)
      return bytesWritten
    })
  }

  // There is nothing to sync for simulated output.
  redirectMethod(fs, 'fsync', ({ original }, fd: unknown, done) =>
    streams.has(fd) ? callBack(done) : original(fd, done),
  )
}

/**
 * Tells a write's callback, if there is one, that the write has succeeded. `nextTick` keeps this within the current
 * simulated event. In a later event, the process might have crashed, and a logger at module level, which outlives the
 * process, would wait for its callback forever.
 */
function callBack(callback: unknown, ...results: unknown[]): void {
  if (typeof callback === 'function') process.nextTick(callback, null, ...results)
}

function routeOutput(caller: Process, stream: NodeJS.WriteStream, data: Data): void {
  if (caller.host.name === scenarioHost) outside(() => stream.write(data))
  else for (const line of Buffer.from(data).toString().split('\n')) addToTimeline(caller, line)
}

/**
 * Matches the fields `time`, `pid` and `hostname` of a JSON log line, which we remove. The timeline shows the time and
 * the host anyway, and pino's values are wrong: it read the real host name and process ID when it was loaded.
 *
 * The lookbehind at the end allows only one `{` before the match, so fields of nested objects are kept.
 */
const redundantFields = /"(?:time|pid|hostname)":(?:\d+|"[^"]*"),(?<=^\{[^{]*)/g

function addToTimeline(caller: Process, line: string): void {
  if (line === '') return

  const text = (): string => stripVTControlCharacters(line).replaceAll(redundantFields, '')
  machineOf(caller).site.timeline.note(caller.host.name, text, 'output')
}
