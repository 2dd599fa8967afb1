import { assert, longestRoundTrip, type NodeId, type ReadId } from '../../core/index.ts'
import { quorumReached, quorumVotes } from './log.ts'
import { followers, sendHeartbeat } from './replication.ts'
import type { RaftContext } from './raft-context.ts'

/**
 * Begins a linearizable read with ReadIndex (Ongaro §6.4), or returns false if this member is not the leader. A read
 * may be served once everything committed at its arrival is applied, and a quorum has responded to a _round_ of
 * heartbeats that started after its arrival. Those responses prove that there was no newer leader.
 *
 * Rounds restart with the process, but a term has one leader and ends when that restarts. A response therefore counts
 * only if its request was sent in the current term (term-notice.ts).
 */
export function read(raft: RaftContext, id: ReadId): boolean {
  const { state } = raft
  if (state.role !== 'leader') return false
  assert(
    state.reads.every((pending) => pending.id !== id),
    'the id of a read is never used twice',
  )

  // `termStart` is the index of this leader's first entry. It follows everything that earlier leaders have committed.
  state.reads.push({ id, index: Math.max(state.commitIndex, state.termStart), round: 0 })
  proceedWithReads(raft)
  return true
}

/**
 * Answers the reads that are confirmed, and begins a round for those that have none. Called after any event that may
 * have confirmed leadership or advanced the commit index.
 *
 * Normally one round is in flight at a time, and the reads that arrive meanwhile share the next one. If any follower
 * has a long round trip, that wait would be too long, so rounds may overlap.
 */
export function proceedWithReads(raft: RaftContext): void {
  const { state } = raft
  // Until it commits an entry from its own term, a leader does not know which entries are committed (§8).
  if (state.role !== 'leader' || state.reads.length === 0 || state.commitIndex < state.termStart) return

  answerConfirmed(raft)

  // A read's round is 0 until one has begun for it.
  const needsRound = state.reads.some((pending) => pending.round === 0)
  if (!needsRound) return
  const isRoundInFlight = state.reads.some((pending) => pending.round > 0)
  // The longest round trip counts as 0 if all followers are near.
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
  const confirmed = quorumReached(state, (id) => (id === env.self ? state.round : state.progress[id]?.round))
  const isConfirmed = (round: number): boolean => round > 0 && round <= confirmed
  const answered = state.reads.filter((pending) => isConfirmed(pending.round))
  if (answered.length === 0) return

  state.reads = state.reads.filter((pending) => !isConfirmed(pending.round))
  for (const { id, index } of answered) env.readable(id, index)
}

/**
 * Whether the leader and `peer` alone are a quorum. A read request from `peer` then confirms the leadership as a
 * response to a round would.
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
