import { replace } from '../node/redirect.ts'
import { machineOf } from '../os/machine.ts'
import type { Site } from '../os/machine.ts'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { sketch } from './sketch.ts'
import type { Call, Request, Text } from './timeline.ts'

// The tools with which the calls of the client and of `replicate()` are recorded in the timeline.

/** A call of a recorded method. */
export interface Invocation<Self> {
  readonly self: Self
  readonly method: string
  /** The arguments. A recorder may replace them before it proceeds. */
  readonly values: unknown[]
  readonly process: Process
  readonly site: Site
  /** Runs the original method. */
  readonly proceed: () => unknown
}

/** In the scenario and its processes, calls of the method go through `recorder`. */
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

/** The call as it would appear in source code, without trailing undefined arguments. */
export function callText(method: string, values: readonly unknown[]): () => string {
  const count = values.findLastIndex((value) => value !== undefined) + 1
  const given = sketch(...values.slice(0, count))
  return () => `${method}(${given()})`
}

/** Adds the call to the timeline. It counts as a read, unless `request` says otherwise. */
export function begin({ site, process, method, values }: Invocation<unknown>, request?: Partial<Request>): Call {
  return site.timeline.call(process, { method, isWrite: false, text: callText(method, values), ...request })
}

/**
 * Records the outcome of `promise` as that of the call, and passes it on. `describe` formats a result for the timeline.
 * The recorded methods have many types, so `promise` is `unknown`, and `describe` may take any type of result.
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
