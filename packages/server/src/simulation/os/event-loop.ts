import { setImmediate } from 'node:timers'
import { Schedule } from 'synod/internal/simulator'
import { restoreExitCode } from './exit-code.ts'

/** Node.js's own function, taken before a simulation or a test's fake timers can replace it. */
const realSetImmediate = setImmediate

/** After this many simulated callbacks, the simulation lets other work run, such as that of the test runner. */
const callbacksPerBatch = 256

/**
 * Runs the events of one simulation in the order of their world times. World time is the simulation's true clock, in
 * milliseconds since its start. It jumps from one event to the next, and each machine's own clock may drift from it.
 *
 * Some events call a program's code, for example when a timer fires. Such a callback may resolve promises, and their
 * reactions must run before the next event does. A plain loop would not allow that. We therefore run each callback in a
 * real immediate of its own: between two immediates, Node.js runs all pending promise reactions and `nextTick` calls.
 */
export class EventLoop {
  /** The simulation whose batch of events is running. It is undefined between batches. */
  static current: EventLoop | undefined
  /** The queue of future events. */
  readonly schedule: Schedule = new Schedule()
  /** The number of callbacks so far. A simulated process increments it whenever it runs one. */
  callbacks = 0
  /** The sum of the times of all callbacks. Comparing it between two runs shows whether a callback has moved. */
  checksum = 0
  /** The first failure, which ends the simulation, with the name of the process in which it happened. */
  failure: { readonly error: unknown; readonly process: string | undefined } | undefined
  private isOver = false

  get now(): number {
    return this.schedule.now
  }

  fail(error: unknown, process?: string): void {
    if (!this.isOver) this.failure = { error, process }
    this.stop()
  }

  stop(): void {
    this.isOver = true
  }

  /** Runs the events, and resolves after `stop` or `fail`. Aborting the signal fails the simulation. */
  async run(signal?: AbortSignal): Promise<void> {
    while (!this.isOver) {
      for (let i = 0; i < callbacksPerBatch; i++) realSetImmediate(this.step)
      // Immediates run in order, so this one comes after the whole batch.
      await new Promise((resolve) => realSetImmediate(resolve))

      // Other code runs next. It must see neither this simulation nor the `process.exitCode` of a simulated process.
      EventLoop.current = undefined
      restoreExitCode()
      if (signal?.aborted === true) this.fail(signal.reason)
    }
  }

  /**
   * Runs events up to and including the first that calls a program's code. Other events, such as a packet's arrival,
   * resolve no promises, so they can share an immediate.
   */
  private readonly step = (): void => {
    const callbacksBefore = this.callbacks
    EventLoop.current = this

    try {
      while (!this.isOver && this.callbacks === callbacksBefore) {
        // `Infinity` means that the next event runs however far in the future it lies.
        const hadEvent = this.schedule.step(Infinity)
        if (!hadEvent) this.stop()
      }
      this.checksum += this.now
    } catch (error) {
      this.fail(error)
    }
  }
}
