import {
  atEachHead,
  compareLocks,
  finalityLasts,
  honestAreSafe,
  ledgerFollowsTheChain,
  oneFinalBlock,
  type WatchedChain,
} from '../../chain/index.ts'
import type { Invariant, NodeId } from '../../core/index.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'
import type { DelegatedProofOfStakeState } from './state.ts'

/** The view of a node that invariants check. */
export type DelegatedProofOfStakeNode = WatchedChain<DelegatedProofOfStakeState>

/**
 * A block is "proposed" once over two thirds of the producers have confirmed it. Each branch has a _lock_: the height
 * of its highest proposed block, together with the election that chose its producers. `compareLocks` orders locks by
 * their election, and then by that height. When a producer signs a block, it promises never to follow a branch with a
 * lower lock than that block's branch has.
 *
 * So in this invariant's name, a "higher" proposed block is one with a higher lock: a later election counts before the
 * height. The message of a violation shows only the heights of the two locks.
 *
 * Breaking this promise is the first step toward two irreversible branches. It is checked separately, because the
 * remaining steps need a long series of faults, which random runs rarely reach.
 */
const proposedBlockIsKept: Invariant<DelegatedProofOfStakeNode> = {
  name: 'a producer leaves a proposed block only for a higher one',
  watch: () =>
    atEachHead<DelegatedProofOfStakeState>(({ tree, applied, produced }) => {
      // This runs whenever a node's head has changed. `applied` is the node's chain, which ends with the head. It is
      // empty at the genesis, where there is nothing to check. `produced` has the last block that the node has signed.
      // A block's entry in the tree has the lock of its branch, whose height is `proposed`.
      const head = tree.entries[applied.at(-1)?.id ?? '']
      const lastProduced = tree.entries[produced.block.id]
      if (head === undefined || lastProduced === undefined || compareLocks(head, lastProduced) >= 0) return undefined
      return `has left proposed block ${lastProduced.proposed} for a branch that is proposed up to ${head.proposed}`
    }),
}

/** The properties that must hold after every event. `byzantine` lists the faulty producers. */
export function delegatedProofOfStakeInvariants(
  options: DelegatedProofOfStakeOptions,
  byzantine: readonly NodeId[] = [],
): readonly Invariant<DelegatedProofOfStakeNode>[] {
  // `equivocations` has a node's evidence against the producers that have signed two blocks for one slot.
  const provenGuilty = ({ equivocations }: DelegatedProofOfStakeState): readonly NodeId[] => Object.keys(equivocations)
  return [
    oneFinalBlock,
    finalityLasts,
    honestAreSafe(byzantine, provenGuilty),
    ledgerFollowsTheChain(options),
    proposedBlockIsKept,
  ]
}
