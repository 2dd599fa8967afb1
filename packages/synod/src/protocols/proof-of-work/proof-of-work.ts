import {
  Chain,
  isSound,
  onBlocks,
  onExchange,
  onPayment,
  reportAdopted,
  reportDecided,
  resendPayments,
  sharedRulesOf,
  tellOthers,
  type Exchanges,
  type Payment,
} from '../../chain/index.ts'
import { isNodeId, type NodeId, type Protocol, type SharedRules, type TimerName, type Wait } from '../../core/index.ts'
import type { Block } from './block.ts'
import { medianTime, nextBits } from './difficulty.ts'
import type { Durable, Message } from './messages.ts'
import {
  announceIfBehind,
  decideConfirmed,
  followIfBetter,
  mine,
  minedBlock,
  takeBlock,
  type Miner,
  type ProofOfWorkEnvironment,
} from './miner.ts'
import type { Branch } from './most-work.ts'
import type { ProofOfWorkOptions } from './options.ts'
import { branchAfter, initialState, type ProofOfWorkState } from './state.ts'
import { storedTargetProblem } from './stored-targets.ts'
import { waitsOf } from './waits.ts'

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

  /** @internal The options that the host must store, and compare with those of its peers. */
  sharedRules(): SharedRules<Durable> {
    const { genesis, period, timedFrom } = this.options
    return sharedRulesOf(this, {
      options: { 'genesis.bits': genesis.bits, period, timedFrom },
      readByRestore: '`reward` or `maturity`',
      problem: () => storedTargetProblem(this),
    })
  }

  /** @internal What the node is waiting for. The host logs a wait that lasts. */
  currentWaits(): Wait[] {
    return waitsOf(this)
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
