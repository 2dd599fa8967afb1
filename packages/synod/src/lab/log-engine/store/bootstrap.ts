import type { MemberIdentity } from '../../../assembly/index.ts'
import { membersOf, simpleMembership, type Membership, type NodeId } from '../../../core/index.ts'
import { writeContact } from '../../../member/index.ts'
import type { SimulatedNode, World } from '../../../simulator/index.ts'
import type { StoreSettings } from '../tested-engine.ts'

/** Tells each member of a simulated run how to find its cluster, as an operator's configuration would. */
export class Bootstrap<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly initialNodes: readonly NodeId[]
  /** Whether the initial membership lists the ID of each member's disk. */
  private readonly areDisksNamed: boolean

  constructor(world: World<Simulated>, initialNodes: readonly NodeId[], { disksNamed }: StoreSettings) {
    this.world = world
    this.initialNodes = initialNodes
    this.areDisksNamed = disksNamed === true
  }

  /**
   * An initial node is given the initial membership. A node that is added later is given seed peers (`introducers`),
   * which are the members of the `newest` decided membership, if there is one yet.
   */
  optionsOf(id: NodeId, newest: Membership | undefined): Pick<MemberIdentity, 'membership' | 'introducers'> {
    if (this.initialNodes.includes(id)) return { membership: this.initialMembership() }

    const members = newest === undefined ? this.initialNodes : membersOf(newest)
    const peers = members.filter((other) => other !== id)
    // A simulated peer needs no address, so each one's is empty.
    return { introducers: Object.fromEntries(peers.map((peer) => [peer, ''])) }
  }

  private initialMembership(): Membership {
    const contacts: Record<NodeId, string> = {}
    for (const id of this.initialNodes) {
      const disk = this.namedDisk(id)
      if (disk !== undefined) contacts[id] = writeContact({ disk })
    }
    return simpleMembership(this.initialNodes, contacts)
  }

  /**
   * Returns the disk ID that the initial membership lists for a node, which is that of the node's first disk. Returns
   * undefined if it lists none, or if the disk was wiped since.
   */
  namedDisk(id: NodeId): string | undefined {
    const { world } = this
    const isNamed = this.areDisksNamed && this.initialNodes.includes(id)
    const firstDisk = 1
    return isNamed && !world.node(id).disk.suffered.has('wipe') ? world.diskIdOf(id, firstDisk) : undefined
  }
}
