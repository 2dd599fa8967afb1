import { isRecoveryTerm, recoveryTermAfter, unanimousResult, voteResult } from '../../core/index.ts'
import type { Index, NodeId, Term, VoteResult } from '../../core/index.ts'
import { openElectorates, voteResultOfAll } from './configuration.ts'
import { acceptedAt, lastIndex } from './log.ts'
import { firstLostSlot } from './lost-slots.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import type { MultiPaxosState } from './state.ts'

// The rules in which a recovery election differs from an ordinary one.
//
// A member that has lost journal records is _under repair_ (`state.repair` is set), and takes no part in ordinary
// elections. So if most voters have lost records, for example because their disks were restored from backups, no leader
// can be elected. The operator may then allow a _recovery election_. Members under repair do take part in it, and the
// candidate needs the promise of every voter, so that it finds every value that is left. Certain round numbers are
// reserved for such elections (`isRecoveryTerm`). "A reverted majority" in the README explains why this is safe.
//
// `state.recovery` is undefined unless the operator has given that permission. Otherwise it says which elections this
// member starts:
//
// - `allowed`: ordinary elections.
// - `waiting`: none, until the member knows which kind is needed.
// - `abstaining`: none, and it promises nothing in an ordinary one either.
// - `due`: only recovery elections.

/** The round in which this member would campaign. */
export function nextRound({ state }: MultiPaxosContext): Term {
  const highest = Math.max(state.promised.round, state.highestRoundSeen)
  return state.recovery === 'due' ? recoveryTermAfter(highest) : highest + 1
}

/** Whether a repair or a recovery keeps this member from campaigning. */
export function mustNotCampaign(state: MultiPaxosState): boolean {
  const { recovery, repair } = state
  if (recovery === 'waiting' || recovery === 'abstaining') return true
  if (repair === undefined) return false

  // A member under repair campaigns only in a recovery election, and only if its log reaches `repair.through`, the last
  // slot that it knows to have been used. Otherwise it leaves the election to a member that has those slots. If no
  // member has them, no recovery takes place, because it could discard far more than the operator expects.
  return recovery !== 'due' || repair.through > lastIndex(state)
}

/** A promise in a recovery election needs the operator's permission. An ordinary promise needs intact records. */
export function mayPromiseIn({ recovery, repair }: MultiPaxosState, round: Term): boolean {
  return isRecoveryTerm(round) ? recovery !== undefined : repair === undefined && recovery !== 'abstaining'
}

/** Returns the round of the latest promise since this member started, but only if that round is a recovery election. */
export function promisedRecoveryRound({ promisedRound }: MultiPaxosState): Term | undefined {
  return promisedRound !== undefined && isRecoveryTerm(promisedRound) ? promisedRound : undefined
}

/**
 * Counts the votes for this member's campaign in `round`. Each set of voters that an undecided slot may have (an
 * _electorate_) must agree: by a majority in an ordinary election, and unanimously in a recovery election.
 */
export function electionResult(
  { state, options }: MultiPaxosContext,
  round: Term,
  votes: Readonly<Record<NodeId, boolean>>,
): VoteResult {
  // A new membership takes effect `alpha` slots after its own, so the undecided slots may have different voters.
  const electorates = openElectorates(state, options.alpha)
  return isRecoveryTerm(round) ? unanimousResult(electorates, votes) : voteResultOfAll(electorates, votes)
}

/**
 * Whether the election that this member has just won may follow a loss of chosen values. That includes every ordinary
 * one in a process that has had the operator's permission, because copies that were made close together may not look
 * like a restore.
 */
export function mayFollowRestore({ promised, expectsRestore }: MultiPaxosState): boolean {
  return isRecoveryTerm(promised.round) || expectsRestore === true
}

/**
 * Whether the winner of such an election must store its proposals before it sends them to this follower. Until the
 * follower has decided the start of the term, it may be under repair, with a gap in its log. If a crash then erased the
 * winner's copy of a value, the follower would know of a slot that no complete log reaches. It would take that for
 * damage, and refuse to repeat the recovery.
 */
export function mustStoreBeforeSending(state: MultiPaxosState, follower: NodeId): boolean {
  if (state.stopsAtLostSlot !== true) return false

  const decidedByFollower = state.progress[follower]?.decided ?? 0
  return state.termStart === 0 || decidedByFollower < state.termStart
}

/**
 * Returns the slot in which the winner of such an election must start its term, whatever phase 1 has found there and
 * beyond. Returns undefined on any other leader, and once the term has started.
 *
 * The result holds only for slots that the leader may propose in now. After a membership change, the promises of the
 * new voters may still show that a later slot is not lost.
 */
export function endOfOldHistory(state: MultiPaxosState): Index | undefined {
  if (state.stopsAtLostSlot !== true || state.termStart !== 0) return undefined

  const base = { index: state.decided, term: state.decidedTerm }
  return firstLostSlot(base, (slot) => (slot < state.nextSlot ? acceptedAt(state, slot) : state.adopted[slot]))
}

/**
 * Whether this leader has won a recovery election, and the voters that have caught up with it are no quorum yet. Voters
 * under repair accept values despite the gaps in their logs, so a chosen value does not show that. If they restart
 * meanwhile, the recovery election must be repeated.
 *
 * Until then, the leader refuses requests to change the membership. The host records a restore as done with such a
 * request, which ends the operator's permission.
 */
export function awaitsRepairedQuorum({ state, env }: MultiPaxosContext): boolean {
  if (!isRecoveryTerm(state.promised.round)) return false

  // A member under repair reports none of its new decisions.
  const hasCaughtUp: Record<NodeId, boolean> = {}
  for (const [id, { decided }] of Object.entries(state.progress)) {
    hasCaughtUp[id] = id === env.self || decided >= state.termStart
  }
  return voteResult(state.activeMembership.membership, hasCaughtUp) !== 'won'
}
