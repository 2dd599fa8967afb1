import type { BlockId, FinalChainNode, TreeEntry } from '../../chain/index.ts'
import { present, type Dated, type Decides, type Environment, type Reorganizes, type Signs } from '../../core/index.ts'
import type { Block } from './block.ts'
import type { Branch } from './branch.ts'
import type { Durable, Message } from './messages.ts'
import type { ProofOfStakeOptions } from './options.ts'
import type { ProofOfStakeState } from './state.ts'

/** The effects that `ProofOfStake` needs from its host. It must sign with the key for the node's name. */
export type ProofOfStakeEnvironment = Environment<Message, Durable> & Decides & Reorganizes & Dated & Signs

/** The argument of every protocol rule: one node's state, environment and options. */
export interface Validator extends FinalChainNode<Block, Branch> {
  readonly state: ProofOfStakeState
  readonly env: ProofOfStakeEnvironment
  readonly options: ProofOfStakeOptions
}

export function entryOf({ chain }: Validator, id: BlockId): TreeEntry<Block, Branch> {
  return present(chain.tree.get(id), 'the block is in the tree')
}

/** The last decided block. Before the first decision it is the genesis block, whose ID is `ledger.chain`. */
export function lastDecided(node: Validator): TreeEntry<Block, Branch> {
  return entryOf(node, node.state.decided.at(-1) ?? node.state.ledger.chain)
}

/**
 * Whether the tree has the block that the finalized checkpoint names. An operator can supply a checkpoint before its
 * block has arrived, and until it does, the node's head is outdated.
 */
export function hasFinalizedBlock({ state, chain }: Validator): boolean {
  return chain.tree.get(state.finalized.root) !== undefined
}
