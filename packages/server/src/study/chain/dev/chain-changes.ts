import type { BlockId } from 'synod/internal/chain'

/** A node's chain, from height 1 on. */
type Blocks = readonly { readonly id: BlockId }[]

export interface ChainDifference {
  /** The heights of the blocks that were undone, from the top down. */
  readonly undone: readonly number[]
  /** The new blocks, from the bottom up. */
  readonly added: readonly { readonly id: BlockId; readonly height: number }[]
}

/**
 * Works out how a node's chain has changed. A protocol says only that it has changed above some height, so this class
 * keeps a copy of the block IDs to compare with. If the copy is A B C, and the chain is now A X Y Z, then the heights 3
 * and 2 were undone, and X, Y and Z were added at the heights 2 to 4.
 */
export class ChainChanges {
  /** The block IDs of the chain as of the last difference. */
  private readonly known: BlockId[] = []
  /** Up to this height, the chain is still the same as `known`. Undefined if it has not changed at all. */
  private unchangedHeight: number | undefined

  /** Whether a change was noted since the last difference. */
  get hasPending(): boolean {
    return this.unchangedHeight !== undefined
  }

  /** Adds blocks from the node's disk, which must not count as new. Returns the IDs of all known blocks. */
  restore(blocks: Blocks): readonly BlockId[] {
    this.known.push(...blocks.map(({ id }) => id))
    return this.known
  }

  noteChangeAbove(height: number): void {
    this.unchangedHeight = Math.min(this.unchangedHeight ?? height, height)
  }

  /** Compares the current chain with the copy, and brings the copy up to date. */
  takeDifference(chain: Blocks): ChainDifference {
    let kept = Math.min(this.unchangedHeight ?? Infinity, this.known.length)
    this.unchangedHeight = undefined
    // The protocol may understate how much it has kept: at startup, it declares its whole chain as changed. So skip any
    // further blocks that match our copy.
    while (kept < chain.length && chain[kept]?.id === this.known[kept]) kept++

    const firstChangedHeight = kept + 1
    const undone = this.known.splice(kept).map((_, i) => firstChangedHeight + i)
    const added = chain.slice(kept).map(({ id }, i) => ({ id, height: firstChangedHeight + i }))
    for (const { id } of added) this.known.push(id)
    return { undone: undone.toReversed(), added }
  }
}
