import { atEachHead, ledgerFollowsTheChain, type WatchedChain } from '../../chain/index.ts'
import type { Invariant } from '../../core/index.ts'
import { mostWork } from './most-work.ts'
import type { ProofOfWorkOptions } from './options.ts'
import type { ProofOfWorkState } from './state.ts'

/** The view of a node that invariants check. */
export type ProofOfWorkNode = WatchedChain<ProofOfWorkState>

/** No valid branch that the node knows has more work than its chain. */
const mostWorkWins: Invariant<ProofOfWorkNode> = {
  name: 'most work wins',
  watch: () =>
    atEachHead(({ applied, tree, ledger }) => {
      const id = applied.at(-1)?.id ?? ledger.chain
      const [first, ...others] = Object.values(tree.entries)
      const best = first && mostWork(first, ...others)
      if (best === undefined || best.block.id === id) return undefined
      return `follows ${id.slice(0, 8)}, though ${best.block.id.slice(0, 8)} has more work or was first`
    }),
}

/** The properties that must hold after every event. */
export function proofOfWorkInvariants(options: ProofOfWorkOptions): readonly Invariant<ProofOfWorkNode>[] {
  return [mostWorkWins, ledgerFollowsTheChain(options)]
}
