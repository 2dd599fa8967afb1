// Fetches missing blocks from a peer. A request names the wanted block and a locator, which is a list of blocks that
// the node already has. The peer responds with the next few blocks, and the node asks again until it has the wanted
// one. The tree's `arrivals` counts its blocks, so a block's `arrival` tells whether it was added before or after a
// request.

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

  // Forget the downloads from nodes that are not peers. Such nodes come and go, and each would lengthen the locator.
  for (const id of Object.keys(downloads)) {
    if (id !== peer && !node.nodes.includes(id)) delete downloads[id]
  }

  downloads[peer] = { reached: downloads[peer]?.reached, arrivals: state.tree.arrivals }
  env.sendAhead(peer, { type: 'ask', wanted, known: locator(node) })
}

/**
 * The blocks after which a response may start. A branch does not move the head until enough of it has arrived, so the
 * blocks that downloads have reached are listed too. A download therefore resumes after a lost message, with any peer.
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
 * rests until the peer announces its head again. `arrivalsBefore` is the tree's `arrivals` before the response.
 */
export function continueDownload<Block extends ChainBlock, Derived>(
  node: ChainNode<Block, Derived>,
  { blocks, wanted }: Blocks<Block>,
  peer: NodeId,
  arrivalsBefore: number,
): void {
  const { state, chain } = node
  const download = state.downloads?.[peer]
  if (state.downloads === undefined || download === undefined || chain.tree.has(wanted)) return

  // Find the response's last block that is now in the tree. If there is none, the response has brought us no further.
  const connected = blocks.findLast(({ id }) => chain.tree.get(id) !== undefined)
  const last = connected && chain.tree.get(connected.id)
  if (last === undefined) return
  state.downloads[peer] = { ...download, reached: last.block.id }

  // If later blocks of the response are not in the tree, they are invalid or ahead of our clock. Asking for them again
  // would only have them rejected again.
  if (connected !== blocks.at(-1)) return

  // Of several responses with the same blocks, only the first one continues, so parallel downloads merge into one.
  const isNew = last.arrival >= arrivalsBefore
  // The locator has gaps, so a download may first have to pass blocks that the node had before it sent the request.
  const previous = download.reached === undefined ? undefined : chain.tree.get(download.reached)
  const passesOldBlocks = last.arrival < download.arrivals && last.height > (previous?.height ?? 0)
  if (isNew || passesOldBlocks) request(node, wanted, peer)
}
