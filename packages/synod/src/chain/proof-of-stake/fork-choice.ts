// The fork choice rule of proof of stake: which block is the head, given the validators' latest votes. A checkpoint is
// "justified" once two thirds of the stake have voted for it, and "finalized" once they have also voted from it to the
// next. As in Ethereum, a field named `root` holds the ID of a block, and has nothing to do with the root of a tree.

import type { BlockId } from '../block-tree.ts'
import type { NodeId } from '../../core/index.ts'

/** An epoch and its boundary block on some branch. Finality votes refer only to checkpoints. */
export interface Checkpoint {
  readonly epoch: number
  readonly root: BlockId
}

/** The block fields that the fork choice rule uses. */
export interface VotedBlock {
  readonly id: BlockId
  readonly parent: BlockId
  /** The latest finalized checkpoint, according to the votes in this block and its ancestors. */
  readonly finalized: Checkpoint
  /**
   * The latest justified checkpoint, according to the same votes. Without it, the block is assumed to agree with the
   * node's justified checkpoint. The node may then choose a branch that does not, and cast conflicting votes there.
   */
  readonly justified?: Checkpoint
}

/** The latest vote of a validator. */
export interface LatestVote {
  /** The head that it voted for. */
  readonly root: BlockId
  readonly targetEpoch: number
}

/** Everything that the choice of the head depends on. */
export interface ForkChoice {
  /** The candidate blocks, parents first. */
  readonly blocks: readonly VotedBlock[]
  /** The checkpoint at which the search starts. */
  readonly justified: Checkpoint
  readonly finalized: Checkpoint
  readonly votes: Readonly<Record<NodeId, LatestVote>>
  /** The weight of each validator's vote. It is zero or absent for a validator that has equivocated. */
  readonly stakes: Readonly<Record<NodeId, number>>
  /** The proposer boost: extra weight for the current slot's first timely block, until the slot ends. */
  readonly boost?: { readonly root: BlockId; readonly weight: number }
}

/**
 * Chooses the head. Starting at the justified checkpoint, it repeatedly takes the child whose subtree has the most
 * stake, and the larger ID in a tie. For example, with each block's votes in parentheses:
 *
 * ```text
 * justified ← a (0) ← b (2)
 *     ↑       ↑
 *     d (4)   c (3)
 * ```
 *
 * The subtree of a weighs 5 and beats d, and then c beats b. So the head is c, although d has more votes of its own.
 *
 * Branches that conflict with the finalized checkpoint, or have a different justified one, are excluded regardless of
 * weight. This rule is LMD-GHOST, filtered by FFG (Buterin and others, "Combining GHOST and Casper", 2020, §4).
 */
export function heaviestHead(choice: ForkChoice): BlockId {
  const tree = indexBlocks(choice)
  const { ids, parents, indexes } = tree
  const weights = subtreeWeights(tree, choice)
  const eligible = eligibleBlocks(tree, choice)

  const isHeavier = (one: number, other: number): boolean => {
    const weight = weights[one] ?? 0
    const otherWeight = weights[other] ?? 0
    if (weight !== otherWeight) return weight > otherWeight
    return (ids[one] ?? '') > (ids[other] ?? '')
  }

  // For each block, find its heaviest eligible child.
  const heaviestChild = new Int32Array(ids.length).fill(none)
  for (const [block, parent] of parents.entries()) {
    if (parent === none || eligible[block] === 0) continue
    const other = heaviestChild[parent] ?? none
    if (other === none || isHeavier(block, other)) heaviestChild[parent] = block
  }

  // Descend from the justified checkpoint, always to the heaviest child, until there is none.
  let head = indexes.get(choice.justified.root) ?? none
  for (let next = head; next !== none; next = heaviestChild[next] ?? none) head = next
  return ids[head] ?? choice.justified.root
}

/** The index that stands for no block. */
const none = -1

/**
 * The block tree with its blocks numbered from 0, parents first. Without finality, the tree can grow for weeks, and
 * lookups by ID become slow, so the traversals use these indexes and arrays instead.
 */
