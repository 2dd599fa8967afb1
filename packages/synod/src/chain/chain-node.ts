// The state that every blockchain node has, and how it reports to its host, the program that runs it.
//
// The node follows one branch of blocks, whose last block is its "head". It may switch to another branch at any time,
// which is called a reorganization. It reports each change of the head with `env.adopt`. Once the protocol treats a
// block as final, the node "decides" that block, and reports it with `env.decide`.

import {
  crc32,
  present,
  Writer,
  type Command,
  type Decides,
  type Environment,
  type NodeId,
  type Reorganizes,
  type Signs,
} from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import type { Chain, ChainBlock, ChainState } from './chain.ts'
import type { ExchangeMessage } from './exchange-messages.ts'
import { writePayment, type Payment } from './payment.ts'

export interface ChainNodeState<Block, Derived> extends ChainState<Block, Derived> {
  /** The decided blocks, starting at height 1. They remain here even if a reorganization reverts them. */
  readonly decided: BlockId[]
  /** The progress of the download from each peer that this node has sent a request to. It is not stored. */
  downloads?: Record<NodeId, Download>
  /** The progress of resending pending payments. It is not stored. */
  resending?: Resending
}

/** The progress of fetching a branch from one peer. A long branch takes several requests and responses. */
export interface Download {
  /**
   * The last block of the peer's latest response that is in our tree, so that the next response can start after it. A
   * response that completes the download does not update it.
   */
  readonly reached: BlockId | undefined
  /**
   * How many blocks had ever been added to our tree when we sent the latest request. The tree numbers its blocks in
   * that order, so this tells whether we had a block before the request, or have received it since.
   */
  readonly arrivals: number
}

/** A node checks periodically whether its pending payments are stuck, and resends them if so (`resendPayments`). */
export interface Resending {
  /** The oldest pending payment at the last check. If it is still the oldest at the next one, it is stuck. */
  readonly oldest: Payment | undefined
  /** How many times payments were resent. Each time goes to the next peer, so this count selects the peer. */
  readonly rounds: number
}

/** The journal records that all blockchains use. */
export type BlockRecord<Block> = PlacedBlock<Block> | DecidedBlock

/** Records that a block was connected to the tree. */
export interface PlacedBlock<Block> {
  readonly type: 'block'
  readonly block: Block
}

/** Records the block that was decided at the next height. */
export interface DecidedBlock {
  readonly type: 'decided'
  readonly id: BlockId
}

/**
 * The context for the code that all blockchain nodes share. `Derived` is the data that the protocol computes for the
 * branch that ends in each block, such as its total work.
 */
export interface ChainNode<Block extends ChainBlock, Derived> {
  readonly state: ChainNodeState<Block, Derived>
  readonly env: Environment<ExchangeMessage<Block>, DecidedBlock> & Decides & Reorganizes & Pick<Signs, 'verify'>
  readonly chain: Chain<Block, Derived>
  /** This node's peers. The list may include the node itself. */
  readonly nodes: readonly NodeId[]
}

/** Tells the host that the chain is unchanged up to the height `kept`, and gives it the new blocks above it. */
export function reportAdopted<Block extends ChainBlock, Derived>(node: ChainNode<Block, Derived>, kept: number): void {
  // `applied` lists the blocks of the current branch, starting at height 1.
  const newBlocks = node.state.applied.slice(kept)
  const commands = newBlocks.map(({ id }, i) => commandOf(node, id, kept + 1 + i))
  node.env.adopt(kept, commands)
}

/** Decides the chain's blocks up to this height. Each height is decided once, even if its block is later reverted. */
export function decideUpTo<Block extends ChainBlock, Derived>(node: ChainNode<Block, Derived>, height: number): void {
  const { state, env, chain } = node
  while (state.decided.length < height) {
    const next = state.decided.length + 1
    const id = present(chain.at(next), 'the chain has a block at each height')
    state.decided.push(id)
    env.persist({ type: 'decided', id })
    // The host must not hear of a decision that a crash could still erase. `send` holds a message back until earlier
    // records are durable, so the node sends one to itself, and calls `reportDecided` when that message arrives.
    env.send(env.self, { type: 'recorded', height: next })
  }
}

/** Tells the host about a decision whose record has become durable. */
export function reportDecided<Block extends ChainBlock, Derived>(
  node: ChainNode<Block, Derived>,
  height: number,
): void {
  const id = present(node.state.decided[height - 1], 'a block is decided before it is reported')
  // The second argument is the term of the decision, in protocols that have terms. A blockchain passes 0.
  node.env.decide(height, 0, commandOf(node, id, height))
}

/** The number of decided blocks that deep reorganizations have reverted. */
export function brokenDecisions({
  decided,
  applied,
}: Pick<ChainNodeState<unknown, unknown>, 'decided' | 'applied'>): number {
  return decided.filter((id, i) => applied[i]?.id !== id).length
}

/** Converts a block's payments to a command for the host's state machine. */
function commandOf<Block extends ChainBlock, Derived>(
  { chain }: ChainNode<Block, Derived>,
  id: BlockId,
  height: number,
): Command {
  const { producer, payments } = present(chain.tree.get(id), 'the tree keeps all blocks of the chain').block

  const out = new Writer()
  for (const payment of payments) writePayment(payment, out)
  const bytes = out.written.slice()

  // A block without a producer gets the empty string as its origin.
  return { origin: producer ?? '', sequence: height, checksum: crc32(bytes), bytes }
}
