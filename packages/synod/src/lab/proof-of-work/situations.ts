import { brokenDecisions, type ProofOfWorkState } from '../../protocols/proof-of-work/index.ts'
import type { ParticipantNode, Situation } from '../../simulator/index.ts'
import { blockIds, paymentInBlock } from '../chains/situations.ts'
import { onChange, whenever } from '../simulation/situations.ts'

type Node = ParticipantNode<ProofOfWorkState>

/**
 * Defines a coverage goal (a `Situation`), which is something that should happen in at least one of many runs. This
 * goal is reached when an event changes a node's chain so that `happened` is true for the block IDs before and after.
 */
function whenChainChanges(
  name: string,
  happened: (before: readonly string[], after: readonly string[]) => boolean,
): Situation<Node> {
  return onChange(
    name,
    // `incarnation` counts the node's restarts. A restart may lose blocks, which must not count as a change of the
    // chain.
    (node) => ({ blocks: blockIds(node), incarnation: node.incarnation }),
    (before, after) => before.incarnation === after.incarnation && happened(before.blocks, after.blocks),
  )
}

/** A goal that is reached when a node switches to another branch, and drops at least its last `depth` blocks. */
function reorganizationOf(name: string, depth: number): Situation<Node> {
  return whenChainChanges(name, (before, after) => {
    // If the block at this position has been replaced, then so have all later ones.
    const position = before.length - depth
    return position >= 0 && after[position] !== before[position]
  })
}

export const coverageGoals: readonly Situation<Node>[] = [
  reorganizationOf('a reorganization three blocks deep', 3),
  reorganizationOf('a reorganization twenty blocks deep', 20),
  whenChainChanges('a shorter chain with more work', (before, after) => after.length < before.length),
  // A block counts as decided once it has enough confirmations, but a deep reorganization can still remove it.
  whenever('a decided block left the chain', ({ state }) => brokenDecisions(state) > 0),
  // The difficulty has been adjusted. `tree.entries` holds all blocks that the node knows, by ID.
  whenever('another target', ({ state: { tree, ledger } }) => {
    const genesisId = ledger.chain
    const genesisBits = tree.entries[genesisId]?.block.bits
    return Object.values(tree.entries).some(({ block }) => block.bits !== genesisBits)
  }),
  paymentInBlock,
  whenever('an invalid block was rejected', ({ state }) => Object.keys(state.tree.invalid).length > 0),
]
