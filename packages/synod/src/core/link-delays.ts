import type { Index, LinkDelays, Milliseconds, NodeId } from './contract.ts'

// Helpers with which protocols adapt to slow or long links. A peer is _distant_ if its round trip is at least
// `roundTripMin`. For any other peer, the links report a round trip of 0.

/**
 * A shorter round trip does not matter, because a disk sync or a busy event loop takes about as long. Sending fewer,
 * larger messages then gains more than sending them early.
 */
const roundTripMin: Milliseconds = 4

/** Returns the round trip that the links should report for a measured one. */
export function significantRoundTrip(measured: Milliseconds): Milliseconds {
  return measured < roundTripMin ? 0 : measured
}

/** The longest round trip to any of these peers. It is 0 if none is distant, or if the links do not measure it. */
export function longestRoundTrip(links: LinkDelays, peers: readonly NodeId[]): Milliseconds {
  let longest = 0
  for (const peer of peers) longest = Math.max(longest, links.roundTrip?.(peer) ?? 0)
  return longest
}

/** Whether the peer is so far away that a protocol should send additional messages to save a round trip. */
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

// The rest of this file helps a leader decide whether a distant learner (a member without a vote) has caught up.
//
// A nearby learner has caught up if it has acknowledged everything that was committed one heartbeat ago. A distant
// learner cannot respond that fast, so under constant load it would never qualify. The leader therefore remembers the
// commit index at several past heartbeats, and compares a distant learner with an older one.
//
// For example, with heartbeats every 100 ms, a round trip of 150 ms takes two heartbeats, and the learner's disk gets a
// third. If `earlierCommits` is [90, 80, 70], that learner is compared with the third entry, and must have index 70.

/** The parts of a Raft or Multi-Paxos leader that are needed here. */
interface Leader {
  /** `earlierCommits` has the commit index at each of the past few heartbeats, newest first. */
  readonly state: { earlierCommits?: readonly Index[] }
  readonly env: LinkDelays
  readonly options: { readonly heartbeatInterval: Milliseconds }
}

/**
 * How many heartbeats pass until the most distant of these peers can respond: its round trip, plus one heartbeat for
 * its disk. Returns 0 if no peer is distant.
 */
function heartbeatsToRespond({ env, options }: Leader, peers: readonly NodeId[]): number {
  const roundTrip = longestRoundTrip(env, peers)
  return roundTrip === 0 ? 0 : 1 + Math.ceil(roundTrip / options.heartbeatInterval)
}

/** Call this at each heartbeat, with the commit index at the previous one. It keeps as many as the peers need. */
export function rememberCommit(leader: Leader, peers: readonly NodeId[], index: Index): void {
  const { state } = leader
  const count = heartbeatsToRespond(leader, peers)
  // Leave the field unset as long as no peer has been distant.
  if (count === 0 && state.earlierCommits === undefined) return

  const earlier = state.earlierCommits ?? []
  state.earlierCommits = [index, ...earlier].slice(0, count)
}

/** The commit index that a distant peer has had time to acknowledge, or undefined if the peer is not distant. */
export function commitBeforeRoundTrip(leader: Leader, peer: NodeId): Index | undefined {
  const heartbeats = heartbeatsToRespond(leader, [peer])
  // Go back that many heartbeats, or as far as the list reaches.
  return leader.state.earlierCommits?.slice(0, heartbeats).at(-1)
}
