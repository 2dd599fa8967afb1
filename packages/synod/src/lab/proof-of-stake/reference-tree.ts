import type { BlockId, Checkpoint, TreeEntry } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import type { Block, Branch, ProofOfStakeOptions, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import { textOf } from './conflicting-votes.ts'
import { justifiedOf, referenceAfter, referenceGenesis, referenceIn, type ReferenceBranch } from './reference-branch.ts'
import { leaderAt } from './reference-leader.ts'

type Entry = TreeEntry<Block, Branch>

/**
 * An independent, simple implementation of proof of stake's rules for a tree of blocks: who leads each slot, and which
 * block is the head. The simulator's checks compare the protocol with it. An instance serves one run.
 *
 * Time is divided into _slots_, each with one leader that may produce a block, and the slots are grouped into _epochs_.
 * A _checkpoint_ is an epoch together with a block. Enough votes make a checkpoint _justified_, and later _finalized_.
 * Checkpoints and votes name their block in a field called `root`.
 *
 * Each block has a `ReferenceBranch`, its _branch_ for short. That is the result of applying the block's ancestors and
 * the block itself: the stakes, and the justified and finalized checkpoints.
 *
 * The methods take a node's `state` only to look up what that node knows, such as its blocks and the votes it has seen.
 */
export class ReferenceTree {
  private readonly options: ProofOfStakeOptions
  /** The cached results of `branchOf`. */
  private readonly branches = new Map<BlockId, ReferenceBranch | string>()

  constructor(options: ProofOfStakeOptions) {
    this.options = options
  }

  /**
   * Returns the branch that ends in this block, or a description of the rule that it breaks. It recurses through the
   * ancestors that are not cached yet, so callers should ask for parents before their children.
   */
  branchOf(state: ProofOfStakeState, id: BlockId): ReferenceBranch | string {
    const branch = this.branches.get(id) ?? this.derive(state, id)
    this.branches.set(id, branch)
    return branch
  }

  private derive(state: ProofOfStakeState, id: BlockId): ReferenceBranch | string {
    const { options } = this
    const genesisId = state.ledger.chain
    if (id === genesisId) return referenceGenesis(id, options)

    const { block } = entryIn(state, id)
    if (block.producer !== leaderAt(block.slot, genesisId, options)) return 'its producer is not the leader'
    if (block.slot <= entryIn(state, block.parent).block.slot) return 'its slot is not after that of its parent'
    if (block.payments.length > options.paymentsMax) return 'it has too many payments'

    // A block with an invalid ancestor is invalid for the same reason. Otherwise, apply it to its parent's branch.
    const parentBranch = this.branchOf(state, block.parent)
    if (typeof parentBranch === 'string') return parentBranch
    return referenceAfter(parentBranch, block, options)
  }

  /** The block's branch as it would be in a later epoch, if no further block were added. */
  branchAsOfEpoch(epoch: number, state: ProofOfStakeState, id: BlockId): ReferenceBranch {
    const branch = this.branchOf(state, id)
    if (typeof branch === 'string') throw new Error(`block ${id} is invalid: ${branch}`)
    return referenceIn(epoch, branch, this.options)
  }

  /**
   * The block's branch as of the node's current epoch. A vote is counted only when an epoch ends, so this may have a
   * later justified checkpoint than `branchOf`. Two epochs after the block, all votes in its branch have been counted,
   * so there is no need to advance further.
   */
  branchAsOfNow(state: ProofOfStakeState, id: BlockId): ReferenceBranch {
    const { slotsPerEpoch } = this.options
    const currentEpoch = Math.floor(state.slot / slotsPerEpoch)
    const blockEpoch = Math.floor(entryIn(state, id).block.slot / slotsPerEpoch)
    return this.branchAsOfEpoch(Math.min(currentEpoch, blockEpoch + 2), state, id)
  }

  /**
   * Returns the head that the fork choice rule selects. From the finalized block, it descends to the child whose
   * subtree has the most votes. It considers only _viable_ blocks: the tips (blocks without children) whose branch has
   * the latest justified checkpoint, and the ancestors of those tips.
   *
   * In this example, each number is the stake that votes for the block itself:
   *
   *   finalized ── A (0) ── B (3)
   *            │        └── C (2)
   *            └── D (4)
   *
   * If all tips are viable, A's subtree outweighs D by 5 to 4, and the head is B. If only C and D are, the head is C.
   */
  head(state: ProofOfStakeState): BlockId {
    const finalizedBlock = state.finalized.root
    const children = childrenBelow(finalizedBlock, state)

    const tips = [...children].flatMap(([id, childIds]) => (childIds.length === 0 ? [id] : []))
    const { justified, viableTips } = this.latestJustified(state, tips)

    return heaviestViableTip(finalizedBlock, children, viableTips, this.directWeights(state, justified))
  }

  /**
   * Returns the latest checkpoint that the branch of any tip has justified, and the tips whose branches have it. Within
   * one epoch, the checkpoint with the larger block ID counts as the later one.
   */
  private latestJustified(
    state: ProofOfStakeState,
    tips: readonly BlockId[],
  ): { justified: Checkpoint; viableTips: BlockId[] } {
    const justifiedBy = (tip: BlockId): Checkpoint => justifiedOf(this.branchAsOfNow(state, tip))
    const ranked = tips.map(justifiedBy).toSorted((a, b) => a.epoch - b.epoch || (a.root < b.root ? -1 : 1))
    const justified = present(ranked.at(-1), 'a tree has a tip')

    const viableTips = tips.filter((tip) => textOf(justifiedBy(tip)) === textOf(justified))
    return { justified, viableTips }
  }

  /**
   * The weight that each block has by itself, without its descendants. That is the stake of the validators whose latest
   * vote is for the block, plus a bonus for a timely new block (the "proposer boost").
   */
  private directWeights(state: ProofOfStakeState, justified: Checkpoint): Map<BlockId, number> {
    const weights = new Map<BlockId, number>()
    const add = (id: BlockId, weight: number): void => {
      weights.set(id, (weights.get(id) ?? 0) + weight)
    }

    // Votes are weighted by the stakes as they were at the justified block.
    const { stakes } = entryIn(state, justified.root)
    let total = 0
    for (const [id, stake] of Object.entries(stakes)) {
      // A validator has no weight if the node has a proof that it has cast conflicting votes.
      if (id in state.proofs) continue
      total += stake
      const latestVote = state.latest[id]
      if (latestVote !== undefined) add(latestVote.root, stake)
    }

    // The block that arrived in time in the current slot gets the boost, which is a fraction of one slot's stake.
    const stakePerSlot = total / this.options.slotsPerEpoch
    if (state.timely?.slot === state.slot) add(state.timely.root, stakePerSlot * this.options.boost)
    return weights
  }
}

/** Descends from `root`, always to the viable child with the heaviest subtree. The larger ID wins a tie. */
function heaviestViableTip(
  root: BlockId,
  children: ReadonlyMap<BlockId, readonly BlockId[]>,
  viableTips: readonly BlockId[],
  directWeights: ReadonlyMap<BlockId, number>,
): BlockId {
  const viable = new Set(viableTips)
  const subtreeWeights = new Map(directWeights)
  const weightOf = (id: BlockId): number => subtreeWeights.get(id) ?? 0

  // In reverse order, each block comes after its children. So one pass adds up the weight of each subtree, and marks
  // the ancestors of the viable tips.
  for (const [id, childIds] of [...children].toReversed()) {
    for (const child of childIds) subtreeWeights.set(id, weightOf(id) + weightOf(child))
    if (childIds.some((child) => viable.has(child))) viable.add(id)
  }

  let head = root
  for (;;) {
    const choices = (children.get(head) ?? []).filter((id) => viable.has(id))
    const best = choices.toSorted((a, b) => weightOf(a) - weightOf(b) || (a < b ? -1 : 1)).at(-1)
    if (best === undefined) return head
    head = best
  }
}

/** Maps `ancestor` and each of its descendants to their children. Parents come before their children in the map. */
function childrenBelow(ancestor: BlockId, state: ProofOfStakeState): Map<BlockId, BlockId[]> {
  const children = new Map<BlockId, BlockId[]>([[ancestor, []]])

  // `open` lists the blocks that are not final yet, parents first. So if a block's parent is not in the map by now, the
  // block does not descend from `ancestor`.
  for (const id of new Set(state.open)) {
    const siblings = children.get(state.tree.entries[id]?.block.parent ?? '')
    if (siblings === undefined) continue
    siblings.push(id)
    children.set(id, [])
  }
  return children
}

export function entryIn({ tree }: ProofOfStakeState, id: BlockId): Entry {
  return present(tree.entries[id], 'the block is in the tree')
}
