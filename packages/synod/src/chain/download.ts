// Fetches missing blocks from a peer. A request names the wanted block and a "locator", which is a sample of the blocks
// that the node already has. The peer finds the latest of them that it has too, and responds with the next few blocks.
// The node asks again until it has the wanted one.
//
// `tree.get` finds only valid blocks. `tree.has` is also true for an invalid one, which must not be requested again.

import { present, type NodeId } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import type { ChainNode } from './chain-node.ts'
import type { ChainBlock } from './chain.ts'
import type { Blocks } from './exchange-messages.ts'

/** Requests a block that is not in the tree, and its missing ancestors. */
export function request<Block extends ChainBlock, Derived>(
  node: ChainNode<Block, Derived>,
  wanted: BlockId,
  peer: NodeId,
): void {
  const { state, chain, env } = node
  if (chain.tree.has(wanted)) return

  state.downloads ??= {}
  const { downloads } = state

  // A node that is not in our list of peers can announce blocks too. Forget the earlier downloads from such nodes: they
  // come and go, and each download would add a block to the locator.
  for (const id of Object.keys(downloads)) {
    if (id !== peer && !node.nodes.includes(id)) delete downloads[id]
  }

  // A download's progress has two fields:
  // - `reached` is the last block of the peer's latest response that is in our tree.
  // - `arrivals` is the number of blocks that had ever been added to the tree when we sent the latest request.
  downloads[peer] = { reached: downloads[peer]?.reached, arrivals: state.tree.arrivals }
  env.sendAhead(peer, { type: 'ask', wanted, known: locator(node) })
}

/**
 * Lists blocks that this node has, after which a response may start.
 *
 * The main chain alone is not enough, because a branch that is being downloaded becomes the main chain only once enough
 * of it has arrived. So the list also has the block that each download has reached. That lets a download resume after a
 * lost message, even with another peer.
 */
function locator<Block extends ChainBlock, Derived>({ state, chain }: ChainNode<Block, Derived>): BlockId[] {
  const known = new Set<BlockId>()

  for (const { reached } of Object.values(state.downloads ?? {}))
    if (reached !== undefined && chain.tree.get(reached) !== undefined) known.add(reached)

  // The main chain, from the head backward, in steps that double.
  let step = 1
  for (let height = chain.ledger.height; height >= 0; height -= step, step *= 2)
    known.add(present(chain.at(height), 'the chain has a block at each height'))

  return [...known]
}

/**
 * Records how far a response has come, and requests the next blocks if it advanced the download. Otherwise the download
 * rests until the peer announces its head again.
 *
 * The tree numbers its blocks in the order in which it adds them. A block's number is its `arrival`, and the tree's
 * `arrivals` is the next number. `arrivalsBeforeResponse` is the value that it had before this response was handled.
 */
export function continueDownload<Block extends ChainBlock, Derived>(
  node: ChainNode<Block, Derived>,
  { blocks, wanted }: Blocks<Block>,
  peer: NodeId,
  arrivalsBeforeResponse: number,
): void {
  const { state, chain } = node
  const download = state.downloads?.[peer]
  if (state.downloads === undefined || download === undefined || chain.tree.has(wanted)) return

  // Find the response's last block that is now in the tree. If there is none, the response has brought us no further.
  const reachedBlock = blocks.findLast(({ id }) => chain.tree.get(id) !== undefined)
  const reached = reachedBlock && chain.tree.get(reachedBlock.id)
  if (reached === undefined) return
  state.downloads[peer] = { ...download, reached: reached.block.id }

  // If later blocks of the response are not in the tree, they are invalid or ahead of our clock. Asking for them again
  // would only have them rejected again.
  if (reachedBlock !== blocks.at(-1)) return

  // Ask for more only if the response was a step forward. That depends on when its last block entered our tree. Suppose
  // that `arrivals` was 50 at our request, and 60 just before the response. Then the block's `arrival` is:
  //
  // - 60 or more: this response has brought new blocks. This is the usual case.
  // - 50 to 59: another peer was faster. This download ends, so parallel ones merge.
  // - Below 50: the locator is only a sample, so the peer may have started well below the first block that we lack. We
  //   go on through these old blocks, as long as each response ends higher than the previous one.
  const isNew = reached.arrival >= arrivalsBeforeResponse
  const predatesRequest = reached.arrival < download.arrivals
  const reachedEarlier = download.reached === undefined ? undefined : chain.tree.get(download.reached)
  const passesOldBlocks = predatesRequest && reached.height > (reachedEarlier?.height ?? 0)

  if (isNew || passesOldBlocks) request(node, wanted, peer)
}
