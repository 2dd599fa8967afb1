import { assert, transferSyncs, type NodeId } from '../../core/index.ts'
import { lastIndex, membershipOf } from './log.ts'
import { followers, progressOf, sendEntries } from './replication.ts'
import type { RaftContext } from './raft-context.ts'

/**
 * Leadership transfer (Ongaro §3.10): the leader stops accepting proposals, and the target starts an election as soon
 * as it has caught up. Without `to`, the leader chooses the target. Returns false if no transfer has begun.
 */
export function transfer(raft: RaftContext, to: NodeId | undefined): boolean {
  const { state, env, options } = raft
  if (state.role !== 'leader') return false

  const target = to ?? mostCaughtUp(raft)
  if (target === undefined || target === env.self || !membershipOf(state).voters.includes(target)) return false

  state.transfer = target
  // Beyond an election timeout, allow for a slow link: its round trips, and the time that its queued messages need.
  const roundTrip = env.roundTrip?.(target) ?? 0
  const backlog = env.backlog?.(target) ?? 0
  const timeout = options.electionTimeoutMin + 2 * roundTrip + backlog
  env.setTimer('transfer', timeout, timeout)
  // On slow disks, the host extends the timer by the time of this many syncs.
  env.allowForSyncs?.('transfer', transferSyncs)

  sendEntries(raft, target)
  continueTransfer(raft)
  return true
}

/**
 * The voter to hand leadership to, or undefined if no other voter has responded lately. It prefers those that have
 * responded since the last periodic quorum check (`recentActive`). Just after a check there may be none, so it falls
 * back to those that responded in the period before (`wasActive`).
 */
export function mostCaughtUp(raft: RaftContext): NodeId | undefined {
  return mostCaughtUpOf(raft, 'recentActive') ?? mostCaughtUpOf(raft, 'wasActive')
}

function mostCaughtUpOf(raft: RaftContext, activity: 'recentActive' | 'wasActive'): NodeId | undefined {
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
 * Tells the target to campaign if it has the whole log. Called after each acknowledgement and at each heartbeat, since
 * the message may be lost.
 */
export function continueTransfer(raft: RaftContext): void {
  const { state, env } = raft
  if (state.role !== 'leader' || state.transfer === undefined) return

  const { matchIndex } = progressOf(raft, state.transfer)
  assert(matchIndex <= lastIndex(state), 'log matching: no follower has more of a log than its leader (Figure 3)')
  if (matchIndex === lastIndex(state)) env.sendAhead(state.transfer, { type: 'timeoutNow', term: state.currentTerm })
}

/** The target did not take over within an election timeout, so the leader resumes. */
export function endTransfer(raft: RaftContext): void {
  raft.state.transfer = undefined
}
