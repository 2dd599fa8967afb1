import { EventEmitter } from 'node:events'
import type { Process } from '../os/process.ts'
import { perProcess } from './per-process.ts'
import { redirectMethod } from './redirect.ts'

// Gives each simulated process its own listeners for the events of the global `process`. `redirectMethod` replaces a
// method only for calls from a simulated process, and passes that process to the replacement.

/**
 * Listeners for these events of the global `process` go to an emitter that belongs to the calling simulated process.
 *
 * `exit` is among them, but the simulation never emits it. A library such as pino adds a single `exit` listener for all
 * its instances, so the exit of one simulated process would close the loggers of the others too.
 */
const perProcessEvents = /^(SIG[A-Z\d]+|exit|beforeExit|uncaughtException|unhandledRejection)$/

/** Returns a simulated process's own emitter for its signals and uncaught errors. */
export const eventsOf: (process: Process) => EventEmitter = perProcess(() => new EventEmitter())

export function redirectProcessEvents(): void {
  const adders = ['on', 'once', 'addListener', 'prependListener', 'prependOnceListener'] as const
  const others = ['off', 'removeListener', 'removeAllListeners', 'listeners', 'rawListeners', 'listenerCount'] as const
  for (const name of [...adders, ...others, 'emit'] as const) {
    redirectMethod(globalThis.process, name, ({ process: caller, self, original }, ...values: unknown[]) => {
      const event = String(values[0])
      if (!perProcessEvents.test(event)) return original(...values)

      const events = eventsOf(caller)
      const result: unknown = Reflect.apply(events[name], events, values)
      // Methods such as `on` return their emitter for chaining, and the caller expects that to be the global `process`.
      return result === events ? self : result
    })
  }
}
