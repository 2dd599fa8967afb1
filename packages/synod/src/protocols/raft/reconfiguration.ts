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
import { isVoter, lastIndex, newestMembership } from './log.ts'
import {
  symmetricDifference,
  enterJoint,
  isImpossible,
  leaveJoint,
  simpleChange,
  type NextMembership,
} from './membership.ts'
import { appendAsLeader, isActive } from './replication.ts'
import type { RaftContext } from './raft-context.ts'
import { mostCaughtUp } from './transfer.ts'

// How the leader changes the membership. Section numbers cite Ongaro's dissertation on Raft.
//
// A membership takes effect as soon as it is appended to the log. The leader therefore appends a new one only when two
// entries are committed: the previous membership, and the first entry of its own term, at `state.termStart`. Otherwise
// two leaders could turn one membership into two whose quorums do not overlap (the bug in §4.1, found in 2015).
//
// A change of several voters goes through a _joint_ membership, which needs majorities of both the old and the new
// voters (§4.3). If its `autoLeave` is set, the leader ends the joint phase by itself.

/** Appends the membership that results from the changes, and returns its index. Or returns why it refuses to. */
export function change(raft: RaftContext, changes: readonly MembershipChange[]): { index: Index } | ChangeRefused {
  const { state } = raft
  const { currentTerm, commitIndex, termStart } = state
  if (state.role !== 'leader') return refused('not-leader', 'only a leader changes the membership')
  if (state.transfer !== undefined) return refused('not-leader', `leadership is being handed to ${state.transfer}`)
  if (commitIndex < termStart) {
    return refused(
      'too-early',
      `the leader of term ${currentTerm} has not committed its first entry (${termStart}) yet`,
    )
  }

  const { membership, index } = newestMembership(state)
  if (index > commitIndex) return refused('pending', `the membership change at index ${index} is not committed yet`)

  // During a joint phase, the only possible request is an empty list of changes, which ends the phase. Even that is
  // refused if the phase ends by itself.
  if (isJoint(membership) && (membership.autoLeave || changes.length > 0)) {
    return refused('pending', `the membership change at index ${index} is still in joint consensus`)
  }

  const next = isJoint(membership)
    ? refuseIfImpossible(leaveJoint(membership))
    : nextMembership(raft, membership, changes)
  if ('code' in next) return next

  const refusal = refuseIfQuorumLost(raft, membership, next)
  if (refusal !== undefined) return refusal

  return { index: appendMembership(raft, next) }
}

/** The callers have ruled out every other reason for an impossible change, so it must be one that leaves no voters. */
function refuseIfImpossible(next: NextMembership): Membership | ChangeRefused {
  return isImpossible(next) ? refused('no-voters', next.message) : next
}

/** Applies the changes in order. The result differs by at most one voter, or is a joint membership. */
function nextMembership(
  raft: RaftContext,
  membership: Membership,
  changes: readonly MembershipChange[],
): Membership | ChangeRefused {
  // The plan has one step for each change, which says what its member becomes. Only a refusal has a `code`.
  const plan = planChanges(membership, changes, (id) => describeLag(raft, id))
  if ('code' in plan) return plan

  // Try without a joint phase first. `simpleChange` reports that as impossible if several voters would change.
  const next = simpleChange(membership, plan.steps)
  const needsJointPhase = isImpossible(next) && next.impossible === 'several-voters'
  const autoLeave = true
  return refuseIfImpossible(needsJointPhase ? enterJoint(membership, autoLeave, plan.steps) : next)
}

/**
 * Whether a learner is close enough behind the leader that it would not delay commits as a voter (§4.2.1). It must have
 * responded recently, and have everything that was committed at the latest heartbeat.
 */
function isCaughtUp(raft: RaftContext, id: NodeId): boolean {
  const { state } = raft
  const progress = state.progress[id]
  // In any other mode, the leader is still probing for where the learner's log matches, or is offering it a snapshot.
  // `isActive` means that the learner has responded within the last one or two election timeouts.
  if (progress === undefined || progress.mode !== 'replicate' || !isActive(progress)) return false

  // A distant learner needs several heartbeats to respond, so it is compared with the commit index of one round trip
  // ago. For a nearby learner, `commitBeforeRoundTrip` is undefined, and the index at the latest heartbeat applies.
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
  if (symmetricDifference(membership.voters, next.voters).length === 0) return undefined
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
 * Takes the next automatic step, once the newest membership is committed. Called after anything that may have committed
 * it, and at each heartbeat. The leader does the first of these that applies:
 *
 * - It steps down, if it is no longer a voter.
 * - Outside a joint phase, it promotes a learner that has caught up.
 * - It ends a joint phase that has `autoLeave`, even if an earlier leader began it.
 */
export function proceedWithMembership(raft: RaftContext): void {
  const { state, env } = raft
  const { membership, index } = newestMembership(state)
  if (state.role !== 'leader' || state.commitIndex < Math.max(index, state.termStart)) return
  if (!isVoter(state, env.self)) return stepDown(raft)

  // During a leadership transfer, a change would be one more entry that the successor must receive first.
  if (state.transfer !== undefined) return
  if (!isJoint(membership)) return promoteNext(raft, membership)

  if (!membership.autoLeave) return
  const next = leaveJoint(membership)
  assert(!isImpossible(next), 'a joint phase can be left (Ongaro §4.3)')
  appendMembership(raft, next)
}

/**
 * A member that is added as a voter starts as a learner, and is listed in `joining`. This promotes one such learner, if
 * it has caught up and the host does not object.
 */
function promoteNext(raft: RaftContext, membership: Membership): void {
  const id = membership.joining.find((joining) => isCaughtUp(raft, joining) && raft.env.mayPromote?.(joining) !== false)
  if (id === undefined) return

  const next = simpleChange(membership, [{ id, become: 'voter' }])
  assert(!isImpossible(next), 'one learner can become a voter (Ongaro §4.1)')
  if (refuseIfQuorumLost(raft, membership, next) === undefined) appendMembership(raft, next)
}

/**
 * Steps down after being removed from the voters (§4.2.2). If another voter has the whole log, it is asked to start an
 * election immediately, so that the cluster need not wait for a timeout (§3.10).
 */
function stepDown(raft: RaftContext): void {
  const { state, env } = raft
  const successor = mostCaughtUp(raft)
  if (successor !== undefined && state.progress[successor]?.matchIndex === lastIndex(state)) {
    env.sendAhead(successor, { type: 'timeoutNow', term: state.currentTerm })
  }
  becomeFollower(raft, state.currentTerm, undefined)
}
