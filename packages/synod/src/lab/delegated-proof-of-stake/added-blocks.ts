// Helpers with which checks and coverage goals read the blocks of simulated nodes. In a node's state:
//
// - `tree.entries` holds an _entry_ for each block: the block, and what the node has derived from it, such as its
//   height.
// - `tree.arrivals` counts the blocks that have been added to the tree.
// - `applied` lists the blocks of the node's current chain, oldest first.
// - `open` lists the IDs of the blocks that are not final yet, on all branches, parents first.

import type { BlockId } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

export type Node = ParticipantNode<DelegatedProofOfStakeState>

/**
 * Returns a function to call with a node after each of its events. That function returns the node's blocks that no
 * earlier call has returned for any node, parents first. So each block of a run is returned once.
 */
export function trackNewBlocks(): (node: Node) => readonly Entry[] {
  const seen = new Set<BlockId>()
  const arrivalsAtLastCall = new Map<NodeId, number>()

  return ({ id, state: { tree, open, applied } }) => {
    // Most events add no block.
    if (arrivalsAtLastCall.get(id) === tree.arrivals) return []
    arrivalsAtLastCall.set(id, tree.arrivals)

    // Looking at `open` is not enough, because a block can become final in the very event in which it arrives. So the
    // unseen end of the node's chain is included too. No block is returned before its ancestors, whichever node it came
    // from, so the chain has no unseen block before its last seen one.
    const firstUnseenIndex = applied.findLastIndex((block) => seen.has(block.id)) + 1
    const candidateIds = new Set([...applied.slice(firstUnseenIndex).map((block) => block.id), ...open])
    const unseenIds = [...candidateIds].filter((blockId) => !seen.has(blockId))
    const entries = unseenIds.flatMap((blockId) => tree.entries[blockId] ?? [])

    for (const { block } of entries) seen.add(block.id)
    return entries
  }
}

export function entryIn({ tree }: DelegatedProofOfStakeState, id: BlockId): Entry {
  return present(tree.entries[id], 'the block is in the tree')
}

/**
 * Returns the last block of the node's chain. For an empty chain that is the genesis block, whose ID is the chain's.
 */
export function headOf(state: DelegatedProofOfStakeState): Entry {
  return entryIn(state, state.applied.at(-1)?.id ?? state.ledger.chain)
}

/**
 * Returns `tip` and its ancestors, newest first, as far as their height is above `floor`. The genesis is never
 * included.
 */
export function ancestry(state: DelegatedProofOfStakeState, tip: Entry, floor: number): Entry[] {
  const entries: Entry[] = []
  for (let entry = tip; entry.height > Math.max(0, floor); entry = entryIn(state, entry.block.parent))
    entries.push(entry)
  return entries
}
