import { voteResult, type Electorate, type NodeId } from '../../core/index.ts'
import { lastPosition, openMemberships, type RaftState } from '../../protocols/raft/index.ts'

// The one case in which a connected quorum of Raft elects no leader. For example, with the voters a, b and c:
//
// 1. The leader a appends the promotion of the learner p, and crashes before it has sent that entry.
// 2. The next leader, b, sends its first entry only to p, and fails.
// 3. a returns. Its log is ahead of c's, so only a can win. By its own log, it needs the vote of p.
// 4. p refuses, because its log has a later term. It does not campaign, because by its own log it is a learner.
//
// Nothing is lost, and the cluster continues when b returns.

interface Member {
  readonly id: NodeId
  readonly state: RaftState
}

/** Whether these members have no leader, and an unsent promotion keeps them from electing one. */
export function isBlockedByUnsentPromotion(group: readonly Member[]): boolean {
  const intact = group.filter(({ state }) => state.repair === undefined)
  if (intact.some(({ state }) => state.role === 'leader')) return false

  const candidates = intact.filter(mayCampaign)
  const best = candidates.filter((candidate) => !candidates.some((other) => isAhead(other, candidate)))
  return best.length > 0 && best.every((candidate) => lacksOnlyPromotedLearners(candidate, intact))
}

/** Whether the candidate would win, but for the refusal of learners that its last membership has promoted. */
function lacksOnlyPromotedLearners(candidate: Member, group: readonly Member[]): boolean {
  const [previous, newest] = candidate.state.memberships.slice(-2)
  if (previous === undefined || newest === undefined) return false

  // The promotion has not reached such a learner, whose log continues with the entries of a later leader.
  const isPromotedUnawares = ({ id, state }: Member): boolean =>
    !hasVote(previous.membership, id) && lastPosition(state).term > lastPosition(candidate.state).term
  const wouldWin = (supporters: readonly Member[]): boolean =>
    voteResult(newest.membership, Object.fromEntries(supporters.map(({ id }) => [id, true]))) === 'won'

  const willing = group.filter((member) => !isAhead(member, candidate))
  return !wouldWin(willing) && wouldWin([...willing, ...group.filter(isPromotedUnawares)])
}

function mayCampaign({ id, state }: Member): boolean {
  return openMemberships(state).some(({ membership }) => hasVote(membership, id))
}

function hasVote({ voters, outgoing }: Electorate, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id)
}

/** Whether the first member's log is more up to date than the second one's (§5.4.1). */
function isAhead(one: Member, other: Member): boolean {
  const own = lastPosition(one.state)
  const others = lastPosition(other.state)
  return own.term > others.term || (own.term === others.term && own.index > others.index)
}
