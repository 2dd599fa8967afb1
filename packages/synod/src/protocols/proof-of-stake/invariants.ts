import { finalityLasts, honestAreSafe, ledgerFollowsTheChain, type WatchedChain } from '../../chain/index.ts'
import type { Invariant, NodeId } from '../../core/index.ts'
import { isExplained, watchConflicts } from './accountability.ts'
import type { ProofOfStakeOptions } from './options.ts'
import type { ProofOfStakeState } from './state.ts'

/** The view of a node that invariants check. */
export type ProofOfStakeNode = WatchedChain<ProofOfStakeState>

/**
 * Accountable safety (Buterin and Griffith, theorem 1). Nodes finalize conflicting blocks only if enough stake has
 * either broken the rules, and can be confiscated ("slashed"), or has been lost for not voting ("leaked").
 *
 * `isExplained` tests for "enough": 3 * guilty + 2 * leaked >= total, where `leaked` is the sum of the leaks on the two
 * branches. Each branch needs votes from two thirds of the stake that has not leaked there, which adds up to
 * 2/3 * (2 * total - leaked). Only the guilty vote on both, so at most total + guilty is available. Rearranging gives
 * the test. Without a leak, a third must be guilty.
 */
function accountableSafety(options: ProofOfStakeOptions): Invariant<ProofOfStakeNode> {
  return {
    name: 'accountable safety',
    // The invariant is put to the test only once at least two nodes have finalized a block.
    precondition: (_, nodes) => nodes.filter(({ state }) => state.decided.length > 0).length > 1,
    watch: () => {
      // `watch` runs once per run, and the function that it returns runs after each event at a node. A conflict is a
      // pair of finalized blocks with the same parent.
      const conflictsOf = watchConflicts(options)
      return (node) => {
        const conflict = conflictsOf(node).find((candidate) => !isExplained(candidate))
        if (conflict === undefined) return undefined

        const { description, total, guilty, leaked } = conflict
        return `${description}, but of a stake of ${total}, only ${guilty} is slashable and ${leaked} has leaked`
      }
    },
  }
}

/** The validators that this node can prove to have cast conflicting votes, or to have signed two blocks for a slot. */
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
    // A finalized block is never reverted.
    finalityLasts,
    // No node holds evidence against an honest validator.
    honestAreSafe(byzantine, provenGuilty),
    // A node's balances are the result of its current chain.
    ledgerFollowsTheChain(options),
  ]
}
