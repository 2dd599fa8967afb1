// Reads the block trees of simulated producers, for the checks and coverage goals. In a node's state, `applied` is its
// chain, `open` lists the blocks that are not final yet, and `tree.arrivals` counts all blocks that it has added.

import type { BlockId } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

export type Node = ParticipantNode<DelegatedProofOfStakeState>

/** Returns a function that lists a node's blocks that no node of the run has had before, parents first. */
export function newBlocks(): (node: Node) => readonly Entry[] {
  const seen = new Set<BlockId>()
  const lastCount = new Map<NodeId, number>()

  return ({ id, state: { tree, open, applied } }) => {
    if (lastCount.get(id) === tree.arrivals) return []
    lastCount.set(id, tree.arrivals)

    // A block can be decided in the event in which it arrives, and is then no longer open.
    const firstNew = applied.findLastIndex((block) => seen.has(block.id)) + 1
    const ids = new Set([...applied.slice(firstNew).map((block) => block.id), ...open])
    const unseenIds = [...ids].filter((blockId) => !seen.has(blockId))
    const entries = unseenIds.flatMap((blockId) => tree.entries[blockId] ?? [])

    for (const { block } of entries) seen.add(block.id)
    return entries
  }
}

export function entryIn({ tree }: DelegatedProofOfStakeState, id: BlockId): Entry {
  return present(tree.entries[id], 'the block is in the tree')
}

export function headOf(state: DelegatedProofOfStakeState): Entry {
  return entryIn(state, state.applied.at(-1)?.id ?? state.ledger.chain)
}

/** The block and its ancestors above `floor`, newest first. */
export function ancestry(state: DelegatedProofOfStakeState, tip: Entry, floor: number): Entry[] {
  const entries: Entry[] = []
  for (let entry = tip; entry.height > Math.max(0, floor); entry = entryIn(state, entry.block.parent))
    entries.push(entry)
  return entries
}
