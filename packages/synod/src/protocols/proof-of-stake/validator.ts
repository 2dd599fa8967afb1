import type { BlockId, FinalChainNode, TreeEntry } from '../../chain/index.ts'
import { present, type Dated, type Decides, type Environment, type Reorganizes, type Signs } from '../../core/index.ts'
import type { Block } from './block.ts'
import type { Branch } from './branch.ts'
import type { Durable, Message } from './messages.ts'
import type { ProofOfStakeOptions } from './options.ts'
import type { ProofOfStakeState } from './state.ts'

/** The effects that `ProofOfStake` needs from its host. It must sign with the key for the node's name. */
export type ProofOfStakeEnvironment = Environment<Message, Durable> & Decides & Reorganizes & Dated & Signs

/**
 * The argument of every protocol rule: one node's state, environment and options. It inherits `chain`, which has the
 * node's tree of blocks. The tree stores each `Block` with its `Branch`: the stakes and checkpoints as of that block.
 */
export interface Validator extends FinalChainNode<Block, Branch> {
  readonly state: ProofOfStakeState
  readonly env: ProofOfStakeEnvironment
  readonly options: ProofOfStakeOptions
}

export function entryOf({ chain }: Validator, id: BlockId): TreeEntry<Block, Branch> {
  return present(chain.tree.get(id), 'the block is in the tree')
}

/** The last block that the node has reported as final. At first it is the genesis block, whose ID is `ledger.chain`. */
export function lastDecided(node: Validator): TreeEntry<Block, Branch> {
  return entryOf(node, node.state.decided.at(-1) ?? node.state.ledger.chain)
}

/**
 * Whether the tree has the newest block that is known to be final, whose ID is `finalized.root`. An operator can name
 * that block before it has arrived. Until it does, the node's chain is outdated.
 */
export function hasFinalizedBlock({ state, chain }: Validator): boolean {
  return chain.tree.get(state.finalized.root) !== undefined
}
