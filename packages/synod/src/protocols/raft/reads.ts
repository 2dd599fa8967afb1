import { assert, longestRoundTrip, type NodeId, type ReadId } from '../../core/index.ts'
import { quorumReached, quorumVotes } from './log.ts'
import { followers, sendHeartbeat } from './replication.ts'
import type { RaftContext } from './raft-context.ts'

// Linearizable reads with the ReadIndex protocol (§6.4 of Ongaro's dissertation on Raft). A leader may serve a read
// once two things hold:
//
// 1. Everything that was committed when the read arrived is applied. `read` notes that index. It is later passed to
//    `env.readable`, and the member serves the read once it has applied that far.
// 2. There was no newer leader when the read arrived. To prove that, the leader sends a numbered _round_ of heartbeats
//    after the arrival. Responses echo the number, and the read is _confirmed_ once a quorum has responded.
//
// Rounds start at 0 again when the process restarts. That is safe, because a restarted leader needs a new term, and
// only responses to requests of the current term count (term-notice.ts).

/** Begins a linearizable read, or returns false if this member is not the leader. */
export function read(raft: RaftContext, id: ReadId): boolean {
  const { state } = raft
  if (state.role !== 'leader') return false
  assert(
    state.reads.every((pending) => pending.id !== id),
    'the id of a read is never used twice',
  )

  // A new leader's commit index may lag behind what earlier leaders have committed. But its own first entry, at
  // `termStart`, follows all of that. Round 0 means that no round has begun for this read.
  state.reads.push({ id, index: Math.max(state.commitIndex, state.termStart), round: 0 })
  proceedWithReads(raft)
  return true
}

/**
 * Answers the reads that are confirmed, and begins a round for those that have none. Called after any event that may
 * have confirmed leadership or advanced the commit index.
 */
export function proceedWithReads(raft: RaftContext): void {
  const { state } = raft
  // Reads wait until the leader has committed its first entry. Only then is its commit index up to date.
  if (state.role !== 'leader' || state.reads.length === 0 || state.commitIndex < state.termStart) return

  answerConfirmed(raft)

  const needsRound = state.reads.some((pending) => pending.round === 0)
  if (!needsRound) return

  // Normally one round is in flight at a time, and the reads that arrive meanwhile wait for the next one. With a
  // distant follower that wait would be too long, so rounds may then overlap. `longestRoundTrip` is 0 unless some
  // follower is distant, because the links report a round trip below 4 ms as 0.
  const isRoundInFlight = state.reads.some((pending) => pending.round > 0)
  if (isRoundInFlight && longestRoundTrip(raft.env, followers(raft)) === 0) return

  state.round++
  for (const pending of state.reads) pending.round ||= state.round
  // Include learners: the read may come from a learner's client, and the learner needs the commit index.
  for (const follower of followers(raft)) sendHeartbeat(raft, follower)

  // A single voter is a quorum by itself, and gets no responses.
  answerConfirmed(raft)
}

/** Releases the reads whose round a quorum has responded to. */
function answerConfirmed(raft: RaftContext): void {
  const { state, env } = raft
  // Find the latest round that a quorum has responded to. `progress` has each follower's latest, and the leader counts
  // as having responded to every round. If it is in round 7, and two followers have echoed 6 and 4, the result is 6.
  const confirmed = quorumReached(state, (id) => (id === env.self ? state.round : state.progress[id]?.round))
  const isConfirmed = (round: number): boolean => round > 0 && round <= confirmed
  const answered = state.reads.filter((pending) => isConfirmed(pending.round))
  if (answered.length === 0) return

  state.reads = state.reads.filter((pending) => !isConfirmed(pending.round))
  for (const { id, index } of answered) env.readable(id, index)
}

/**
 * Whether this leader can serve reads, and forms a quorum with `peer` alone, as in a cluster of three. A read request
 * that `peer` sends in this term then shows that the peer still follows this leader, so no round is needed.
 */
export function isConfirmedBy({ state, env }: RaftContext, peer: NodeId): boolean {
  if (state.role !== 'leader' || state.termStart > state.commitIndex) return false
  return quorumVotes(state, { [env.self]: true, [peer]: true }) === 'won'
}

/** Fails the pending reads of a deposed leader. Members retry them at the new leader, with new IDs. */
export function dropReads(raft: RaftContext): void {
  const { reads } = raft.state
  raft.state.reads = []
  for (const { id } of reads) raft.env.unreadable(id)
}
