import { replace } from '../node/redirect.ts'
import { machineOf } from '../os/machine.ts'
import type { Site } from '../os/machine.ts'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { sketch } from './sketch.ts'
import type { Call, Request, Text } from './timeline.ts'

// Helpers that record a library's calls in the timeline, the log of events that a failed simulation prints. They are
// used together, like this:
//
//     record(Client.prototype, 'get', (invocation) => {
//       const call = begin(invocation)
//       return settle(call, invocation.proceed(), textOfResult)
//     })

/** One call of a recorded method, which has not run yet. */
export interface Invocation<Self> {
  readonly self: Self
  readonly method: string
  /** The arguments. A recorder may replace them before it proceeds. */
  readonly values: unknown[]
  /** The simulated process that makes the call. */
  readonly process: Process
  /** What the machines of the simulation share, including the timeline. */
  readonly site: Site
  /** Runs the original method. */
  readonly proceed: () => unknown
}

/**
 * Wraps a method, so that calls from the test's simulated code go to `recorder` instead. Calls from cluster members,
 * and from outside the simulation, run as usual.
 */
export function record<Self extends object>(
  prototype: Self,
  method: keyof Self & string,
  recorder: (invocation: Invocation<Self>) => unknown,
): void {
  replace(
    prototype,
    method,
    (original) =>
      function (this: Self, ...values: unknown[]) {
        const process = running.getStore()
        const proceed = (): unknown => original.apply(this, values)
        if (process?.runsUserCode !== true) return proceed()

        return recorder({ self: this, method, values, process, site: machineOf(process).site, proceed })
      },
  )
}

/**
 * Returns a function that formats the call like source code, without trailing undefined arguments. Most timelines are
 * never printed, so `sketch` only copies the arguments now, and formats them when that function is called.
 */
export function callText(method: string, values: readonly unknown[]): () => string {
  const count = values.findLastIndex((value) => value !== undefined) + 1
  const argumentsText = sketch(...values.slice(0, count))
  return () => `${method}(${argumentsText()})`
}

/** Adds the call to the timeline. It counts as a read, unless `request` says otherwise. */
export function begin({ site, process, method, values }: Invocation<unknown>, request?: Partial<Request>): Call {
  return site.timeline.call(process, { method, isWrite: false, text: callText(method, values), ...request })
}

/**
 * Ends the call in the timeline when `promise` settles, and returns a promise with the same outcome.
 *
 * The recorded methods have many different result types, so this is loosely typed: `promise` is `unknown`, and the
 * parameter type `never` lets `describe` declare whichever result it expects.
 */
export function settle(
  call: Call,
  promise: unknown,
  describe: (result: never) => Text,
  onError?: (error: unknown) => void,
): Promise<unknown> {
  return (promise as Promise<never>).then(
    (result) => {
      call.returned(describe(result))
      return result
    },
    (error: unknown) => {
      onError?.(error)
      call.failed(error)
      throw error
    },
  )
}
