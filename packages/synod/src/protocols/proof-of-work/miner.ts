import {
  decideUpTo,
  reportAdopted,
  targetOf,
  type BlockId,
  type ChainNode,
  type Reorganization,
  type TreeEntry,
} from '../../chain/index.ts'
import {
  present,
  type Dated,
  type Decides,
  type Environment,
  type Mines,
  type NodeId,
  type Reorganizes,
  type Signs,
} from '../../core/index.ts'
import { blockOf, hasWork, headerOf, type Block } from './block.ts'
import { medianTime, nextBits } from './difficulty.ts'
import type { Durable, Message } from './messages.ts'
import { mostWork, type Branch } from './most-work.ts'
import type { ProofOfWorkOptions } from './options.ts'
import type { ProofOfWorkState } from './state.ts'

// What a proof-of-work node does with blocks: it takes in new ones, follows the branch with the most work, and mines on
// top of that branch's last block, the "head". A block's hash must not exceed a target, which its `bits` encode.

/** The effects that `ProofOfWork` needs from its host. The miner verifies payments, but does not sign them. */
export type ProofOfWorkEnvironment = Environment<Message, Durable> &
  Decides &
  Reorganizes &
  Dated &
  Mines &
  Pick<Signs, 'verify'>

/** The parts of a `ProofOfWork` node that the rules of mining work on. */
export interface Miner extends ChainNode<Block, Branch> {
  readonly state: ProofOfWorkState
  readonly env: ProofOfWorkEnvironment
  readonly options: ProofOfWorkOptions
}

/**
 * Announces the head to a peer whose newest block has less work. The next periodic announcement may be minutes away.
 * Until then, a new miner would extend the genesis at the easiest target, and decide its own blocks.
 */
export function announceIfBehind({ chain, env }: Miner, peer: NodeId, peerHead: BlockId): void {
  const ourHead = present(chain.tree.get(chain.head), 'the head is in the tree')
  const theirs = chain.tree.get(peerHead)

  const isBehind = theirs !== undefined && theirs.work < ourHead.work
  if (isBehind) env.sendAhead(peer, { type: 'head', id: chain.head })
}

/** Adds a block to the tree, and follows the branch with the most work. Returns true if any block was connected. */
export function takeBlock(miner: Miner, block: Block): boolean {
  const { chain, env, options } = miner
  // The hash must meet the block's own target, which may be no easier than the genesis block's. Whether that target is
  // the right one for the block's branch is checked later, when the tree connects the block to its parent.
  if (!hasWork(block, options.genesis.bits)) return false

  // A block from the future may become valid later, so drop it without marking it invalid.
  const isFromFuture = block.time * 1000 > env.date() + options.aheadMax
  if (isFromFuture) return false

  // Blocks that arrived before this one, and were waiting for it as their parent, are connected with it.
  const placed = chain.tree.add(block)
  for (const entry of placed) {
    // An earlier pass of this loop may have found an invalid payment in an ancestor, which removes the whole branch.
    if (chain.tree.get(entry.block.id) === undefined) continue
    env.persist({ type: 'block', block: entry.block })

    const change = followIfBetter(miner, entry)
    if (change === undefined) continue

    // Tell the host about the new chain, which is unchanged up to the height `kept`.
    reportAdopted(miner, change.kept)
    decideConfirmed(miner)
  }
  return placed.length > 0
}

/**
 * Makes a new block the head if its branch has more work than the current chain. Returns how the chain has changed, or
 * undefined if it has not. This has no effects outside the state, so recovery uses it to rebuild the same chain from
 * the journal.
 */
export function followIfBetter(
  { chain }: Pick<Miner, 'chain'>,
  entry: TreeEntry<Block, Branch>,
): Reorganization<Block> | undefined {
  const head = present(chain.tree.get(chain.head), 'the head is in the tree')
  return mostWork(head, entry) === entry ? chain.moveTo(entry.block.id) : undefined
}

/**
 * Decides the blocks that have enough confirmations. `applied.length` is the head's height, and a block counts as its
 * own first confirmation. So with a head at height 10 and 6 confirmations, the blocks up to height 5 are decided.
 */
export function decideConfirmed(miner: Miner): void {
  decideUpTo(miner, miner.state.applied.length - miner.options.confirmations + 1)
}

/**
 * Starts mining on the current head with the pending payments, replacing any search in progress. Restarting loses
 * nothing, because each nonce has the same chance regardless of how many were tried before.
 */
export function mine({ state, env, options, chain }: Miner): void {
  const head = present(chain.tree.get(chain.head), 'the head is in the tree')
  // A block's time is in seconds, and must be later than the median time of the blocks before it.
  const time = Math.max(Math.floor(env.date() / 1000), medianTime(head, chain.tree) + 1)
  const bits = nextBits(head, chain.tree, options)
  const payments = state.pool.payments.slice(0, options.paymentsMax)

  state.candidate = { parent: chain.head, producer: env.self, payments, time, bits }
  // The host searches in the background, and fires the timer `mined` when it has found a nonce.
  env.mine('mined', headerOf(state.candidate), present(targetOf(bits), 'the next block has a target'))
}

/** Builds the block after the search has found a nonce. */
export function minedBlock({ state, env }: Miner): Block {
  const candidate = present(state.candidate, 'a search has a candidate')
  const target = present(targetOf(candidate.bits), 'the next block has a target')
  return blockOf(candidate, env.minedNonce(headerOf(candidate), target))
}
