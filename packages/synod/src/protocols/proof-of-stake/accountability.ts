// "Accountable safety" promises that if two conflicting blocks are both finalized, much of the stake can be punished
// ("slashed") for it. This is Casper's theorem 1. This file checks it in simulations, for stakes that change.
//
// Finalizing a block takes votes from two thirds of the stake on its branch. If two branches both get them, some
// validators have voted on both, and those are guilty. With fixed stakes, they hold at least a third of the total.
//
// But a validator that does not vote on a branch slowly loses its stake there, which is called a "leak". The two thirds
// are then taken of a smaller total, so the two groups of voters need not overlap as much. With T as the total stake at
// the block where the branches fork, the promise becomes:
//
//     3 × (guilty stake) + 2 × (innocent stake that leaked on one branch + that leaked on the other) ≥ T.
//
// To see why, call the guilty stake G, and the two leaks L1 and L2. The voters on the two branches together need at
// least ⅔ (T − L1) + ⅔ (T − L2). They have at most T + G, because only the guilty count twice. Rearranging gives the
// inequality above.
//
// For example, four validators have 30 each, so T is 120. Suppose that a partition separates two of them from the other
// two, and that nobody is guilty. Each side has 60, which is two thirds once the absent validators have leaked 30. So
// both sides can finalize, and the promise holds: 3 × 0 + 2 × (30 + 30) ≥ 120.
//
// A producer that was slashed for signing two blocks counts as guilty too, as it may be slashed on one branch only.

import type { BlockId, TreeEntry, WatchedChain } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchIn, totalOf, type Branch } from './branch.ts'
import { epochOf } from './duties.ts'
import type { ProofOfStakeOptions } from './options.ts'
import type { ProofOfStakeState } from './state.ts'
import { isOffence, type Vote } from './vote.ts'

/** The stakes that may explain a conflict. */
export interface Blame {
  /** The total stake at the fork. */
  readonly total: number
  /** The stake of the validators that can be slashed. */
  readonly guilty: number
  /** The stake that the other validators have lost for inactivity, added up over both branches. */
  readonly leaked: number
}

/** Two finalized blocks with the same parent. */
export interface Conflict extends Blame {
  readonly description: string
}

/** The branch whose votes first finalized a block. */
interface Finalization {
  readonly node: NodeId
  /** The block and its descendants up to the one with the deciding votes. */
  readonly blocks: readonly Block[]
  /**
   * The stakes on that branch after those votes were counted. A leak since then may have made them lower than the
   * stakes with which the votes were weighed.
   */
  readonly stakes: Branch['stakes']
}

/** Whether the inequality at the top of this file holds, so that the conflict does not contradict the theorem. */
export function isExplained({ total, guilty, leaked }: Blame): boolean {
  return 3 * guilty + 2 * leaked >= total
}

/**
 * Used by the invariant "accountable safety". Returns a function that takes a node after each event, and returns the
 * conflicts that this event has caused.
 */
export function watchConflicts(options: ProofOfStakeOptions): (node: WatchedChain<ProofOfStakeState>) => Conflict[] {
  /** The blocks that some node has finalized so far. */
  const seen = new Set<BlockId>()
  // For each block, its children that some node has finalized. A second child is a conflict.
  const finalChildren = new Map<BlockId, readonly Finalization[]>()

  return ({ id, state }) => {
    const conflicts: Conflict[] = []
    // `state.decided` lists the node's finalized blocks, oldest first. Skip those that were examined before.
    const firstNew = state.decided.findLastIndex((block) => seen.has(block)) + 1

    for (const block of state.decided.slice(firstNew)) {
      seen.add(block)
      const entry = entryIn(state, block)
      const fork = entryIn(state, entry.block.parent)
      const finalization = { node: id, ...finalizingBranch(state, entry, options) }

      const rivals = finalChildren.get(fork.block.id) ?? []
      finalChildren.set(fork.block.id, [...rivals, finalization])
      for (const rival of rivals) {
        const description = `${rival.node} and ${id} have different final blocks at height ${entry.height}`
        conflicts.push({ description, ...blameFor(fork.stakes, rival, finalization) })
      }
    }
    return conflicts
  }
}

