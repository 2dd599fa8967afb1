import { ledgerFollowsTheChain, type WatchedChain } from '../../chain/index.ts'
import { present, type Invariant, type NodeId } from '../../core/index.ts'
import type { ProofOfWorkOptions } from './options.ts'
import type { ProofOfWorkState } from './state.ts'

/** The view of a node that invariants check. */
export type ProofOfWorkNode = WatchedChain<ProofOfWorkState>

/** No valid branch that the node knows has more work than its chain, or as much work and an earlier arrival. */
const mostWorkWins: Invariant<ProofOfWorkNode> = {
  name: 'most work wins',
  watch: () => {
    /** For each node, its head and its count of blocks at the last check. The check is skipped until one changes. */
    const checked = new Map<NodeId, string>()

    return ({ id, state: { applied, tree, ledger } }) => {
      // The head is the last applied block. Before there is one, it is the genesis block, whose ID is `ledger.chain`.
      const headId = applied.at(-1)?.id ?? ledger.chain
      const version = `${headId} ${tree.arrivals}`
      if (checked.get(id) === version) return undefined
      checked.set(id, version)

      const head = present(tree.entries[headId], 'the head is in the tree')
      const better = Object.values(tree.entries).find(
        ({ work, arrival }) => work > head.work || (work === head.work && arrival < head.arrival),
      )
      if (better === undefined) return undefined
      return `${id} follows ${headId.slice(0, 8)}, though ${better.block.id.slice(0, 8)} has more work or was first`
    }
  },
}

/** The properties that must hold after every event. */
export function proofOfWorkInvariants(options: ProofOfWorkOptions): readonly Invariant<ProofOfWorkNode>[] {
  return [mostWorkWins, ledgerFollowsTheChain(options)]
}
