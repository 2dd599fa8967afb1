import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { entryIn, trackNewBlocks, type Node } from './added-blocks.ts'
import { isSameSet } from './election-checks.ts'

// Situations are coverage goals: things that should happen in at least some simulated runs. Those here concern
// delegated proof of stake, in which stakeholders elect a "schedule" of producers, who take turns, one time slot each.
//
// With each block, its producer confirms the heights from `confirmsFrom` up to the block's own. For example, a producer
// whose previous block had height 4 confirms 5 to 7 with a block at height 7. A height that a quorum has confirmed is
// `proposed`, which is the step before it becomes final.
//
// An `Entry` is a block together with what a node has derived from the block and its ancestors, such as `proposed`.

/** Returns a situation that is reached if `holds` is true for any block of a run. Each block is tested once. */
function inSomeBlock(
  name: string,
  holds: (entry: Entry, parent: Entry, state: DelegatedProofOfStakeState) => boolean,
): Situation<Node> {
  return {
    name,
    watch: () => {
      const newBlocksOf = trackNewBlocks()
      return (node) =>
        newBlocksOf(node).some((entry) => holds(entry, entryIn(node.state, entry.block.parent), node.state))
    },
  }
}

/**
 * Whether the producer has skipped heights between its previous block on this branch and those that it now confirms. It
 * does that when it has confirmed those heights on another branch.
 */
function hasLeftGap({ block }: Entry, parent: Entry): boolean {
  // `last` describes each producer's latest block on the branch.
  const previous = parent.last[block.producer]
  return previous !== undefined && block.confirmsFrom > previous.height + 1
}

/** The situations around elections and finality that simulated runs of delegated proof of stake should reach. */
export const electionSituations: readonly Situation<Node>[] = [
  // `electedAt` is the height of the block that elected the current producers. Above 0, they are not the initial ones.
  inSomeBlock('another schedule', (entry) => (entry.electedAt ?? 0) > 0),
  // `nominated` holds the winners of the vote, until they have shown that they run.
  inSomeBlock(
    'finality continues while an absent name is nominated',
    ({ nominated = [], irreversible }, parent) =>
      irreversible > parent.irreversible && nominated.some((id) => id.startsWith('absent')),
  ),
  inSomeBlock(
    'a later vote replaces the nominees',
    ({ nominated }, parent) =>
      nominated !== undefined && parent.nominated !== undefined && !isSameSet(nominated, parent.nominated),
  ),
  // `next` holds newly elected producers, which wait until the block that elected them, at `next.height`, is final.
  inSomeBlock(
    'a producer comes from another branch during an election',
    (entry, parent) => parent.next !== undefined && hasLeftGap(entry, parent),
  ),
  inSomeBlock(
    'the old producers propose a block above the election',
    ({ next, proposed }) => next !== undefined && proposed > next.height,
  ),
  // `choices` are the stakeholders' votes.
  inSomeBlock('a block has two votes of one holder', ({ block }) => {
    const holders = new Set(block.choices.map(({ holder }) => holder))
    return holders.size < block.choices.length
  }),
  // The node has just produced this block, although it has already produced one for a later slot. That happens when its
  // clock has gone back.
  inSomeBlock('a producer takes a turn before a slot that it has signed', ({ block }, _, state) => {
    const isOwnLatest = state.produced.block.id === block.id
    return isOwnLatest && Object.keys(state.producedSlots ?? {}).some((slot) => Number(slot) > block.slot)
  }),
  // `confirmations` normally has an element for each block above the proposed height. During a long time without a
  // quorum, blocks are omitted from it. This situation is reached when more than 20 have been.
  inSomeBlock('dozens of blocks in a row lack a quorum', ({ height, proposed, confirmations }) => {
    const omittedBlocks = height - proposed - confirmations.length
    return omittedBlocks > 20
  }),
]
