import type { ApplyControl } from '../../../core/index.ts'
import { ReplicatedStore, type Budget } from '../../../store/index.ts'

/** The production store, in which every step of applying takes simulated time, and which a fault can stall. */
export class SimulatedStore extends ReplicatedStore {
  private readonly spendTime: () => void
  /** The number of faults that currently stall the store. */
  private stalls = 0
  /** The command that arrived during a stall, and the function that tells the member to proceed with it. */
  private stalled: { readonly command: Parameters<ReplicatedStore['applyInSteps']>; resume(): void } | undefined

  constructor(spendTime: () => void, budget: Budget | undefined) {
    // With a step size of 1, every deletion of several keys runs in steps.
    super(undefined, 1, budget)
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

  override applyInSteps(...command: Parameters<ReplicatedStore['applyInSteps']>): boolean {
    const [, , , control] = command
    if (this.stalls > 0 && control !== undefined) {
      this.stalled = { command, resume: control.block('storage') }
      return true
    }

    this.spendTime()
    return super.applyInSteps(...command)
  }

  override proceed(control?: ApplyControl): boolean {
    const { stalled } = this
    this.stalled = undefined
    if (stalled !== undefined) return this.applyInSteps(...stalled.command)

    this.spendTime()
    return super.proceed(control)
  }
}
