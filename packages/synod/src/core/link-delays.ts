import type { Index, LinkDelays, Milliseconds, NodeId } from './contract.ts'

// Helpers with which protocols adapt to slow or long links. A peer is _distant_ if its round trip is significant.

/**
 * Below this round trip, a disk sync or a busy event loop takes about as long, and batching gains more than pipelining.
 */
const roundTripMin: Milliseconds = 4

/** Turns a measurement into a result of `LinkDelays.roundTrip`: 0 if it is too short to matter. */
export function significantRoundTrip(measured: Milliseconds): Milliseconds {
  return measured < roundTripMin ? 0 : measured
}

/** The longest round trip to any of these peers, or 0 if none is distant or the host does not measure them. */
export function longestRoundTrip(links: LinkDelays, peers: readonly NodeId[]): Milliseconds {
  let longest = 0
  for (const peer of peers) longest = Math.max(longest, links.roundTrip?.(peer) ?? 0)
  return longest
}

/** Whether saving a round trip to this peer is worth an additional message. */
export function isDistant(links: LinkDelays, peer: NodeId): boolean {
  return (links.roundTrip?.(peer) ?? 0) > 0
}

/**
 * Whether bulk messages, such as log entries, are still on their way to this peer. Sending them again would be useless,
 * because the copies would queue behind them.
 */
export function isInTransit(links: LinkDelays, peer: NodeId): boolean {
  return (links.backlog?.(peer) ?? 0) > 0
}

/**
 * The part of a Raft or Multi-Paxos leader that the functions below use. A learner counts as caught up if it has what
 * was committed a heartbeat ago. A distant one cannot respond that fast, so the leader keeps older commit indexes for
 * it in `earlierCommits`, newest first.
 */
interface Leader {
  readonly state: { earlierCommits?: readonly Index[] }
  readonly env: LinkDelays
  readonly options: { readonly heartbeatInterval: Milliseconds }
}

/** The number of heartbeats that span the longest round trip, plus one for the peer's disk. 0 if no peer is distant. */
function heartbeatsAway({ env, options }: Leader, peers: readonly NodeId[]): number {
  const roundTrip = longestRoundTrip(env, peers)
  return roundTrip === 0 ? 0 : 1 + Math.ceil(roundTrip / options.heartbeatInterval)
}

/** Called at each heartbeat, with the commit index at the previous one. */
export function rememberCommit(leader: Leader, peers: readonly NodeId[], index: Index): void {
  const { state } = leader
  const count = heartbeatsAway(leader, peers)
  // Leave the field unset as long as no peer has been distant.
  if (count === 0 && state.earlierCommits === undefined) return

  const earlier = state.earlierCommits ?? []
  state.earlierCommits = [index, ...earlier].slice(0, count)
}

/** The commit index that a distant peer has had time to acknowledge, or undefined if the peer is not distant. */
export function commitBeforeRoundTrip(leader: Leader, peer: NodeId): Index | undefined {
  return leader.state.earlierCommits?.slice(0, heartbeatsAway(leader, [peer])).at(-1)
}