function entryIn({ tree }: ProofOfStakeState, id: BlockId): TreeEntry<Block, Branch> {
  return present(tree.entries[id], 'the tree has the decided blocks and their descendants')
}

/**
 * Finds out how `finalEntry` was finalized. An entry is a block together with the state of its branch after it.
 *
 * Votes are carried by later blocks. So this tries those in the order in which they joined the node's tree (`arrival`),
 * until one's branch has enough votes. If none has, it returns the final block alone with its own stakes, so that no
 * later votes or leaks can excuse a conflict.
 */
function finalizingBranch(
  state: ProofOfStakeState,
  finalEntry: TreeEntry<Block, Branch>,
  options: ProofOfStakeOptions,
): Omit<Finalization, 'node'> {
  const later = Object.values(state.tree.entries).filter(({ height }) => height > finalEntry.height)

  for (const entry of later.toSorted((a, b) => a.arrival - b.arrival)) {
    // Time is divided into epochs. `checkpoints` names the epoch before the entry's, and then its own.
    const [, { epoch: ownEpoch }] = entry.checkpoints

    // Votes are counted when an epoch ends, so `branchIn` advances the entry's branch to the current epoch. Two epochs
    // after the entry's own, all its votes have been counted. Going further would only add leaks that played no part.
    const epoch = Math.min(epochOf(state.slot, options), ownEpoch + 2)
    const { finalized, stakes } = branchIn(epoch, entry, entry.block.id, options)
    const finalizedHeight = entryIn(state, finalized.root).height
    if (finalizedHeight < finalEntry.height) continue

    return { blocks: blocksBetween(state, finalEntry, entry), stakes }
  }
  return { blocks: [finalEntry.block], stakes: finalEntry.stakes }
}

/** The blocks from `ancestor` to `descendant`, including both, in no particular order. */
function blocksBetween(
  state: ProofOfStakeState,
  ancestor: TreeEntry<Block, Branch>,
  descendant: TreeEntry<Block, Branch>,
): Block[] {
  const blocks = [ancestor.block]
  let current = descendant
  while (current.height > ancestor.height) {
    blocks.push(current.block)
    current = entryIn(state, current.block.parent)
  }
  return blocks
}

/** Adds up the stake that is slashable, and the innocent stake that has leaked, on two conflicting branches. */
function blameFor(atFork: Branch['stakes'], first: Finalization, second: Finalization): Blame {
  const blocks = [...first.blocks, ...second.blocks]
  // A block carries votes directly, and also inside its `proofs`, which are pairs of conflicting votes.
  const votes = blocks.flatMap((block) => [...block.votes, ...block.proofs.flat()])
  // Its `equivocations` name the producers that have signed two blocks for one slot.
  const doubleProducers = blocks.flatMap(({ equivocations }) => equivocations.map(({ producer }) => producer))
  const culprits = new Set([...guiltyOf(votes), ...doubleProducers])

  let guilty = 0
  let leaked = 0
  for (const [id, stake] of Object.entries(atFork)) {
    if (culprits.has(id)) {
      guilty += stake
    } else {
      const leakedOnFirst = stake - (first.stakes[id] ?? 0)
      const leakedOnSecond = stake - (second.stakes[id] ?? 0)
      leaked += leakedOnFirst + leakedOnSecond
    }
  }
  return { total: totalOf(atFork), guilty, leaked }
}

/** The validators that have cast two conflicting votes. */
export function guiltyOf(votes: readonly Vote[]): ReadonlySet<NodeId> {
  const guilty = new Set<NodeId>()
  for (const [i, vote] of votes.entries()) {
    if (guilty.has(vote.validator)) continue
    const earlierVotes = votes.slice(0, i)
    if (earlierVotes.some((earlier) => isOffence([vote, earlier]))) guilty.add(vote.validator)
  }
  return guilty
}
