import { present, type NodeId } from '../core/index.ts'
import { reportDecided, type ChainNode } from './chain-node.ts'
import type { ChainBlock } from './chain.ts'
import { continueDownload, request } from './download.ts'
import type { Blocks, ExchangeMessage } from './exchange-messages.ts'
import { isSound, type Payment } from './payment.ts'
import { respond } from './response.ts'

// The gossip that all blockchains share. A node follows one branch of its block tree, whose last block is its "head".
// It passes on each new head and each new payment, and downloads the blocks that it lacks.

/** The callbacks that a protocol provides for block exchange. */
export interface Exchanges<Block extends ChainBlock, Derived> extends ChainNode<Block, Derived> {
  /** Adds a block to the tree and applies the fork choice rule. Returns true if any block was connected. */
  take(block: Block): boolean
  /** Called after new blocks have changed the head. */
  headChanged?(): void
}

/** Handles one of the messages that all blockchains share. */
export function onExchange<Block extends ChainBlock, Derived>(
  node: Exchanges<Block, Derived>,
  message: ExchangeMessage<Block>,
  from: NodeId,
): void {
  switch (message.type) {
    case 'blocks':
      onBlocks(node, message, from)
      break
    case 'ask':
      respond(node, message, from)
      break
    case 'head':
      request(node, message.id, from)
      break
    case 'pay':
      onPayment(node, message.payment, from)
      break
    // `decideUpTo` sends this message to the node itself. It arrives only once the record of the decision is durable.
    case 'recorded':
      if (from === node.env.self) reportDecided(node, message.height)
      break
  }
}

/** Sends the message to all peers but `except`, without waiting for the disk. */
export function tellOthers<Message>(
  { env, nodes }: { readonly env: Teller<Message>; readonly nodes: readonly NodeId[] },
  message: Message,
  except?: NodeId,
): void {
  for (const id of nodes) if (id !== env.self && id !== except) env.sendAhead(id, message)
}

/** The part of a node's environment that `tellOthers` needs. */
interface Teller<Message> {
  readonly self: NodeId
  sendAhead(to: NodeId, message: Message): void
}

/** Adds blocks, and announces the head if it changed. `from` is undefined if this node produced them. */
export function onBlocks<Block extends ChainBlock, Derived>(
  node: Exchanges<Block, Derived>,
  message: Blocks<Block>,
  from?: NodeId,
): void {
  const { chain, state } = node
  const headBefore = chain.head
  // `arrivals` counts the blocks that were ever added to the tree. It lets a download tell which blocks are new.
  const arrivalsBefore = state.tree.arrivals
  // A `blocks` message leads toward one block, `wanted`: the block that we asked for, or the sender's new head. That
  // block is an orphan if we have received it, but lack its parent.
  const wasOrphan = chain.tree.isOrphan(message.wanted)

  for (const block of message.blocks) node.take(block)

  // The blocks after a dropped one may have been dropped only because of it, so the first one shows the reason.
  const dropped = message.blocks.find(({ id }) => chain.tree.get(id) === undefined && !chain.tree.isOrphan(id))
  if (dropped !== undefined) chain.lastDropped = dropped

  if (chain.head !== headBefore) {
    const { block } = present(chain.tree.get(chain.head), 'the head is in the tree')
    tellOthers(node, { type: 'blocks', blocks: [block], wanted: block.id }, from)
    node.headChanged?.()
  }

  // Our own blocks have no missing ancestors, so there is nothing to download.
  if (from === undefined || from === node.env.self) return

  // If the wanted block has just become an orphan, start to download its ancestors. It would be wrong to start whenever
  // that block is missing: `take` drops some blocks, such as one whose time has not come, and would drop them again.
  // Any other message may be the response to a download in progress.
  const isNewOrphan = !wasOrphan && chain.tree.isOrphan(message.wanted)
  if (isNewOrphan) request(node, message.wanted, from)
  else continueDownload(node, message, from, arrivalsBefore)
}

/** Adds a payment to the pool and relays it. Returns false if it is a duplicate, invalid, or rejected by the pool. */
export function onPayment<Block extends ChainBlock, Derived>(
  node: ChainNode<Block, Derived>,
  payment: Payment,
  from?: NodeId,
): boolean {
  const { chain, env } = node
  // Most payments arrive from several peers, so drop duplicates before the expensive signature check in `isSound`. Each
  // account numbers its payments, and the pool knows the last number that the account has used.
  if (payment.sequence <= chain.pool.account(payment.from).sequence) return false
  if (!isSound(payment, env)) return false

  const refusal = chain.pool.take(payment)
  if (refusal !== undefined) return false

  tellOthers(node, { type: 'pay', payment }, from)
  return true
}
