import { isInTransit, type NodeId } from '../../core/index.ts'
import type { RaftContext } from './raft-context.ts'
import type { Progress } from './state.ts'

/**
 * Whether the oldest unacknowledged append to a follower was lost. The leader asks this after each response, and sends
 * the entries again if so. A wrong answer costs bandwidth or time, but never safety.
 *
 * Appends have no timer of their own. The leader compares _rounds_ instead: a counter that it increments for each
 * heartbeat and for each batch of reads. Every request carries the current round, and the response echoes it. Here that
 * echo is `respondedRound`.
 *
 * ```text
 * round  leader                            follower
 *   4    append ---------------------x     (lost)
 *   5    heartbeat ----------------------->
 *        <------------------- response to 5   too early to tell
 *   6    heartbeat ----------------------->
 *        <------------------- response to 6   the append is still unacknowledged, so it was lost
 * ```
 *
 * While later appends keep the link busy, this rule detects nothing. The follower then rejects those appends, which
 * also reveals the loss.
 */
export function isAppendLost(raft: RaftContext, follower: NodeId, progress: Progress, respondedRound: number): boolean {
  // `inflight` has the unacknowledged appends, oldest first, each with the round in which it was sent.
  const oldest = progress.inflight[0]
  if (oldest === undefined) return false

  // First, enough time must have passed. Reads can start many rounds in a short time, so only heartbeats show that: the
  // leader must have sent two since the append. `heartbeatRounds.previous` is the round of the second-latest one.
  const isRecent = oldest.round >= raft.state.heartbeatRounds.previous
  if (isRecent) return false

  // Second, as in the diagram, the response must be at least two rounds later than the append. It need not be to the
  // latest round, because a distant follower's responses always arrive after a further round has begun.
  return respondedRound >= oldest.round + 2 && !mayHaveOvertaken(raft, follower, progress, respondedRound)
}

/**
 * Whether the heartbeat of `round` may have arrived before the append. Heartbeats are urgent messages, so they overtake
 * appends that are queued on a slow link.
 *
 * `isInTransit` says whether appends are on the link right now. That is not enough, because the link may have drained
 * while the response waited for the follower's disk. `overtakingRound` therefore remembers the last round in which a
 * heartbeat was sent while appends were queued.
 */
function mayHaveOvertaken(raft: RaftContext, follower: NodeId, progress: Progress, round: number): boolean {
  return isInTransit(raft.env, follower) || round <= (progress.overtakingRound ?? 0)
}
