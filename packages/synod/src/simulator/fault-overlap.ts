import type { SimulatedNode } from './simulated-node.ts'
import type { World } from './world.ts'

/**
 * Tells whether a run's faults overlapped the protocol's work. The work begins with the first accepted input, and ends
 * with the last decision that is new to its node. Faults outside it test little, however many there are.
 */
export class FaultOverlap<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  /** The number of faults that had taken effect when the work began. Undefined until it does. */
  private faultsBeforeWork: number | undefined
  /** Whether a new decision has followed a fault. Undefined until the first decision. */
  private hasDecidedAfterFault: boolean | undefined

  constructor(world: World<Simulated>) {
    this.world = world
  }

  /** Call this for every accepted input. A node that is down at the first one counts as a fault during the work. */
  inputAccepted(): void {
    if (this.faultsBeforeWork !== undefined) return

    const { world } = this
    const downNodes = [...world.nodes.keys()].filter((id) => !world.isUp(id))
    this.faultsBeforeWork = this.countFaults() - downNodes.length
  }

  /** Call this when a node decides an index for the first time. */
  newDecision(): void {
    // A protocol that decides without an input has been working since its start.
    this.faultsBeforeWork ??= 0
    this.hasDecidedAfterFault ||= this.countFaults() > this.faultsBeforeWork
  }

  /**
   * Returns whether a fault took effect during the work. `isUnfinished` means that the work goes on, so every fault
   * since its beginning counts. Returns undefined if the protocol has finished without any decision, because the end of
   * its work is then unknown.
   */
  overlapped(isUnfinished: boolean): boolean | undefined {
    return isUnfinished ? this.countFaults() > (this.faultsBeforeWork ?? 0) : this.hasDecidedAfterFault
  }

  /** Clock skew is not counted, because it lasts for the whole run. */
  private countFaults(): number {
    let count = 0
    for (const [name, times] of this.world.fired) if (name !== 'skew') count += times
    return count
  }
}
