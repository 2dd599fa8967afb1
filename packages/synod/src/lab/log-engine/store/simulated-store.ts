import type { ApplyControl, Index } from '../../../core/index.ts'
import { ReplicatedStore, type Budget, type StoreContext } from '../../../store/index.ts'

/**
 * The production store as a simulated member runs it: every step of applying a command takes simulated time, and a
 * fault can stall it.
 *
 * The member begins a command with `applyInSteps`. That and `proceed` return true if the command is unfinished, in
 * which case the member calls `proceed` later. They return false once it is finished.
 */
export class SimulatedStore extends ReplicatedStore {
  /** Charges the member for one step, in simulated time. */
  private readonly spendTime: () => void
  /** The number of faults that currently stall the store. */
  private stalls = 0
  /** The command that arrived during a stall, and the function that tells the member to proceed with it. */
  private stalled: { readonly command: Parameters<ReplicatedStore['applyInSteps']>; resume(): void } | undefined

  /** `budget` limits the work of each command. Only Byzantine mode has one. */
  constructor(spendTime: () => void, budget: Budget | undefined) {
    // With one key per step, every deletion of several keys runs in steps.
    const keysPerStep = 1
    const defaultChecksum = undefined
    super(defaultChecksum, keysPerStep, budget)
    this.spendTime = spendTime
  }

  /**
   * Blocks the next command, as a state machine does that waits for its storage. The member keeps running. Returns a
   * function that ends the stall.
   */
  stall(): () => void {
    this.stalls++

    return () => {
      this.stalls--
      if (this.stalls === 0) this.stalled?.resume()
    }
  }

  override applyInSteps(
    index: Index,
    operations: Uint8Array,
    contexts: readonly StoreContext[] | undefined,
    control?: ApplyControl,
  ): boolean {
    // `control` lets the store make the member wait. A caller that passes none cannot wait, so it is not stalled.
    if (this.stalls > 0 && control !== undefined) {
      this.stalled = { command: [index, operations, contexts, control], resume: control.block('storage') }
      // The command is unfinished. When the stall ends, `resume` makes the member call `proceed`, which begins it.
      return true
    }

    this.spendTime()
    return super.applyInSteps(index, operations, contexts, control)
  }

  override proceed(control?: ApplyControl): boolean {
    const { stalled } = this
    this.stalled = undefined
    if (stalled !== undefined) return this.applyInSteps(...stalled.command)

    this.spendTime()
    return super.proceed(control)
  }
}
