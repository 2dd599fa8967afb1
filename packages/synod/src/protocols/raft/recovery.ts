import { isRecoveryTerm, recoveryTermAfter, unanimousResult } from '../../core/index.ts'
import type { Term, VoteResult } from '../../core/index.ts'
import { lastIndex, membershipOf, quorumVotes } from './log.ts'
import type { RaftState } from './state.ts'

// If most voters have lost records, as after a restore of all their volumes, no ordinary election can succeed. With the
// operator's consent (`state.recovery`), the members then hold a _recovery election_: those under repair take part, the
// candidate needs every vote, and a special term marks it. election.ts calls these rules wherever the two kinds differ.
// "A reverted majority" in the README has the argument.
//
// `state.recovery` is undefined without that consent. With it, the member starts ordinary elections (`allowed`), no
// elections until it knows which kind is needed (`waiting`), or only recovery elections (`due`). `state.repair` is set
// while this member lacks lost records, and `repair.through` is the index that its log is known to have reached.

/** The term in which this member would campaign. */
export function nextTerm({ currentTerm, recovery }: RaftState): Term {
  return recovery === 'due' ? recoveryTermAfter(currentTerm) : currentTerm + 1
}

/**
 * Whether a repair or a recovery keeps this member from campaigning. A member under repair may start only a recovery
 * election, and only if it knows of no entries beyond its log. If it knows of some, its journal is damaged, and not
 * just an older copy. A recovery among such members could discard far more than the operator expects.
 */
export function mustNotCampaign(state: RaftState): boolean {
  const { recovery, repair } = state
  if (recovery === 'waiting') return true
  if (repair === undefined) return false
  return recovery !== 'due' || repair.through > lastIndex(state)
}

/** A member under repair votes only in a recovery election, and no member does so without the operator's consent. */
export function mayVoteIn({ recovery, repair }: RaftState, term: Term): boolean {
  return isRecoveryTerm(term) ? recovery !== undefined : repair === undefined
}

/** The outcome of this member's election or pre-vote for `term`. */
export function electionResult(state: RaftState, term: Term): VoteResult {
  if (isRecoveryTerm(term)) return unanimousResult([membershipOf(state)], state.votes)
  return quorumVotes(state, state.votes)
}
