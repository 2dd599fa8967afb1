import { present, type NodeId } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import { reportDecided, type ChainNode } from './chain-node.ts'
import type { Chain, ChainBlock } from './chain.ts'
import type { Ask, Blocks, ExchangeMessage } from './exchange-messages.ts'
import { isSound, type Payment } from './payment.ts'

/** The callbacks that a protocol provides for block exchange. */
export interface Exchanges<Block extends ChainBlock, Derived> extends ChainNode<Block, Derived> {
  /** Adds a block to the tree and applies the fork choice rule. Returns true if any block was connected. */
  take(block: Block): boolean
  /** Called after new blocks have changed the head. */
  headChanged?(): void
}

/** Limits for one message. A single block is sent even if it exceeds `paymentsMax`. */
const blocksMax = 100
const paymentsMax = 2000

export function onExchange<Block extends ChainBlock, Derived>(
  node: Exchanges<Block, Derived>,
  message: ExchangeMessage<Block>,
  from: NodeId,
): void {
  switch (message.type) {
    case 'blocks':
      return onBlocks(node, message, from)
    case 'ask':
      return onAsk(node, message, from)
    case 'head':
      return ask(node, message.id, from)
    case 'pay':
      return void onPayment(node, message.payment, from)
    case 'recorded':
      return from === node.env.self ? reportDecided(node, message.height) : undefined
  }
}

export function tellOthers<Message>(
  { env, nodes }: { readonly env: Teller<Message>; readonly nodes: readonly NodeId[] },
  message: Message,
  except?: NodeId,
): void {
  for (const id of nodes) if (id !== env.self && id !== except) env.sendAhead(id, message)
}

interface Teller<Message> {
  readonly self: NodeId
  sendAhead(to: NodeId, message: Message): void
}

/** Adds blocks, and announces the head if it changed. `from` is undefined if this node produced them. */
export function onBlocks<Block extends ChainBlock, Derived>(
  node: Exchanges<Block, Derived>,
  { blocks, wanted }: Blocks<Block>,
  from?: NodeId,
): void {
  const { chain } = node
  const head = chain.head
  const connected = blocks.filter((block) => node.take(block))
  if (chain.head !== head) {
    const { block } = present(chain.tree.get(chain.head), 'the head is in the tree')
    tellOthers(node, { type: 'blocks', blocks: [block], wanted: block.id }, from)
    node.headChanged?.()
  }
  const isNew = blocks.length === 1 && blocks[0]?.id === wanted
  // Request more only if the response made progress. Otherwise the exchange would loop forever.
  if (from !== undefined && (isNew || connected.length > 0)) ask(node, wanted, from)
}

/** Requests a block that is not in the tree, and its missing ancestors. */
function ask<Block extends ChainBlock, Derived>(
  { env, chain }: ChainNode<Block, Derived>,
  wanted: BlockId,
  from: NodeId,
): void {
  if (chain.tree.has(wanted)) return
  const known: BlockId[] = []
  for (let [height, step] = [chain.ledger.height, 1]; height >= 0; height -= step, step *= 2)
    known.push(present(chain.at(height), 'the chain has a block at each height'))
  env.sendAhead(from, { type: 'ask', wanted, known })
}

function onAsk<Block extends ChainBlock, Derived>(
  { env, chain }: ChainNode<Block, Derived>,
  request: Ask,
  from: NodeId,
): void {
  const missing = firstMissing(chain, request)
  let payments = 0
  const tooMany = missing.findIndex((block, i) => {
    payments += block.payments.length
    return i === blocksMax || (i > 0 && payments > paymentsMax)
  })
  const blocks = missing.slice(0, tooMany < 0 ? undefined : tooMany)
  if (blocks.length > 0) env.sendAhead(from, { type: 'blocks', blocks, wanted: request.wanted })
}

/**
 * The blocks that the requester needs next, oldest first. A new node sends one request per hundred blocks, so this must
 * not traverse the whole chain. It walks backward only along a side branch.
 */
function firstMissing<Block extends ChainBlock, Derived>(
  chain: Chain<Block, Derived>,
  { wanted, known }: Ask,
): readonly Block[] {
  const shared = new Set(known)
  const sideBranch: Block[] = []
  let fork = 0
  for (const { block, height } of chain.tree.ancestry(wanted)) {
    if (shared.has(block.id)) return sideBranch.toReversed()
    fork = height
    if (chain.at(height) === block.id) break
    sideBranch.push(block)
  }
  let height = 0
  for (const id of shared) {
    const at = chain.tree.get(id)?.height ?? 0
    if (at > height && at < fork && chain.at(at) === id) height = at
  }
  const missing: Block[] = []
  while (height < fork && missing.length <= blocksMax) {
    const id = present(chain.at(++height), 'the chain has a block at each height')
    missing.push(present(chain.tree.get(id), 'the tree has all blocks of the chain').block)
  }
  return [...missing, ...sideBranch.toReversed()]
}

/** Adds a payment to the pool and relays it. Returns false if it is a duplicate, invalid, or rejected by the pool. */
export function onPayment<Block extends ChainBlock, Derived>(
  node: ChainNode<Block, Derived>,
  payment: Payment,
  from?: NodeId,
): boolean {
  const { chain, env } = node
  // Most payments arrive from several peers, so drop duplicates before the expensive signature check.
  if (payment.sequence <= chain.pool.account(payment.from).sequence) return false
  if (!isSound(payment, env) || chain.pool.take(payment) !== undefined) return false
  tellOthers(node, { type: 'pay', payment }, from)
  return true
}
