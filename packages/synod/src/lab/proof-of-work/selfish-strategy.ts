// Selfish mining for a simulated miner: it keeps its new blocks secret, and publishes them only when the public chain
// comes close, which wastes the other miners' work. `applied` is the miner's own chain, including the secret blocks,
// and its length is the chain's height. `tree.entries` has every block that the miner knows, on any branch, by its ID.

import type { BlockId } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block, Message, ProofOfWorkState } from '../../protocols/proof-of-work/index.ts'

/** The state of a miner that may withhold blocks. */
export interface SelfishState extends ProofOfWorkState {
  /** The blocks that a selfish miner has published. Undefined for an honest miner. */
  shown?: BlockId[]
}

/** The blocks at the end of a selfish miner's chain that no other node knows, the oldest first. */
export function withheldBlocks({ applied, tree, shown }: SelfishState, self: NodeId): readonly Block[] {
  if (shown === undefined) return []

  const blocks = applied.flatMap(({ id }) => tree.entries[id]?.block ?? [])
  return blocks.filter(({ id, producer }) => producer === self && !shown.includes(id))
}

/** Whether a message would reveal a withheld block. */
export function revealsWithheld(message: Message, state: SelfishState, self: NodeId): boolean {
  const withheld = new Set(withheldBlocks(state, self).map(({ id }) => id))
  if (message.type === 'head') return withheld.has(message.id)
  return message.type === 'blocks' && message.blocks.some(({ id }) => withheld.has(id))
}

/** The height of the longest public chain. */
export function publicHeight(state: SelfishState, self: NodeId): number {
  const withheld = new Set(withheldBlocks(state, self).map(({ id }) => id))
  const known = Object.entries(state.tree.entries).filter(([id]) => !withheld.has(id))
  return Math.max(...known.map(([, { height }]) => height))
}

/**
 * Returns the blocks that a selfish miner publishes after a new block (Eyal and Sirer 2014, algorithm 1). `isOwn` is
 * true if it mined that block, and false if the public chain has grown.
 */
export function blocksToPublish(state: SelfishState, self: NodeId, isOwn: boolean): readonly Block[] {
  const withheld = withheldBlocks(state, self)
  const publicTipHeight = publicHeight(state, self)

  if (isOwn) {
    // A new block stays secret, unless it decides a race between two public branches. Then it is published at once:
    //
    //     a ─ b ─ new        `new` is the only secret block.
    //     └── c              Its parent b has a public rival c at the same height.
    const ownPublicTipId = withheld[0]?.parent
    const isInRace = Object.values(state.tree.entries).some(
      ({ height, block }) => height === publicTipHeight && block.id !== ownPublicTipId,
    )
    return isInRace && withheld.length === 1 ? withheld : []
  }

  const ownHeight = state.applied.length
  const lead = ownHeight - publicTipHeight

  // If the others have come within one block, this is the last chance to win with the withheld blocks.
  if (lead <= 1) return withheld

  // With a safe lead, publish only enough blocks to match the public chain, and keep the last `lead` of them secret.
  return withheld.slice(0, Math.max(0, withheld.length - lead))
}
