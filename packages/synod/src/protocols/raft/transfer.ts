import { assert, transferSyncs, type NodeId } from '../../core/index.ts'
import { lastIndex, membershipOf } from './log.ts'
import { followers, progressOf, sendEntries } from './replication.ts'
import type { RaftContext } from './raft-context.ts'

/**
 * Begins to hand the leadership to another voter (§3.10 of Ongaro's dissertation on Raft). While `state.transfer` is
 * set, the leader accepts no proposals. Once the target has the whole log, it is told to start an election.
 *
 * Without `to`, the leader chooses the target. Returns false if no transfer has begun.
 */
export function transfer(raft: RaftContext, to: NodeId | undefined): boolean {
  const { state, env, options } = raft
  if (state.role !== 'leader') return false

  const target = to ?? mostCaughtUp(raft)
  if (target === undefined || target === env.self || !membershipOf(state).voters.includes(target)) return false

  state.transfer = target

  // Give up after an election timeout. On a slow link, add two round trips and the time that queued messages need.
  const roundTrip = env.roundTrip?.(target) ?? 0
  const backlog = env.backlog?.(target) ?? 0
  const timeout = options.electionTimeoutMin + 2 * roundTrip + backlog
  env.setTimer('transfer', timeout, timeout)
  // On slow disks, the host extends the timer by the time of this many syncs.
  env.allowForSyncs?.('transfer', transferSyncs)

  // Send the target the entries that it lacks. If it lacks none, it can start its election at once.
  sendEntries(raft, target)
  continueTransfer(raft)
  return true
}

/**
 * The voter with the longest log among those that have responded lately, or undefined if there is none.
 *
 * Once per election timeout, the leader moves each follower's `recentActive` flag to `wasActive`. Just after that, no
 * follower is `recentActive`, so the search falls back to `wasActive`.
 */
export function mostCaughtUp(raft: RaftContext): NodeId | undefined {
  return mostCaughtUpAmong(raft, 'recentActive') ?? mostCaughtUpAmong(raft, 'wasActive')
}

function mostCaughtUpAmong(raft: RaftContext, activity: 'recentActive' | 'wasActive'): NodeId | undefined {
  let best: NodeId | undefined
  for (const follower of followers(raft)) {
    if (!membershipOf(raft.state).voters.includes(follower)) continue

    const progress = progressOf(raft, follower)
    if (!progress[activity]) continue
    if (best === undefined || progress.matchIndex > progressOf(raft, best).matchIndex) best = follower
  }
  return best
}

/**
 * Sends `timeoutNow` to the target if it has the whole log, which makes it start an election at once. Called after each
 * acknowledgement, and again at each heartbeat in case the message was lost.
 */
export function continueTransfer(raft: RaftContext): void {
  const { state, env } = raft
  if (state.role !== 'leader' || state.transfer === undefined) return

  const { matchIndex } = progressOf(raft, state.transfer)
  assert(matchIndex <= lastIndex(state), 'log matching: no follower has more of a log than its leader (Figure 3)')
  if (matchIndex === lastIndex(state)) env.sendAhead(state.transfer, { type: 'timeoutNow', term: state.currentTerm })
}

/** Called when the transfer's timer fires. The target has not taken over, so the leader accepts proposals again. */
export function endTransfer(raft: RaftContext): void {
  raft.state.transfer = undefined
}
