import type { ApplyControl, Index } from '../../../core/index.ts'
import { ReplicatedStore, type Budget, type StoreContext } from '../../../store/index.ts'

/**
 * The production store, extended for simulated runs in two ways: applying a command takes simulated time, and a fault
 * can stall it.
 *
 * A member applies a command in steps. It calls `applyInSteps` for the first step, and `proceed` for each later one.
 * Both return true if the command needs a further step, and false once it is finished.
 */
export class SimulatedStore extends ReplicatedStore {
  /** Makes the member busy for the time that one step takes. */
  private readonly spendTime: () => void
  /** The number of faults that are stalling the store now. Several may overlap. */
  private stalls = 0
  /** The command that arrived during a stall, and the function that tells the member to proceed with it. */
  private heldBack: { readonly command: Parameters<ReplicatedStore['applyInSteps']>; resume(): void } | undefined

  /** `budget` limits the work of each command. Only Byzantine mode has one. */
  constructor(spendTime: () => void, budget: Budget | undefined) {
    // With one key per step, even a small deletion takes several steps, so that short runs exercise that code.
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
      if (this.stalls === 0) this.heldBack?.resume()
    }
  }

  override applyInSteps(
    index: Index,
    operations: Uint8Array,
    contexts: readonly StoreContext[] | undefined,
    control?: ApplyControl,
  ): boolean {
    // During a stall, hold the command back and report it as unfinished. `control.block` makes the member wait until
    // the returned function is called. A caller that passes no `control` cannot wait, so its command is applied anyway.
    if (this.stalls > 0 && control !== undefined) {
      this.heldBack = { command: [index, operations, contexts, control], resume: control.block('storage') }
      return true
    }

    this.spendTime()
    return super.applyInSteps(index, operations, contexts, control)
  }

  override proceed(control?: ApplyControl): boolean {
    // If a command was held back, its first step is still to come.
    const { heldBack } = this
    this.heldBack = undefined
    if (heldBack !== undefined) return this.applyInSteps(...heldBack.command)

    this.spendTime()
    return super.proceed(control)
  }
}
