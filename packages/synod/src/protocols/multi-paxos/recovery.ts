import { isRecoveryTerm, recoveryTermAfter, unanimousResult } from '../../core/index.ts'
import type { NodeId, Term, VoteResult } from '../../core/index.ts'
import { openElectorates, voteResultOfAll } from './configuration.ts'
import { lastIndex } from './log.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import type { MultiPaxosState } from './state.ts'

// If most voters have lost records, as after a restore of all their volumes, no ordinary election can succeed. With the
// operator's consent (`state.recovery`), the members then hold a _recovery election_: those under repair take part, the
// candidate needs every voter's promise, and a special round marks it. election.ts calls these rules wherever the two
// kinds differ. "A reverted majority" in the README has the argument.
//
// `state.recovery` is undefined without that consent. With it, the member starts ordinary elections (`allowed`), no
// elections until it knows which kind is needed (`waiting`), or only recovery elections (`due`). `state.repair` is set
// while this member lacks lost records, and `repair.through` is the last slot in which it may have accepted a value.

/** The round in which this member would campaign. */
export function nextRound({ state }: MultiPaxosContext): Term {
  const highest = Math.max(state.promised.round, state.highestRoundSeen)
  return state.recovery === 'due' ? recoveryTermAfter(highest) : highest + 1
}

/**
 * Whether a repair or a recovery keeps this member from campaigning. A member that knows of slots beyond its log leaves
 * the recovery to one that has them. If none has, a recovery could discard far more than the operator expects.
 */
export function mustNotCampaign(state: MultiPaxosState): boolean {
  const { recovery, repair } = state
  if (recovery === 'waiting') return true
  if (repair === undefined) return false
  return recovery !== 'due' || repair.through > lastIndex(state)
}

/** A member under repair promises only in a recovery election, and no member does so without the operator's consent. */
export function mayPromiseIn({ recovery, repair }: MultiPaxosState, round: Term): boolean {
  return isRecoveryTerm(round) ? recovery !== undefined : repair === undefined
}

/** The round of a recovery election, if this process has made its latest promise in one. */
export function promisedRecoveryRound({ promisedRound }: MultiPaxosState): Term | undefined {
  return promisedRound !== undefined && isRecoveryTerm(promisedRound) ? promisedRound : undefined
}

/** The outcome of this member's canvass or phase 1 for `round`. */
export function electionResult(
  { state, options }: MultiPaxosContext,
  round: Term,
  votes: Readonly<Record<NodeId, boolean>>,
): VoteResult {
  const electorates = openElectorates(state, options.alpha)
  return isRecoveryTerm(round) ? unanimousResult(electorates, votes) : voteResultOfAll(electorates, votes)
}
