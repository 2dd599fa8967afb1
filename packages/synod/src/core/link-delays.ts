import type { LinkDelays, Milliseconds, NodeId } from './contract.ts'

/** Below this round trip, a disk sync or a busy event loop takes about as long, and batching gains more than pipelining. */
const roundTripMin: Milliseconds = 4

/** Turns a measurement into a result of `LinkDelays.roundTrip`. */
export function significantRoundTrip(measured: Milliseconds): Milliseconds {
  return measured < roundTripMin ? 0 : measured
}

export function longestRoundTrip(links: LinkDelays, peers: readonly NodeId[]): Milliseconds {
  let longest = 0
  for (const peer of peers) longest = Math.max(longest, links.roundTrip?.(peer) ?? 0)
  return longest
}

/** Whether saving a round trip to this peer is worth an additional message. */
export function isDistant(links: LinkDelays, peer: NodeId): boolean {
  return (links.roundTrip?.(peer) ?? 0) > 0
}

/** Whether bulk messages are still on their way to this peer. A copy would only queue behind them. */
export function isInTransit(links: LinkDelays, peer: NodeId): boolean {
  return (links.backlog?.(peer) ?? 0) > 0
}
