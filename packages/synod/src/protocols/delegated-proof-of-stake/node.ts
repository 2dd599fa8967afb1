import type { BlockId, Chain, TreeEntry } from '../../chain/index.ts'
import {
  present,
  type Dated,
  type Decides,
  type Environment,
  type NodeId,
  type Reorganizes,
  type Signs,
} from '../../core/index.ts'
import type { Block } from './block.ts'
import type { Branch } from './branch-state.ts'
import type { Durable, Message } from './messages.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'
import type { DelegatedProofOfStakeState } from './state.ts'

/**
 * What `DelegatedProofOfStake` needs from its host, besides messages, timers and a journal. It reports final commands
 * (`Decides`) and switches to another branch (`Reorganizes`), reads the wall clock (`Dated`), and signs (`Signs`). The
 * host must sign with the key for the node's name.
 */
export type DelegatedProofOfStakeEnvironment = Environment<Message, Durable> & Decides & Reorganizes & Dated & Signs

/** The parts of a node that the rules in this folder work on. */
export interface Node {
  readonly state: DelegatedProofOfStakeState
  readonly env: DelegatedProofOfStakeEnvironment
  readonly nodes: readonly NodeId[]
  readonly options: DelegatedProofOfStakeOptions
  /** The tree of all known blocks, and the _head_: the last block of the branch that this node follows. */
  readonly chain: Chain<Block, Branch>
}

/** A block in the tree, with the state of its branch as of that block, such as the elected producers. */
export type Entry = TreeEntry<Block, Branch>

/** The entry of a block that must be in the tree, such as the head or the last irreversible block. */
export function entryOf({ chain }: Node, id: BlockId): Entry {
  return present(chain.tree.get(id), 'the block is in the tree')
}
