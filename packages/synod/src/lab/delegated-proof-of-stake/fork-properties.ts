import { compareLocks } from '../../chain/index.ts'
import type { ModelProperty } from '../../explorer/index.ts'
import type { Branch } from '../../protocols/delegated-proof-of-stake/index.ts'
import type { ForkBounds, Shared, State } from './fork-state.ts'

// The properties that the model checker checks for two branches of delegated proof of stake.
//
// A block is _proposed_ once more than two thirds of the producers have confirmed it, and _irreversible_ once that many
// know it to be proposed. A branch's _lock_ is its term (which election it follows) and its proposed height. A producer
// that has signed a block builds on no branch with a lower lock.
//
// In the model's state, `processes` holds the two branches, each as of its last block (its tip). The second is null
// until the chain forks. `shared.fork` is then the height of the last block that they have in common. A branch's
// `electedAt` is the height of the block that elected its current producers, or 0 for the initial ones.

/**
 * An `always` property must hold in every state, and a `sometimes` property in at least one. `replaced` is the number
 * of producers that an election replaces. With 0, the model has no election.
 */
export function forkProperties({
  oneStage = false,
  replaced,
}: ForkBounds): ModelProperty<Branch | null, Shared, never>[] {
  // With the flaw `oneStage`, a proposed block already counts as irreversible.
  const finalHeightOf = (tip: Branch): number => (oneStage ? tip.proposed : tip.irreversible)
  const tipsOf = ({ processes }: State): Branch[] => processes.filter((tip) => tip !== null)

  /** Each branch on which a block after the fork is irreversible, with its rival. */
  const irreversibleBranches = (state: State): { winner: Branch; rival: Branch }[] => {
    const [first, second] = tipsOf(state)
    if (first === undefined || second === undefined) return []
    const pairs = [
      { winner: first, rival: second },
      { winner: second, rival: first },
    ]
    return pairs.filter(({ winner }) => finalHeightOf(winner) > (state.shared.fork ?? 0))
  }

  const electionProperties: ModelProperty<Branch | null, Shared, never>[] = [
    {
      kind: 'always',
      name: 'a schedule begins only once its election is irreversible',
      broken: (state) => {
        const early = tipsOf(state).find(({ electedAt = 0, irreversible }) => electedAt > irreversible)
        return early && `the producers that block ${early.electedAt} elected have taken over, but it is reversible`
      },
    },
    {
      kind: 'sometimes',
      name: 'the elected producers take over',
      seen: (state) => tipsOf(state).some(({ electedAt = 0 }) => electedAt > 0),
    },
  ]

  return [
    {
      kind: 'always',
      name: 'one branch is irreversible',
      broken: (state) =>
        irreversibleBranches(state).length === 2 ? 'each branch has an irreversible block' : undefined,
    },
    {
      // The rival's lock must be lower than that of the irreversible block, or producers could still move to the rival.
      // This step of the safety argument is the first to fail, long before both branches are irreversible.
      kind: 'always',
      name: 'no rival outranks an irreversible block',
      broken: (state) => {
        const outranked = irreversibleBranches(state).find(({ winner, rival }) => {
          const irreversibleLock = { term: winner.term ?? 0, proposed: finalHeightOf(winner) }
          return compareLocks(rival, irreversibleLock) >= 0
        })
        return (
          outranked && `block ${finalHeightOf(outranked.winner)} is irreversible, but producers may move to its rival`
        )
      },
    },
    {
      kind: 'sometimes',
      name: 'a block is irreversible',
      seen: (state) => tipsOf(state).some((tip) => finalHeightOf(tip) > 0),
    },
    ...(replaced > 0 ? electionProperties : []),
  ]
}
