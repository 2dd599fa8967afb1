import { isRecoveryTerm, recoveryTermAfter, unanimousResult } from '../../core/index.ts'
import type { Term, VoteResult } from '../../core/index.ts'
import { lastIndex, membershipOf, quorumVotes } from './log.ts'
import type { RaftState } from './state.ts'

// The rules in which a recovery election differs from an ordinary one. "A reverted majority" in the README explains why
// they are safe.
//
// A member that has lost records is _under repair_: `state.repair` is set, and it does not vote. If most voters are, as
// after a restore of all their volumes, no ordinary election can succeed. The operator can then allow a _recovery
// election_. Members under repair take part in it, the candidate needs every vote, and it uses a special term.
//
// `state.recovery` says which elections this member starts:
//
// - undefined: ordinary ones. The operator has not allowed a recovery election.
// - `allowed`: ordinary ones, but it would vote in a recovery election.
// - `waiting`: none, until it knows which kind is needed.
// - `abstaining`: none, and it does not vote in an ordinary one either.
// - `due`: only recovery elections.

/** The term in which this member would campaign. */
export function nextTerm({ currentTerm, recovery }: RaftState): Term {
  return recovery === 'due' ? recoveryTermAfter(currentTerm) : currentTerm + 1
}

/** Whether a repair or a recovery keeps this member from starting an election. */
export function mustNotCampaign(state: RaftState): boolean {
  const { recovery, repair } = state
  if (recovery === 'waiting' || recovery === 'abstaining') return true
  if (repair === undefined) return false

  // A member under repair may start only a recovery election, which is meant for disks that are merely older copies.
  // `repair.through` is the last index that the member knows to have been used. If its log ends before that, its
  // journal is damaged rather than old, and a recovery from that log could discard far more than the operator expects.
  return recovery !== 'due' || repair.through > lastIndex(state)
}

/** A vote in a recovery election needs the operator's consent. A vote in an ordinary one needs an intact journal. */
export function mayVoteIn({ recovery, repair }: RaftState, term: Term): boolean {
  return isRecoveryTerm(term) ? recovery !== undefined : repair === undefined && recovery !== 'abstaining'
}

/** The outcome of this member's election or pre-vote for `term`. */
export function electionResult(state: RaftState, term: Term): VoteResult {
  if (isRecoveryTerm(term)) return unanimousResult([membershipOf(state)], state.votes)
  return quorumVotes(state, state.votes)
}
