import type { BlockId } from '../block-tree.ts'

/** The block fields that the fork choice rule uses. */
export interface TurnBlock {
  readonly id: BlockId
  readonly parent: BlockId
  readonly height: number
  /** The number of blocks that arrived before this one. */
  readonly arrival: number
  /** The height up to which its branch proves blocks proposed. Default: 0. */
  readonly proposed?: number
  /** The height up to which its branch proves blocks irreversible. Default: 0. */
  readonly irreversible?: number
}

/**
 * The fork choice rule of delegated proof of stake. Among the branches that contain the last irreversible block, the
 * one with the highest proposed block wins, because other nodes may already have decided that block. Ties go to the
 * highest irreversible block, then to the longest branch, and then to the first seen. `blocks` must list parents first.
 */
export function longestAboveIrreversible(blocks: readonly TurnBlock[], irreversible: BlockId): BlockId {
  const above = new Set([irreversible])
  let head: TurnBlock | undefined
  for (const block of blocks) {
    if (above.has(block.parent)) above.add(block.id)
    if (!above.has(block.id)) continue
    if (head === undefined || isBetter(block, head)) head = block
  }
  return head?.id ?? irreversible
}

function isBetter(one: TurnBlock, other: TurnBlock): boolean {
  return (compareBranches(one, other) || other.arrival - one.arrival) > 0
}

type Tip = Pick<TurnBlock, 'proposed' | 'irreversible' | 'height'>

/** Positive if a node switches from `other` to `one`. */
export function compareBranches(one: Tip, other: Tip): number {
  const lead = (one.proposed ?? 0) - (other.proposed ?? 0) || (one.irreversible ?? 0) - (other.irreversible ?? 0)
  return lead || one.height - other.height
}
