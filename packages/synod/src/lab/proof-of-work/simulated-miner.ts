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

/** A payment order for hand-written plans. Sending one payer's orders to two nodes can cause a double spend. */
interface Order extends Give {
  /** The position of the payer among the nodes. Default: the node that gets the order. */
  readonly from?: number
}

/**
 * A miner for simulations: the production class, with an input that pays from the account named after the node. A plan
 * can tell it to mine selfishly, that is, to withhold its blocks until publishing them wastes the others' work.
 */
export class SimulatedMiner extends ProofOfWork {
  declare state: SelfishState
  private readonly signerOf: (payer: NodeId) => Signs

  constructor(
    env: ProofOfWorkEnvironment & Signs,
    nodes: readonly NodeId[],
    options: ProofOfWorkOptions,
    signerOf: (payer: NodeId) => Signs = () => env,
  ) {
    // The production code announces every new block, so the environment must filter out withheld ones.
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
    // Any timer but the periodic announcement of the head may have produced a block.
    const isOwnBlock = true
    if (timer !== 'head') this.publish(blocksToPublish(this.state, this.env.self, isOwnBlock))
  }

  override receive(message: Message, from: NodeId): void {
    const { self } = this.env
    // `shown` lists the blocks that a selfish miner has published. It is undefined for an honest miner.
    const heightBefore = this.state.shown && publicHeight(this.state, self)
    super.receive(message, from)

    const hasPublicChainGrown = heightBefore !== undefined && publicHeight(this.state, self) > heightBefore
    const isOwnBlock = false
    if (hasPublicChainGrown) this.publish(blocksToPublish(this.state, self, isOwnBlock))
  }

  /**
   * Takes a block as the production class does, and returns whether it was connected to the tree. It also checks which
   * blocks the node refuses. An invariant cannot, because it sees neither those nor the node's clock.
   */
  override take(block: Block): boolean {
    const { chain, env, options } = this
    const isKept = (): boolean => chain.tree.has(block.id) || chain.tree.isOrphan(block.id)
    const wasKept = isKept()
    const isEarly = block.time * 1000 - env.date() > options.aheadMax

    const isConnected = super.take(block)

    if (isEarly) assert(isKept() === wasKept, 'a block from the future is dropped')
    else if (!wasKept && this.mustConnect(block)) assert(isConnected, 'a valid block is connected')
    return isConnected
  }

  /** Whether a block is certainly valid. One with payments may still be rejected by the ledger. */
  private mustConnect(block: Block): boolean {
    const { chain, state, options } = this
    const parent = chain.tree.get(block.parent)
    if (parent === undefined || block.payments.length > 0) return false
    return meetsTarget(block) && brokenByContent(block, parent, state.tree, options) === undefined
  }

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
