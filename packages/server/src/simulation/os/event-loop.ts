import { setImmediate } from 'node:timers'
import { Schedule } from 'synod/internal/simulator'
import { restoreExitCode } from './exit-code.ts'

/** Node.js's own function, taken before a simulation or a test's fake timers can replace it. */
const realSetImmediate = setImmediate

/** The number of callbacks that run before the real event loop, and with it the test runner, gets a turn. */
const callbacksPerBatch = 256

/**
 * Runs the events of one simulation in the order of their world times. World time is the simulation's true clock, in
 * milliseconds since its start. It jumps from one event to the next, and each machine's own clock may drift from it.
 *
 * Each callback gets a real immediate of its own, because Node.js runs all pending promise reactions and `nextTick`
 * callbacks between two immediates.
 */
export class EventLoop {
  /** The simulation whose events are running. It is undefined while the real event loop has its turn. */
  static current: EventLoop | undefined
  readonly schedule: Schedule = new Schedule()
  /** The number of callbacks that processes have run. */
  callbacks = 0
  /** The sum of the times of all callbacks. It differs between two runs if one callback has moved. */
  checksum = 0
  /** The first failure. It ends the simulation. */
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
      await new Promise((resolve) => realSetImmediate(resolve))

      EventLoop.current = undefined
      restoreExitCode()
      if (signal?.aborted === true) this.fail(signal.reason)
    }
  }

  /**
   * Runs events until one of them has called a process's code. Others, such as a packet's arrival, need no immediate.
   */
  private readonly step = (): void => {
    const { callbacks } = this
    EventLoop.current = this

    try {
      while (!this.isOver && this.callbacks === callbacks) {
        const hadEvent = this.schedule.step(Infinity)
        if (!hadEvent) this.stop()
      }
      this.checksum += this.now
    } catch (error) {
      this.fail(error)
    }
  }
}
