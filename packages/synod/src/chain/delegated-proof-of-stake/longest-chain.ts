import type { BlockId } from '../block-tree.ts'

/**
 * What the fork choice rule compares. All heights are those of one branch, as of its last block. A block becomes final
 * in two stages. It is "proposed" once more than two thirds of the producers have confirmed it, and "irreversible" once
 * as many have built on a branch that shows it as proposed.
 */
export interface Rank {
  readonly height: number
  /** The height of the block that elected the branch's producers, so a later election has a higher term. Default: 0. */
  readonly term?: number
  /** The height up to which the branch proves blocks proposed. Default: 0. */
  readonly proposed?: number
  /** The height up to which the branch proves blocks irreversible. Default: 0. */
  readonly irreversible?: number
}

/** The block fields that the fork choice rule uses. */
export interface TurnBlock extends Rank {
  readonly id: BlockId
  readonly parent: BlockId
  /** The number of blocks that arrived before this one. */
  readonly arrival: number
}

/**
 * The fork choice rule of delegated proof of stake. Among the branches that contain the last irreversible block, it
 * returns the head of the best one by `compareBranches`, in which length is only the last criterion. If several are
 * equal, the first one seen wins. `blocks` must list parents first.
 */
export function longestAboveIrreversible(blocks: readonly TurnBlock[], irreversible: BlockId): BlockId {
  const descendants = new Set([irreversible])
  let head: TurnBlock | undefined

  for (const block of blocks) {
    if (descendants.has(block.parent)) descendants.add(block.id)
    if (!descendants.has(block.id)) continue
    if (head === undefined || isBetter(block, head)) head = block
  }
  return head?.id ?? irreversible
}

/** Whether `one` ranks higher, or ranks the same and arrived earlier. */
function isBetter(one: TurnBlock, other: TurnBlock): boolean {
  const lead = compareBranches(one, other)
  return lead === 0 ? one.arrival < other.arrival : lead > 0
}

/**
 * Positive if a node switches from `other` to `one`. It compares, in this order: the term, the proposed height, the
 * irreversible height, and the length. The proposed height outranks the length because other nodes may already have
 * decided the proposed block.
 */
export function compareBranches(one: Rank, other: Rank): number {
  const finalityLead = (one.irreversible ?? 0) - (other.irreversible ?? 0)
  // The first difference that is not 0 decides.
  return compareLocks(one, other) || finalityLead || one.height - other.height
}

/** What a producer commits to by signing a block: it builds on no branch that compares lower from then on. */
export type Lock = Pick<Rank, 'term' | 'proposed'>

/** Positive if `one` is the higher lock. The later term wins, and within one term, the higher proposed block. */
export function compareLocks(one: Lock, other: Lock): number {
  const termLead = (one.term ?? 0) - (other.term ?? 0)
  const proposedLead = (one.proposed ?? 0) - (other.proposed ?? 0)
  return termLead || proposedLead
}
