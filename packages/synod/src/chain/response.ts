import { present, type NodeId } from '../core/index.ts'
import type { ChainNode } from './chain-node.ts'
import type { Chain, ChainBlock } from './chain.ts'
import type { Ask } from './exchange-messages.ts'

/**
 * The maximum number of blocks that a node walks back along a side branch, one that is not its main chain, for one
 * request. If the branch is longer, the node does not respond. The requester then downloads the node's main chain
 * instead, when the node next announces its head.
 */
const sideBranchMax = 1000

/**
 * Responds to a peer that is downloading blocks. It sends the next ones on the way to the `wanted` block, within the
 * response limits. The request's `known` lists some blocks that the peer already has.
 */
export function respond<Block extends ChainBlock, Derived>(
  { env, chain }: ChainNode<Block, Derived>,
  request: Ask,
  from: NodeId,
): void {
  const { responseBlocksMax, responsePaymentsMax } = chain.responseLimits
  const blocks: Block[] = []
  let payments = 0

  for (const block of missingBlocks(chain, request)) {
    payments += block.payments.length
    const exceedsLimit = blocks.length >= responseBlocksMax || payments > responsePaymentsMax
    // The first block is always sent, however many payments it has. Otherwise the download could never get past it.
    if (exceedsLimit && blocks.length > 0) break
    blocks.push(block)
  }

  if (blocks.length > 0) env.sendAhead(from, { type: 'blocks', blocks, wanted: request.wanted })
}

/**
 * Yields the blocks that the requester lacks, oldest first. The way to the wanted block has two parts, either of which
 * may be empty: a stretch of our main chain, and then a side branch that forks off it.
 *
 * A new node sends many requests, so one request must not cost a walk through the whole chain. Only the side branch is
 * walked backward. The main chain is read forward by height, and only as far as the caller takes blocks.
 */
function* missingBlocks<Block extends ChainBlock, Derived>(
  chain: Chain<Block, Derived>,
  { wanted, known }: Ask,
): Generator<Block> {
  const requesterHas = new Set(known)

  // Walk back from the wanted block to the main chain, or to a block that the requester has.
  const sideBranch: Block[] = []
  /** The height of the last block that is needed from the main chain, or 0 if none is. */
  let forkHeight = 0
  for (const { block, height } of chain.tree.ancestry(wanted)) {
    if (requesterHas.has(block.id)) break
    if (chain.at(height) === block.id) {
      forkHeight = height
      break
    }
    if (sideBranch.length === sideBranchMax) return
    sideBranch.push(block)
  }

  // Find the highest block of the main chain that the requester has.
  let commonHeight = 0
  for (const id of requesterHas) {
    const height = chain.tree.get(id)?.height ?? 0
    if (height > commonHeight && chain.at(height) === id) commonHeight = height
  }

  for (let height = commonHeight + 1; height <= forkHeight; height++) {
    const id = present(chain.at(height), 'the chain has a block at each height')
    yield present(chain.tree.get(id), 'the tree has all blocks of the chain').block
  }
  yield* sideBranch.toReversed()
}
