import { isInTransit, type NodeId } from '../../core/index.ts'
import type { RaftContext } from './raft-context.ts'
import type { Progress } from './state.ts'

/**
 * Whether the oldest unacknowledged append to a follower was lost. The leader asks this after each response
 * (`onAppended`), and sends the entries again if so. A wrong answer costs bandwidth or time, but never safety.
 * `answered` is the round that the response echoes.
 *
 * Appends have no timer of their own. The leader compares _rounds_ instead: a counter that it increments for each
 * heartbeat and for each batch of reads. Every request carries the current round, and the response echoes it.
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
export function isAppendLost(raft: RaftContext, follower: NodeId, progress: Progress, answered: number): boolean {
  const oldest = progress.inflight[0]
  if (oldest === undefined) return false

  // Reads can start many rounds in a short time, so also wait for one whole interval between two heartbeats.
  const isRecent = oldest.round >= raft.state.heartbeatRounds.previous
  if (isRecent) return false

  // The answered round must have begun well after the append. It need not be the latest round, to which a distant
  // follower never responds in time.
  return answered >= oldest.round + 2 && !mayHaveOvertaken(raft, follower, progress, answered)
}

/**
 * Whether the heartbeat of `round` may have arrived before the append. Heartbeats are urgent messages, so they overtake
 * appends that are queued on a slow link.
 *
 * It is not enough to check the link now: it may have drained while the response waited for the follower's disk.
 * `overtakingRound` therefore remembers the last round that began while appends were queued.
 */
function mayHaveOvertaken(raft: RaftContext, follower: NodeId, progress: Progress, round: number): boolean {
  return isInTransit(raft.env, follower) || round <= (progress.overtakingRound ?? 0)
}
