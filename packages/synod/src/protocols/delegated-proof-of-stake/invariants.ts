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

/** Two irreversible branches need a long series of faults, which random runs rarely reach. This is its first step. */
const proposedBlockIsKept: Invariant<DelegatedProofOfStakeNode> = {
  name: 'a producer leaves a proposed block only for a higher one',
  watch: () =>
    atEachHead<DelegatedProofOfStakeState>(({ tree, applied, produced }) => {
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
  const provenGuilty = ({ equivocations }: DelegatedProofOfStakeState): readonly NodeId[] => Object.keys(equivocations)
  return [
    oneFinalBlock,
    finalityLasts,
    honestAreSafe(byzantine, provenGuilty),
    ledgerFollowsTheChain(options),
    proposedBlockIsKept,
  ]
}
