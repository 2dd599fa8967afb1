import type { SimulatedNode } from './simulated-node.ts'
import type { World } from './world.ts'

/**
 * Tells whether a run's faults overlapped the protocol's work. The work begins with the first accepted input, and ends
 * with the last decision that is new to its node. Faults outside it test little, however many there are.
 */
export class FaultOverlap<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  /** The number of faults that came before the work. Undefined until the work begins. */
  private faultsBeforeWork: number | undefined
  /** Whether a fault took effect between the beginning of the work and the latest decision. Undefined without one. */
  private hasDecidedAfterFault: boolean | undefined

  constructor(world: World<Simulated>) {
    this.world = world
  }

  /** Call this for every accepted input. The first one begins the work. */
  inputAccepted(): void {
    if (this.faultsBeforeWork !== undefined) return

    // A fault whose node is still down reaches into the work. So if three faults have taken effect, and one node is
    // still down, only two faults came before the work.
    const { world } = this
    const downNodes = [...world.nodes.keys()].filter((id) => !world.isUp(id))
    this.faultsBeforeWork = this.countFaults() - downNodes.length
  }

  /** Call this when a node decides an index for the first time. */
  newDecision(): void {
    // A protocol that decides without an input has been working since its start.
    this.faultsBeforeWork ??= 0
    this.hasDecidedAfterFault ||= this.hasFaultSinceWorkBegan()
  }

  /**
   * Returns whether a fault took effect during the work. `isUnfinished` says that the work was still going on when the
   * run ended. Returns undefined if the protocol has finished without any decision, because the end of its work is then
   * unknown.
   */
  overlapped(isUnfinished: boolean): boolean | undefined {
    return isUnfinished ? this.hasFaultSinceWorkBegan() : this.hasDecidedAfterFault
  }

  private hasFaultSinceWorkBegan(): boolean {
    return this.countFaults() > (this.faultsBeforeWork ?? 0)
  }

  /** The number of faults that have taken effect so far. Clock skew is left out, because it lasts for the whole run. */
  private countFaults(): number {
    let count = 0
    for (const [name, times] of this.world.fired) if (name !== 'skew') count += times
    return count
  }
}
