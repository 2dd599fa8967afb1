// Situations that the simulations of several blockchains share. A situation is a coverage goal: something that should
// happen in at least some runs. `whenever` tests a node's current state, and `onChange` compares a value before and
// after an event.

import type { ChainBlock, ChainNodeState, Equivocation } from '../../chain/index.ts'
import type { ParticipantNode, Situation } from '../../simulator/index.ts'
import { onChange, whenever } from '../simulation/situations.ts'

type AnyChain = ParticipantNode<ChainNodeState<ChainBlock, unknown>>

/** The IDs of the blocks in the node's current chain (`applied`), oldest first. */
export function blockIds({ state }: AnyChain): readonly string[] {
  return state.applied.map(({ id }) => id)
}

/** A node replaces a block of its chain with a different one. */
export const reorganization: Situation<AnyChain> = onChange('a reorganization', blockIds, (before, after) =>
  before.some((block, i) => after[i] !== undefined && after[i] !== block),
)

/** A node's chain includes a payment. That shows in the payer's account, whose `sequence` counts its payments. */
export const paymentInBlock: Situation<AnyChain> = whenever('a payment in a block', ({ state }) =>
  Object.values(state.ledger.accounts).some(({ sequence }) => sequence > 0),
)

/**
 * A node whose blocks can hold equivocations: evidence that a producer has signed two blocks for the same time slot.
 */
type PunishingChain = ParticipantNode<
  ChainNodeState<ChainBlock & { readonly equivocations: readonly Equivocation[] }, unknown>
>

/** A block includes evidence that a producer has signed two blocks for one slot. */
export const punishedBlocks: Situation<PunishingChain> = whenever(
  'a producer was caught with two blocks',
  ({ state }) => {
    // This runs after every event, so it looks only at the newest block. Most blocks are some node's newest for a
    // while.
    const head = state.tree.entries[state.applied.at(-1)?.id ?? '']
    return head !== undefined && head.block.equivocations.length > 0
  },
)
