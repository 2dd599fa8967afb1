import {
  Chain,
  decideUpTo,
  isSound,
  onBlocks,
  onExchange,
  onPayment,
  reportAdopted,
  reportDecided,
  resendPayments,
  targetOf,
  tellOthers,
  type BlockId,
  type ChainNode,
  type Exchanges,
  type Payment,
  type Reorganization,
  type TreeEntry,
} from '../../chain/index.ts'
import {
  isNodeId,
  present,
  type Dated,
  type Decides,
  type Environment,
  type Mines,
  type NodeId,
  type Protocol,
  type Reorganizes,
  type Signs,
  type TimerName,
} from '../../core/index.ts'
import { blockOf, hasWork, headerOf, type Block } from './block.ts'
import { medianTime, nextBits } from './difficulty.ts'
import type { Durable, Message } from './messages.ts'
import { mostWork, type Branch } from './most-work.ts'
import type { ProofOfWorkOptions } from './options.ts'
import { branchAfter, initialState, type ProofOfWorkState } from './state.ts'

/** The effects that `ProofOfWork` needs from its host. The miner verifies payments, but does not sign them. */
export type ProofOfWorkEnvironment = Environment<Message, Durable> &
  Decides &
  Reorganizes &
  Dated &
  Mines &
  Pick<Signs, 'verify'>

/** The parts of a node that the functions at the end of this file work on. */
interface Miner extends ChainNode<Block, Branch> {
  readonly state: ProofOfWorkState
  readonly env: ProofOfWorkEnvironment
  readonly options: ProofOfWorkOptions
}

/**
 * A node of a proof-of-work blockchain. It mines blocks, and follows the chain with the most work.
 *
 * The node keeps all valid blocks in a tree, and the last block of the branch that it follows is its _head_. It
 * searches for a nonce that gives the next block a hash below the target. A block is decided once it is `confirmations`
 * deep.
 *
 * The block tree, the ledger and the exchange of blocks are shared with the other blockchains (`chain/`). The exchange
 * calls `take` for each block that it receives, and `headChanged` when the chain has a new last block.
 */
export class ProofOfWork implements Protocol<ProofOfWorkState, Message, Durable>, Miner, Exchanges<Block, Branch> {
  state: ProofOfWorkState
  readonly env: ProofOfWorkEnvironment
  readonly nodes: readonly NodeId[]
  readonly options: ProofOfWorkOptions
  readonly chain: Chain<Block, Branch>
  /** Nodes may join while the chain runs (see `join` in `RunParticipantOptions`). */
  readonly admitsJoiners: boolean = true

  /** `nodes` lists this node's peers, and may include the node itself. */
  constructor(env: ProofOfWorkEnvironment, nodes: readonly NodeId[], options: ProofOfWorkOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options
    this.state = initialState(options)

    // The tree calls this for each new block, to compute the total work of its branch. Undefined marks it as invalid.
    const derive = (block: Block, parent: Branch): Branch | undefined =>
      this.isValid(block) ? branchAfter(parent, block) : undefined
    this.chain = new Chain(() => this.state, { ...options, derive })
  }

  /** Whether the block is valid on its branch. The ledger checks its payments when the branch is adopted. */
  private isValid(block: Block): boolean {
    const { chain, options, env } = this
    const parent = chain.tree.get(block.parent)
    return (
      parent !== undefined &&
      isNodeId(block.producer) &&
      // The block must state the target (`bits`) that the difficulty rules prescribe for its branch.
      block.bits === nextBits(parent, chain.tree, options) &&
      block.time > medianTime(parent, chain.tree) &&
      block.payments.length <= options.paymentsMax &&
      block.payments.every((payment) => isSound(payment, env))
    )
  }

  restore(record: Durable): void {
    if (record.type === 'decided') {
      this.state.decided.push(record.id)
      return
    }

    const { block } = record
    const entry = this.chain.tree.restore(block, (parent) => branchAfter(parent, block))
    followIfBetter(this, entry)
  }

  start(): void {
    // After a restart, report the restored chain and its decided blocks to the host again.
    if (this.state.applied.length > 0) reportAdopted(this, 0)
    for (let height = 1; height <= this.state.decided.length; height++) reportDecided(this, height)
    decideConfirmed(this)

    this.announcePeriodically()
    mine(this)
  }

  /** Submits a payment. Returns false if it is a duplicate, is invalid, or cannot be added to the pool now. */
  pay(payment: Payment): boolean {
    return onPayment(this, payment)
  }

  /** There are two timers. `head` is periodic, and `mined` fires when the search has found a nonce. */
  timeout(timer: TimerName): void {
    if (timer === 'head') {
      this.announcePeriodically()
      // Rebuild the candidate block with new payments and the current time.
      mine(this)
      return
    }

    // The node handles its own block as if a peer had sent it.
    const block = minedBlock(this)
    onBlocks(this, { type: 'blocks', blocks: [block], wanted: block.id })
  }

  /** Announces the head and the pending payments to the peers, and sets the timer to do so again. */
  private announcePeriodically(): void {
    const { env, chain, options } = this
    tellOthers(this, { type: 'head', id: chain.head })
    resendPayments(this)
    env.setTimer('head', options.blockInterval / 4, options.blockInterval / 2)
  }

  receive(message: Message, from: NodeId): void {
    onExchange(this, message, from)

    // Both messages name a block that the sender has, usually its head, and so show whether the sender is behind.
    if (message.type === 'head') announceIfBehind(this, from, message.id)
    if (message.type === 'blocks') announceIfBehind(this, from, message.wanted)
  }

  /** Adds a block, and follows the chain with the most work. Returns true if any block was connected to the tree. */
  take(block: Block): boolean {
    return takeBlock(this, block)
  }

  headChanged(): void {
    mine(this)
  }
}

/**
 * Announces the head to a peer whose newest block has less work. The next periodic announcement may be minutes away.
 * Until then, a new miner would extend the genesis at the easiest target, and decide its own blocks.
 */
function announceIfBehind({ chain, env }: Miner, peer: NodeId, peerHead: BlockId): void {
  const ourHead = present(chain.tree.get(chain.head), 'the head is in the tree')
  const theirs = chain.tree.get(peerHead)

  const isBehind = theirs !== undefined && theirs.work < ourHead.work
  if (isBehind) env.sendAhead(peer, { type: 'head', id: chain.head })
}

function takeBlock(miner: Miner, block: Block): boolean {
  const { chain, env, options } = miner
  // The hash must meet the block's own target, which may be no easier than the genesis block's. `isValid` checks later
  // that the target is the right one.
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
function followIfBetter(
  { chain }: Pick<Miner, 'chain'>,
  entry: TreeEntry<Block, Branch>,
): Reorganization<Block> | undefined {
  const head = present(chain.tree.get(chain.head), 'the head is in the tree')
  return mostWork(head, entry) === entry ? chain.moveTo(entry.block.id) : undefined
}

/** Decides the blocks that have enough confirmations. A block counts as its own first one, hence the `+ 1`. */
function decideConfirmed(miner: Miner): void {
  decideUpTo(miner, miner.state.applied.length - miner.options.confirmations + 1)
}

/**
 * Starts mining on the current head with the pending payments, replacing any search in progress. Restarting loses
 * nothing, because each nonce has the same chance regardless of how many were tried before.
 */
function mine({ state, env, options, chain }: Miner): void {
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
function minedBlock({ state, env }: Miner): Block {
  const candidate = present(state.candidate, 'a search has a candidate')
  const target = present(targetOf(candidate.bits), 'the next block has a target')
  return blockOf(candidate, env.minedNonce(headerOf(candidate), target))
}
