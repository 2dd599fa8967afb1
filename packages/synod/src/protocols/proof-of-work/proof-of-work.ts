import {
  Chain,
  isSound,
  onBlocks,
  onExchange,
  onPayment,
  reportAdopted,
  reportDecided,
  tellOthers,
  type Exchanges,
  type Payment,
} from '../../chain/index.ts'
import type { NodeId, Protocol, TimerName } from '../../core/index.ts'
import { isNodeId } from '../../core/index.ts'
import { decideConfirmed, follow, take } from './adoption.ts'
import type { Block } from './block.ts'
import { medianTime, nextBits } from './difficulty.ts'
import type { Durable, Message } from './messages.ts'
import type { Miner, ProofOfWorkEnvironment } from './miner.ts'
import { mine, minedBlock } from './mining.ts'
import type { Branch } from './most-work.ts'
import type { ProofOfWorkOptions } from './options.ts'
import { branchAfter, initialState, type ProofOfWorkState } from './state.ts'

/** A node of a proof-of-work blockchain. It mines blocks, and follows the chain with the most work. */
export class ProofOfWork implements Protocol<ProofOfWorkState, Message, Durable>, Miner, Exchanges<Block, Branch> {
  state: ProofOfWorkState
  readonly env: ProofOfWorkEnvironment
  readonly nodes: readonly NodeId[]
  readonly options: ProofOfWorkOptions
  readonly chain: Chain<Block, Branch>

  /** `nodes` lists this node's peers, and may include the node itself. */
  constructor(env: ProofOfWorkEnvironment, nodes: readonly NodeId[], options: ProofOfWorkOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options
    this.state = initialState(options)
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
      block.bits === nextBits(parent, chain.tree, options) &&
      block.time > medianTime(parent, chain.tree) &&
      block.payments.length <= options.paymentsMax &&
      block.payments.every((payment) => isSound(payment, env))
    )
  }

  restore(record: Durable): void {
    if (record.type === 'decided') return void this.state.decided.push(record.id)
    const { block } = record
    follow(
      this,
      this.chain.tree.restore(block, (parent) => branchAfter(parent, block)),
    )
  }

  start(): void {
    if (this.state.applied.length > 0) reportAdopted(this, 0)
    for (let height = 1; height <= this.state.decided.length; height++) reportDecided(this, height)
    decideConfirmed(this)
    this.repeatHead()
    mine(this)
  }

  /** Submits a payment. Returns false if it is a duplicate, is invalid, or cannot be added to the pool now. */
  pay(payment: Payment): boolean {
    return onPayment(this, payment)
  }

  timeout(timer: TimerName): void {
    if (timer === 'head') {
      this.repeatHead()
      // Rebuild the candidate block with new payments and the current time.
      return mine(this)
    }
    const block = minedBlock(this)
    onBlocks(this, { type: 'blocks', blocks: [block], wanted: block.id })
  }

  private repeatHead(): void {
    const { env, chain, options } = this
    tellOthers(this, { type: 'head', id: chain.head })
    env.setTimer('head', options.blockInterval / 4, options.blockInterval / 2)
  }

  receive(message: Message, from: NodeId): void {
    onExchange(this, message, from)
  }

  take(block: Block): boolean {
    return take(this, block)
  }

  headChanged(): void {
    mine(this)
  }
}
