import {
  commitBeforeRoundTrip,
  assert,
  isJoint,
  planChanges,
  refused,
  refuseWithoutQuorum,
  type ChangeRefused,
  type Index,
  type Membership,
  type MembershipChange,
  type NodeId,
} from '../../core/index.ts'
import { becomeFollower } from './election.ts'
import { isVoter, lastIndex, placedMembership } from './log.ts'
import { difference, enterJoint, isImpossible, leaveJoint, simpleChange, type NextMembership } from './membership.ts'
import { appendAsLeader, isActive } from './replication.ts'
import type { RaftContext } from './raft-context.ts'
import { mostCaughtUp } from './transfer.ts'

/**
 * Cluster membership changes (Ongaro §4), on the leader. A membership takes effect as soon as it is appended. A new one
 * is therefore appended only after both the previous one and an entry from the leader's own term are committed.
 * Otherwise two leaders could change one membership into two with disjoint quorums (the bug in §4.1, found in 2015).
 *
 * Returns the index of the appended membership, or the reason for refusing the change. A change of several voters goes
 * through a _joint_ membership, which needs majorities of both the old and the new voters (Ongaro §4.3). If that has
 * `autoLeave` set, the leader ends the joint phase by itself.
 */
export function change(raft: RaftContext, changes: readonly MembershipChange[]): { index: Index } | ChangeRefused {
  const { state } = raft
  const { currentTerm, commitIndex, termStart } = state
  if (state.role !== 'leader') return refused('not-leader', 'only a leader changes the membership')
  if (state.transfer !== undefined) return refused('not-leader', `leadership is being handed to ${state.transfer}`)
  // `termStart` is the index of this leader's first entry.
  if (commitIndex < termStart) {
    return refused(
      'too-early',
      `the leader of term ${currentTerm} has not committed its first entry (${termStart}) yet`,
    )
  }

  const { membership, index } = placedMembership(state)
  if (index > commitIndex) return refused('pending', `the membership change at index ${index} is not committed yet`)
  if (isJoint(membership) && (membership.autoLeave || changes.length > 0)) {
    return refused('pending', `the membership change at index ${index} is still in joint consensus`)
  }

  // An empty list of changes ends a joint phase that does not end by itself.
  const next = isJoint(membership)
    ? refuseIfImpossible(leaveJoint(membership))
    : nextMembership(raft, membership, changes)
  if ('code' in next) return next
  const refusal = refuseIfQuorumLost(raft, membership, next)
  if (refusal !== undefined) return refusal

  return { index: appendMembership(raft, next) }
}

function refuseIfImpossible(next: NextMembership): Membership | ChangeRefused {
  return isImpossible(next) ? refused('no-voters', next.message) : next
}

/** Applies the changes in order. The result differs by at most one voter, or is a joint membership. */
function nextMembership(
  raft: RaftContext,
  membership: Membership,
  changes: readonly MembershipChange[],
): Membership | ChangeRefused {
  const plan = planChanges(membership, changes, (id) => describeLag(raft, id))
  if ('code' in plan) return plan

  const next = simpleChange(membership, plan.steps)
  const several = isImpossible(next) && next.impossible === 'several-voters'
  // `true` sets `autoLeave`.
  return refuseIfImpossible(several ? enterJoint(membership, true, plan.steps) : next)
}

/**
 * Whether the member has responded recently and has everything that was committed one heartbeat ago, so that it would
 * not delay commits as a voter (Ongaro §4.2.1). A distant member may also be a round trip behind.
 */
function isCaughtUp(raft: RaftContext, id: NodeId): boolean {
  const { state } = raft
  const progress = state.progress[id]
  if (progress === undefined || progress.mode !== 'replicate' || !isActive(progress)) return false

  const committedEarlier = commitBeforeRoundTrip(raft, id) ?? state.heartbeatRounds.commitIndex
  return progress.matchIndex >= Math.max(state.termStart, committedEarlier)
}

/** Says why a learner cannot be promoted yet, or returns undefined if it can. */
function describeLag(raft: RaftContext, id: NodeId): string | undefined {
  if (isCaughtUp(raft, id)) return undefined

  const { state } = raft
  const progress = state.progress[id]
  if (progress === undefined || !isActive(progress)) return `${id} was not heard from for an election timeout`
  return `${id} has ${progress.matchIndex} of ${state.commitIndex} committed entries`
}

/** Refuses a change if the leader cannot reach a quorum of the new voters, because it could then commit nothing. */
function refuseIfQuorumLost(raft: RaftContext, membership: Membership, next: Membership): ChangeRefused | undefined {
  const { state, env } = raft
  // If the voters stay the same, so does the quorum.
  if (difference(membership.voters, next.voters).length === 0) return undefined
  return refuseWithoutQuorum(next, (id) => {
    const progress = state.progress[id]
    return id === env.self || (progress !== undefined && isActive(progress))
  })
}

function appendMembership(raft: RaftContext, membership: Membership): Index {
  appendAsLeader(raft, { term: raft.state.currentTerm, membership })
  return lastIndex(raft.state)
}

/**
 * Called after anything that may have committed the newest membership, and at each heartbeat. The leader ends a joint
 * phase, even if an earlier leader began it, promotes learners that have caught up, and steps down when it is no longer
 * a voter.
 */
export function proceedWithMembership(raft: RaftContext): void {
  const { state, env } = raft
  const { membership, index } = placedMembership(state)
  if (state.role !== 'leader' || state.commitIndex < Math.max(index, state.termStart)) return
  if (!isVoter(state, env.self)) return stepDown(raft)

  // A change appended now would be one more entry that the successor must receive first.
  if (state.transfer !== undefined) return
  if (!isJoint(membership)) return promoteNext(raft, membership)

  if (!membership.autoLeave) return
  const next = leaveJoint(membership)
  assert(!isImpossible(next), 'a joint phase can be left (Ongaro §4.3)')
  appendMembership(raft, next)
}

/** Promotes one `joining` learner, which was added as a voter, if it has caught up and the host does not object. */
function promoteNext(raft: RaftContext, membership: Membership): void {
  const id = membership.joining.find((joining) => isCaughtUp(raft, joining) && raft.env.mayPromote?.(joining) !== false)
  if (id === undefined) return

  const next = simpleChange(membership, [{ id, become: 'voter' }])
  assert(!isImpossible(next), 'one learner can become a voter (Ongaro §4.1)')
  if (refuseIfQuorumLost(raft, membership, next) === undefined) appendMembership(raft, next)
}

/**
 * Steps down after being removed from the voters (Ongaro §4.2.2). Asks the most up-to-date voter to start an election
 * immediately (§3.10).
 */
function stepDown(raft: RaftContext): void {
  const { state, env } = raft
  const successor = mostCaughtUp(raft)
  if (successor !== undefined && state.progress[successor]?.matchIndex === lastIndex(state)) {
    env.sendAhead(successor, { type: 'timeoutNow', term: state.currentTerm })
  }
  becomeFollower(raft, state.currentTerm, undefined)
}
