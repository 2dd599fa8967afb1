import {
  atEachConflict,
  finalityLasts,
  honestAreSafe,
  ledgerFollowsTheChain,
  type WatchedChain,
} from '../../chain/index.ts'
import type { Invariant, NodeId } from '../../core/index.ts'
import type { ProofOfStakeOptions } from './options.ts'
import type { ProofOfStakeState } from './state.ts'
import { isOffence, type Vote } from './vote.ts'

/** The view of a node that invariants check. */
export type ProofOfStakeNode = WatchedChain<ProofOfStakeState>

/**
 * Accountable safety (Buterin and Griffith, theorem 1): nodes finalize conflicting blocks only if a third of the stake
 * has provably violated a slashing condition. The theorem assumes fixed stakes, so it does not hold after an inactivity
 * leak. Equivocating proposers count as guilty too, because they may be slashed on one branch only.
 */
function accountableSafety({ genesis }: ProofOfStakeOptions): Invariant<ProofOfStakeNode> {
  const total = Object.values(genesis.stakes).reduce((sum, stake) => sum + stake, 0)
  return {
    name: 'accountable safety',
    watch: () =>
      atEachConflict((conflict, nodes) => {
        // Do the cheap check first: once two sides of a partition have finalized separately, every later block
        // conflicts.
        if (nodes.some((node) => hasLeaked(node.state, genesis.stakes))) return undefined
        const guilty = new Set([
          ...guiltyOf(nodes.flatMap((node) => votesOf(node.state))),
          ...nodes.flatMap(({ state }) => Object.keys(state.equivocations)),
        ])
        const stake = [...guilty].reduce((sum, one) => sum + (genesis.stakes[one] ?? 0), 0)
        if (3 * stake >= total) return undefined
        return `${conflict}, but only ${guilty.size} validators can be slashed`
      }),
  }
}

function votesOf({ tree, votes }: ProofOfStakeState): readonly Vote[] {
  return [...Object.values(votes).flat(), ...Object.values(tree.entries).flatMap(({ block }) => block.votes)]
}

/** The validators that have cast two conflicting votes. */
export function guiltyOf(votes: readonly Vote[]): ReadonlySet<NodeId> {
  const guilty = new Set<NodeId>()
  for (const [i, one] of votes.entries())
    if (!guilty.has(one.validator) && votes.slice(0, i).some((other) => isOffence([one, other])))
      guilty.add(one.validator)
  return guilty
}

/** Whether a validator has lost stake to the inactivity leak, rather than by being slashed. */
function hasLeaked({ tree, applied }: ProofOfStakeState, first: Readonly<Record<NodeId, number>>): boolean {
  const stakes = tree.entries[applied.at(-1)?.id ?? '']?.stakes ?? first
  const isSlashed = (id: NodeId): boolean =>
    Object.values(tree.entries).some(
      ({ block }) =>
        block.proofs.some(([{ validator }]) => validator === id) ||
        block.equivocations.some(({ producer }) => producer === id),
    )
  return Object.entries(stakes).some(([id, stake]) => stake < (first[id] ?? 0) && (stake > 0 || !isSlashed(id)))
}

function provenGuilty({ proofs, equivocations }: ProofOfStakeState): readonly NodeId[] {
  return Object.keys({ ...proofs, ...equivocations })
}

/** The properties that must hold after every event. `byzantine` lists the faulty validators. */
export function proofOfStakeInvariants(
  options: ProofOfStakeOptions,
  byzantine: readonly NodeId[] = [],
): readonly Invariant<ProofOfStakeNode>[] {
  return [
    accountableSafety(options),
    finalityLasts,
    honestAreSafe(byzantine, provenGuilty),
    ledgerFollowsTheChain(options),
  ]
}
