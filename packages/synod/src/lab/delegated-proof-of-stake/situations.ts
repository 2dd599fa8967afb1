import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { entryIn, newBlocks, type Node } from './added-blocks.ts'

/** A coverage goal that tests each block once. */
function inSomeBlock(
  name: string,
  holds: (entry: Entry, parent: Entry, state: DelegatedProofOfStakeState) => boolean,
): Situation<Node> {
  return {
    name,
    watch: () => {
      const added = newBlocks()
      return (node) => added(node).some((entry) => holds(entry, entryIn(node.state, entry.block.parent), node.state))
    },
  }
}

/**
 * Whether the block leaves heights unconfirmed since its producer's last one, because it has been on another branch.
 */
function hasLeftGap({ block }: Entry, parent: Entry): boolean {
  const previous = parent.last[block.producer]
  return previous !== undefined && block.confirmsFrom > previous.height + 1
}

/** The situations around elections and finality that simulated runs of delegated proof of stake should reach. */
export const electionSituations: readonly Situation<Node>[] = [
  inSomeBlock('another schedule', (entry) => (entry.electedAt ?? 0) > 0),
  inSomeBlock(
    'a producer comes from another branch during an election',
    (entry, parent) => parent.next !== undefined && hasLeftGap(entry, parent),
  ),
  inSomeBlock(
    'the old producers propose a block above the election',
    ({ next, proposed }) => next !== undefined && proposed > next.height,
  ),
  inSomeBlock('a block has two votes of one holder', ({ block }) => {
    const holders = new Set(block.choices.map(({ holder }) => holder))
    return holders.size < block.choices.length
  }),
  inSomeBlock('a producer takes a turn before a slot that it has signed', ({ block }, _, state) => {
    const isOwnLatest = state.produced.block.id === block.id
    return isOwnLatest && Object.keys(state.producedSlots ?? {}).some((slot) => Number(slot) > block.slot)
  }),
  inSomeBlock(
    'dozens of blocks in a row lack a quorum',
    ({ height, proposed, confirmations }) => confirmations.length < height - proposed - 20,
  ),
]
