// Situations (coverage goals) that the simulated runs of several blockchains should reach.

import type { ChainBlock, ChainNodeState, Equivocation } from '../../chain/index.ts'
import type { ParticipantNode, Situation } from '../../simulator/index.ts'
import { onChange, whenever } from '../simulation/situations.ts'

type AnyChain = ParticipantNode<ChainNodeState<ChainBlock, unknown>>

/** The node's chain, from its first block on. */
export function blockIds({ state }: AnyChain): readonly string[] {
  return state.applied.map(({ id }) => id)
}

/** A node removes a block from its chain. */
export const reorganization: Situation<AnyChain> = onChange('a reorganization', blockIds, (before, after) =>
  before.some((block, i) => after[i] !== undefined && after[i] !== block),
)

/** An account's `sequence` counts its payments in the chain. */
export const paymentInBlock: Situation<AnyChain> = whenever('a payment in a block', ({ state }) =>
  Object.values(state.ledger.accounts).some(({ sequence }) => sequence > 0),
)

/** A block contains evidence that a producer signed two blocks for one slot. */
export const punishedBlocks: Situation<
  ParticipantNode<ChainNodeState<ChainBlock & { readonly equivocations: readonly Equivocation[] }, unknown>>
> = whenever('a producer was caught with two blocks', ({ state }) => {
  // Looking at the head alone is cheap enough for every event, and most blocks are some node's head for a while.
  const head = state.tree.entries[state.applied.at(-1)?.id ?? '']
  return head !== undefined && head.block.equivocations.length > 0
})
