import { membersOf, type NodeId } from '../../core/index.ts'
import { lastIndex, lastPosition, membershipOf, openMemberships } from './log.ts'
import type { PlacedMembers, PlacedMembership, RequestVote } from './messages.ts'
import type { RaftContext } from './raft-context.ts'
import { persistCommitIndex, recordedCommitIndex } from './recorded-commit.ts'
import { appendAsLeader } from './replication.ts'
import type { RaftState } from './state.ts'

// The leader's part in the repair of a member that has lost journal records (repair.ts).

/** Only a leader reports, because only its log is sure to have every entry that was committed up to its term. */
export function onAskTerm(raft: RaftContext, from: NodeId): void {
  const { state, env } = raft
  if (state.role !== 'leader' || isOnlyVoter(state, from)) return

  const memberships = promiseMemberships(raft)
  env.send(from, { type: 'tellTerm', term: state.currentTerm, lastIndex: lastIndex(state), memberships })

  // The asking member may have to see a new entry committed (`learnLossFromLeader`). An idle cluster would never append
  // one, so append a no-op. On a slow disk, the commit would overtake the report, and make the member ask again at once.
  const isReportDelayed = env.isSyncSlow?.() === true
  if (isIdle(state) && !isReportDelayed) appendAsLeader(raft, { term: state.currentTerm })
}

/**
 * Whether this leader has committed its whole log, and may append to it. It may not while it hands over its leadership,
 * or while it is ineligible to lead, which can mean that its disk is full.
 */
function isIdle(state: RaftState): boolean {
  if (state.transfer !== undefined || state.ineligible === true) return false
  return state.commitIndex === lastIndex(state)
}

// The rest of this file serves only members that run 0.4.0 or earlier. Such a member also ends step 1 of its repair if
// it has reports from all the members that those reports list, so it relies on more than a term and a length.
// It is not supported as a peer, but cannot be refused, because its handshake is like that of 0.5.0.

/** An only voter may have committed anything without us, so our report would understate what it has lost. */
function isOnlyVoter(state: RaftState, id: NodeId): boolean {
  const { voters } = membershipOf(state)
  return voters.length === 1 && voters[0] === id
}

/**
 * Returns the members of the latest committed membership and of all later ones, for a report. The list is a promise:
 * the asking member does not wait for a former member that it omits, and relies on us never to vote for that one.
 */
function promiseMemberships(raft: RaftContext): PlacedMembers[] {
  const memberships = openMemberships(raft.state)

  // To keep the promise after a restart, our journal must say that the removal is committed. We write that record only
  // if it is missing, so that a leader with a full disk can usually still respond.
  const committedMembershipIndex = memberships[0]?.index ?? 0
  if (committedMembershipIndex > recordedCommitIndex(raft.state)) persistCommitIndex(raft)

  return memberships.map(({ index, membership }) => ({ index, members: membersOf(membership) }))
}

/**
 * Whether this member knows that the candidate's removal from the cluster is committed. Such a candidate gets no vote,
 * which keeps the promise of `promiseMemberships`. With our vote and a forgotten one, it could win an election of which
 * the repaired member knows nothing.
 */
export function isRemoved(state: RaftState, { lastLogIndex, lastLogTerm }: RequestVote, candidate: NodeId): boolean {
  const namesCandidate = ({ membership }: PlacedMembership): boolean => membersOf(membership).includes(candidate)
  // The candidate is a member according to the latest committed membership, or a later one.
  if (openMemberships(state).some(namesCandidate)) return false
  // It is a member only according to an older one.
  if (state.memberships.some(namesCandidate)) return true

  // We do not know the candidate at all. Either its removal is compacted, or it was added by an entry that we lack. If
  // its log ends where ours does, we lack none of its entries, so it was removed.
  const last = lastPosition(state)
  return lastLogIndex > 0 && lastLogIndex === last.index && lastLogTerm === last.term
}
