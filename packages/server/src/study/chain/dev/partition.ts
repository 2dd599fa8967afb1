import { present, type NodeId } from 'synod/internal/core'
import { founders } from './commands.ts'

/**
 * How the user has split the network of `synod chain dev`. A healthy network is a partition with a single side. The
 * founders are the nodes with which the chain began, and the joiners are those that were added later.
 */
export class Partition {
  private readonly sides: readonly (readonly NodeId[])[]

  constructor(sides: readonly (readonly NodeId[])[]) {
    this.sides = sides
  }

  sideIndexOf(id: NodeId): number {
    return this.sides.findIndex((side) => side.includes(id))
  }

  /** The nodes on the same side as this one, including itself. */
  sideOf(id: NodeId): readonly NodeId[] {
    return this.sides.find((side) => side.includes(id)) ?? []
  }

  /**
   * The nodes that this one exchanges blocks with, including itself. Joiners hear of each other only through a founder,
   * so a joiner on a side without founders is alone.
   */
  connectedTo(id: NodeId): readonly NodeId[] {
    const side = this.sideOf(id)
    return side.some((peer) => founders.includes(peer)) ? side : [id]
  }

  /** A new node joins the side of the first founder. */
  get sideForJoiners(): readonly NodeId[] {
    return this.sideOf(present(founders[0], 'a chain has founders'))
  }

  withJoiner(id: NodeId): Partition {
    const joinedSide = this.sideForJoiners
    return new Partition(this.sides.map((side) => (side === joinedSide ? [...side, id] : side)))
  }
}
