import {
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

/** The properties that must hold after every event. `byzantine` lists the faulty producers. */
export function delegatedProofOfStakeInvariants(
  options: DelegatedProofOfStakeOptions,
  byzantine: readonly NodeId[] = [],
): readonly Invariant<DelegatedProofOfStakeNode>[] {
  const provenGuilty = ({ equivocations }: DelegatedProofOfStakeState): readonly NodeId[] => Object.keys(equivocations)
  return [oneFinalBlock, finalityLasts, honestAreSafe(byzantine, provenGuilty), ledgerFollowsTheChain(options)]
}