interface IndexedTree {
  /** The ID of the block at each index. */
  readonly ids: readonly BlockId[]
  /** The index of the parent of the block at each index, or `none` for the oldest block. */
  readonly parents: readonly number[]
  /** The index of each block, by ID. */
  readonly indexes: ReadonlyMap<BlockId, number>
}

function indexBlocks({ blocks }: ForkChoice): IndexedTree {
  const ids: BlockId[] = []
  const parents: number[] = []
  const indexes = new Map<BlockId, number>()

  const add = (id: BlockId, parent: number): number => {
    const index = ids.length
    ids.push(id)
    parents.push(parent)
    indexes.set(id, index)
    return index
  }

  for (const { id, parent } of blocks) {
    // The first block's parent may not be in `blocks`.
    const parentIndex = indexes.get(parent) ?? add(parent, none)
    add(id, parentIndex)
  }
  return { ids, parents, indexes }
}

/** The stake behind each block and its descendants. */
function subtreeWeights({ parents, indexes }: IndexedTree, { votes, stakes, boost }: ForkChoice): Float64Array {
  const weights = new Float64Array(parents.length)
  const add = (block: number | undefined, weight: number): void => {
    if (block !== undefined && block !== none) weights[block] = (weights[block] ?? 0) + weight
  }

  for (const [validator, { root }] of Object.entries(votes)) add(indexes.get(root), stakes[validator] ?? 0)
  if (boost !== undefined) add(indexes.get(boost.root), boost.weight)

  // Children follow their parents, so one backward pass adds each subtree's weight to its parent.
  for (let block = parents.length - 1; block >= 0; block--) add(parents[block], weights[block] ?? 0)
  return weights
}

/** Marks with 1 each block that is consistent with the finalized and justified checkpoints, and its ancestors. */
function eligibleBlocks(tree: IndexedTree, { blocks, finalized, justified }: ForkChoice): Uint8Array {
  const { parents, indexes } = tree
  const descendsFromFinalized = subtreeOf(tree, finalized.root)
  // Epoch 0 is the start of the chain, with which nothing conflicts.
  const isNothingFinalized = finalized.epoch === 0

  const eligible = new Uint8Array(parents.length)
  for (const { id, finalized: branchFinalized, justified: branchJustified = justified } of blocks) {
    const block = indexes.get(id) ?? none
    // A branch's own finalized epoch may be lower than the node's, because the votes that finalized the later
    // checkpoint may be in another branch.
    const extendsFinalized = descendsFromFinalized[block] === 1 && branchFinalized.epoch <= finalized.epoch
    const keepsFinality = isNothingFinalized || extendsFinalized
    if (keepsFinality && isSame(branchJustified, justified)) eligible[block] = 1
  }

  // The ancestors of an eligible block are eligible too.
  for (let block = parents.length - 1; block >= 0; block--) {
    const parent = parents[block] ?? none
    if (eligible[block] === 1 && parent !== none) eligible[parent] = 1
  }
  return eligible
}

/** Marks with 1 the block with this ID, and its descendants. */
function subtreeOf({ parents, indexes }: IndexedTree, id: BlockId): Uint8Array {
  const isInSubtree = new Uint8Array(parents.length)
  const top = indexes.get(id)
  if (top !== undefined) isInSubtree[top] = 1

  // Parents come first, so one forward pass is enough.
  for (const [block, parent] of parents.entries()) if (isInSubtree[parent] === 1) isInSubtree[block] = 1
  return isInSubtree
}

export function isSame(one: Checkpoint, other: Checkpoint): boolean {
  return one.epoch === other.epoch && one.root === other.root
}

/** Returns a validator's latest vote. Only a vote for a later epoch replaces the known one. */
export function laterVote(known: LatestVote | undefined, vote: LatestVote): LatestVote {
  return known === undefined || vote.targetEpoch > known.targetEpoch ? vote : known
}
