import { assert, overlay, type NodeId, type Signs, type TimerName } from '../../core/index.ts'
import {
  ProofOfWork,
  type Block,
  type Message,
  type ProofOfWorkEnvironment,
  type ProofOfWorkOptions,
} from '../../protocols/proof-of-work/index.ts'
import { paymentOf, type Give } from '../chains/account-owner.ts'
import { brokenByContent, meetsTarget } from './block-rules.ts'
import { revealsWithheld, blocksToPublish, publicHeight, type SelfishState } from './selfish-strategy.ts'

/**
 * An order to make a payment, for a hand-written plan (the script of a simulated run). Sending one payer's orders to
 * two nodes can cause a double spend.
 */
interface Order extends Give {
  /** The position of the payer among the nodes. Default: the node that gets the order. */
  readonly from?: number
}

// The last argument of `blocksToPublish` says who has found the newest block.
const foundByThisMiner = true
const foundByAnother = false

/**
 * A miner for simulations. It is the production class, with two methods that a plan can call: `give` makes a payment,
 * and `mineSelfishly` makes it withhold its blocks until publishing them wastes the other miners' work.
 */
export class SimulatedMiner extends ProofOfWork {
  /** Adds `shown`, the IDs of the blocks that a selfish miner has published. It is undefined for an honest miner. */
  declare state: SelfishState
  /** Returns the signing key of an account. Each node has an account of its own name. */
  private readonly signerOf: (payer: NodeId) => Signs

  constructor(
    env: ProofOfWorkEnvironment & Signs,
    nodes: readonly NodeId[],
    options: ProofOfWorkOptions,
    signerOf: (payer: NodeId) => Signs = () => env,
  ) {
    // The production code announces every new block with `sendAhead`. So it gets an `overlay` of the environment, in
    // which that one method drops any message about a withheld block.
    const sendAhead: typeof env.sendAhead = (to, message, ...rest) => {
      if (!revealsWithheld(message, this.state, env.self)) env.sendAhead(to, message, ...rest)
    }
    super(overlay(env, { sendAhead }), nodes, options)
    this.signerOf = signerOf
  }

  /** Switches to selfish mining, with all blocks so far counting as published. It always succeeds, and returns true. */
  mineSelfishly(): boolean {
    const { tree } = this.state
    this.state.shown = Object.values(tree.entries).map(({ block }) => block.id)
    return true
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)
    // The timer `head` only makes the miner announce its chain. Any other timer may have produced a block. An honest
    // miner withholds nothing, so it never has blocks to publish here.
    if (timer !== 'head') this.publish(blocksToPublish(this.state, this.env.self, foundByThisMiner))
  }

  override receive(message: Message, from: NodeId): void {
    const { self } = this.env
    // Only a selfish miner needs to watch the public chain.
    const isSelfish = this.state.shown !== undefined
    const heightBefore = isSelfish ? publicHeight(this.state, self) : undefined
    super.receive(message, from)

    const hasPublicChainGrown = heightBefore !== undefined && publicHeight(this.state, self) > heightBefore
    if (hasPublicChainGrown) this.publish(blocksToPublish(this.state, self, foundByAnother))
  }

  /**
   * Handles a block as the production class does, and returns whether it was connected to the tree. It also asserts
   * that the node refuses the right blocks. An invariant could not, because it sees neither a refused block nor the
   * clock.
   */
  override take(block: Block): boolean {
    const { chain, env, options } = this
    // A node keeps a block either in its tree, or as an orphan until the block's parent arrives.
    const isKept = (): boolean => chain.tree.has(block.id) || chain.tree.isOrphan(block.id)
    const wasKept = isKept()
    const blockTimeMs = block.time * 1000
    // A block's timestamp may be ahead of the node's clock by at most `aheadMax`.
    const isFromFuture = blockTimeMs - env.date() > options.aheadMax

    const isConnected = super.take(block)

    if (isFromFuture) assert(isKept() === wasKept, 'a block from the future is dropped')
    else if (!wasKept && this.mustConnect(block)) assert(isConnected, 'a valid block is connected')
    return isConnected
  }

  /** Whether a block is certainly valid. One with payments may still be rejected by the ledger. */
  private mustConnect(block: Block): boolean {
    const { chain, state, options } = this
    const parent = chain.tree.get(block.parent)
    if (parent === undefined || block.payments.length > 0) return false

    const hasProofOfWork = meetsTarget(block)
    if (!hasProofOfWork) return false
    const brokenRule = brokenByContent(block, parent, state.tree, options)
    return brokenRule === undefined
  }

  /** Sends withheld blocks to all other nodes. `wanted` tells a receiver which block to catch up to. */
  private publish(blocks: readonly Block[]): void {
    const last = blocks.at(-1)
    if (last === undefined) return

    this.state.shown?.push(...blocks.map(({ id }) => id))
    for (const id of this.nodes)
      if (id !== this.env.self) this.env.sendAhead(id, { type: 'blocks', blocks, wanted: last.id })
  }

  /** Signs and submits a payment. Returns whether the node has accepted it. */
  give(order: Order): boolean {
    const namedPayer = order.from === undefined ? undefined : this.nodes[order.from]
    const payer = namedPayer ?? this.env.self
    return this.pay(paymentOf(this, this.signerOf(payer), order, payer))
  }
}
