import {
  assert,
  earlyRetries,
  electionSyncs,
  firstElectionDelay,
  isRecoveryTerm,
  longestRoundTrip,
  type Index,
  type NodeId,
  type Term,
} from '../../core/index.ts'
import { compare, isLower, isSame, roundStepMax, startOfRound } from './ballot.ts'
import { electorsOf, openElectorates, voteResultOfAll } from './configuration.ts'
import { awaitElection, awaitPromises, becomeFollower, promise } from './following.ts'
import { learnFrom } from './learning.ts'
import type { Ballot, Canvass, HandOver, Prepare, Promise, Support } from './messages.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { adopt, promiseOf, promisers, sendPromise } from './promises.ts'
import { becomeLeader, proceed } from './proposing.ts'
import { electionResult, mayPromiseIn, mustNotCampaign, nextRound } from './recovery.ts'
import { endRepairAsWinner, isRepairing } from './repair.ts'

// Leader election, which is phase 1 of Paxos for all slots at once. `MultiPaxos` calls these rules when the election
// timer fires, and for the messages below.
//
//   follower --timeout--> canvasser --quorum of `support`--> candidate --quorum of `promise`--> leader
//                         sends `canvass`                    sends `prepare`
//
// The canvass is like Raft's Pre-Vote: it asks who would promise, and binds nobody. A _round_ is the number in a
// ballot. repair.ts and recovery.ts have the rules for members that have lost records.
//
// The _electors_ are the voters of all slots that may be open, which during a membership change are both the old and
// the new ones. A candidate needs a majority of each such set (an _electorate_).

/**
 * On a leader, checks that a quorum is still reachable. On any other member, restarts the election from its first step,
 * because no leader was heard from.
 */
export function onElectionTimeout(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.role === 'leader') return checkQuorum(paxos)
  if (env.isSyncSlow?.() === true) return awaitDisk(paxos)

  if (state.earlyRetriesLeft !== undefined && state.earlyRetriesLeft > 0) state.earlyRetriesLeft--
  awaitElection(paxos)
  becomeFollower(paxos, undefined)
  if (mayCampaign(paxos)) canvass(paxos)
}

/**
 * Postpones the election while this member's disk is slow. Its canvass would wait for the disk, and those of all
 * members could then leave together and compete. A candidate's prepares may not even have left yet.
 */
function awaitDisk(paxos: MultiPaxosContext): void {
  if (paxos.state.role === 'candidate') return awaitPromises(paxos)

  becomeFollower(paxos, undefined)
  awaitElection(paxos)
}

/**
 * Called when the leader has probably failed. This member stops ignoring other candidates, and brings its own election
 * forward. If the suspicion is wrong, the members that still hear the leader ignore the canvass, and nothing changes.
 */
export function suspectLeader({ state, env, options }: MultiPaxosContext): void {
  if (state.role === 'leader' || state.role === 'candidate') return

  state.heardFromLeader = false
  // The next few election timeouts are shortened. One more, because the first attempt also decrements the count.
  state.earlyRetriesLeft = earlyRetries + 1

  // The remaining voters take turns in the order of their IDs, so that they do not compete.
  const voters = state.activeMembership.membership.voters.filter((id) => id !== state.leader)
  const rank = voters.filter((id) => id < env.self).length
  env.setTimer('election', ...firstElectionDelay(options, rank, longestRoundTrip(env, voters)))
}

/** Whether this member is eligible, votes in a slot that may be open, and has not lost any of its promises. */
export function mayCampaign(paxos: MultiPaxosContext): boolean {
  const { state, env, options } = paxos
  if (state.ineligible === true) return false
  return !mustNotCampaign(state) && electorsOf(openElectorates(state, options.alpha)).includes(env.self)
}

/** Asks which members would promise the next round. The responses are not binding. */
function canvass(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  state.role = 'canvasser'

  const round = nextRound(paxos)
  const { promised, decided } = state
  for (const id of electorsOf(openElectorates(state, options.alpha))) {
    if (id === env.self) env.send(id, { type: 'support', round, granted: true, promised, decided })
    else env.send(id, { type: 'canvass', round, decided })
  }
}

/** Grants support if this member has no live leader and the candidate can catch up without a snapshot. */
export function onCanvass(paxos: MultiPaxosContext, { round, decided }: Canvass, from: NodeId): void {
  const { state, env } = paxos
  if (!mayPromiseIn(state, round)) return

  // A leader that asks for a later round has stepped down.
  if (from === state.leader && round > state.promised.round) becomeFollower(paxos, undefined)
  if (hasLiveLeader(paxos)) return
  // This member is still sending a large promise to a candidate. Another ballot would make it start over.
  if (state.isSendingPromise === true) return

  const granted = round > state.promised.round && decided >= state.compacted && !isFormerVoter(paxos, from, decided)

  // A member that has forgotten its promise bounds it by asking a quorum. So no candidate may get more than
  // `roundStepMax` rounds ahead of a quorum, and a larger step is persisted here before it is supported. A recovery
  // election is exempt, because no forgotten promise can hide a value from a candidate that hears every voter.
  if (granted && round > state.promised.round + roundStepMax && !isRecoveryTerm(round)) {
    becomeFollower(paxos, undefined)
    promise(paxos, startOfRound(round - 1))
  }

  // The candidate is silent until it has stored its ballot. The timer is not reset, or a member that can send but not
  // receive would prevent all elections.
  if (granted) env.allowForSyncs?.('election', electionSyncs)
  env.send(from, { type: 'support', round, granted, promised: state.promised, decided: state.decided })
}

/**
 * Whether a candidate is no longer a voter, and does not know it. It might still win with a promise that another member
 * has forgotten, and a repair does not wait for removed members (README, "Repair").
 */
function isFormerVoter({ state, options }: MultiPaxosContext, candidate: NodeId, candidateDecided: Index): boolean {
  return candidateDecided < state.decided && !electorsOf(openElectorates(state, options.alpha)).includes(candidate)
}

/** Whether the next campaign would be too far beyond `supported`, a round that a quorum knows of. */
function isTooFarBeyond(paxos: MultiPaxosContext, supported: Term): boolean {
  return nextRound(paxos) > supported + roundStepMax
}

/**
 * Candidates are ignored for a minimum election timeout after a leader was heard from. A leader without a quorum steps
 * down by itself.
 */
function hasLiveLeader({ state }: MultiPaxosContext): boolean {
  return state.role === 'leader' || (state.leader !== undefined && state.heardFromLeader)
}

/** Begins phase 1 once every quorum that may be needed has given its support. */
export function onSupport(paxos: MultiPaxosContext, message: Support, from: NodeId): void {
  const { state } = paxos
  state.highestRoundSeen = Math.max(state.highestRoundSeen, message.promised.round)
  if (state.role !== 'canvasser') return

  if (!message.granted && message.decided > state.decided) learnFrom(paxos, from)
  if (message.round <= state.promised.round || isTooFarBeyond(paxos, message.round)) return

  state.votes[from] ??= message.granted
  const result = electionResult(paxos, nextRound(paxos), state.votes)
  if (result === 'lost') becomeFollower(paxos, undefined)
  else if (result === 'won') campaign(paxos, false)
}

/** Leadership transfer: starts phase 1 immediately, without canvassing first. */
export function onHandOver(paxos: MultiPaxosContext, { ballot }: HandOver, from: NodeId): void {
  const { state } = paxos
  const isInvited = state.role === 'follower' && isSame(ballot, state.promised) && state.leader === from
  if (isInvited && mayCampaign(paxos) && !isTooFarBeyond(paxos, ballot.round)) campaign(paxos, true)
}

/**
 * Phase 1a. The ballot is made durable before it is sent, so that it is never reused. `transfer` is true if the leader
 * has asked this member to take over. The others then promise even though they still hear from that leader.
 */
export function campaign(paxos: MultiPaxosContext, transfer: boolean): void {
  const { state, env, options } = paxos
  assert(state.role !== 'leader', 'a leader does not campaign')
  assert(
    !isRepairing(paxos) || state.recovery === 'due',
    'a member that has forgotten what it accepted does not campaign',
  )

  becomeFollower(paxos, undefined)
  const ballot = { round: nextRound(paxos), id: env.self }
  promise(paxos, ballot)
  state.role = 'candidate'
  state.adopted = {}
  awaitPromises(paxos)

  for (const id of electorsOf(openElectorates(state, options.alpha))) {
    if (id === env.self) env.send(id, promiseOf(paxos, state.decided + 1))
    else env.send(id, { type: 'prepare', ballot, from: state.decided + 1, transfer })
  }
}

/**
 * Phase 1b. A member promises only one ballot per round. Paxos would allow a higher ballot in the same round, but
 * members use the round as the leader's term (README, "Terms").
 */
export function onPrepare(paxos: MultiPaxosContext, { ballot, from: first, transfer }: Prepare, from: NodeId): void {
  const { state, env } = paxos
  assert(ballot.id === from, 'only its own member prepares a ballot')
  state.highestRoundSeen = Math.max(state.highestRoundSeen, ballot.round)

  // The winner of a recovery election also needs the promises of members that are added later.
  const isFromLeader = state.leader === from && isSame(ballot, state.promised) && !isRepairing(paxos)
  if (!isFromLeader && !mayPromiseIn(state, ballot.round)) return

  if (isSame(ballot, state.promised)) {
    // A repair may have adopted this ballot in place of a forgotten promise to another candidate in the same round.
    if (state.promisedRound !== ballot.round && state.leader !== from) return
  } else {
    if (ballot.round <= state.promised.round) return env.send(from, { type: 'refused', promised: state.promised })
    if (isFormerVoter(paxos, from, first - 1) || (!transfer && hasLiveLeader(paxos))) return
    becomeFollower(paxos, undefined)
    promise(paxos, ballot)
    state.promisedRound = ballot.round
  }

  if (state.leader === undefined) awaitPromises(paxos)
  sendPromise(paxos, from, first)
}

/**
 * Handles a promise, or one part of a large one. Even a late promise counts, for slots in which nothing has been
 * proposed yet.
 */
export function onPromise(paxos: MultiPaxosContext, message: Promise, from: NodeId): void {
  const { state, env } = paxos
  const isCurrentBallot =
    (state.role === 'candidate' || state.role === 'leader') && isSame(message.ballot, state.promised)
  if (!isCurrentBallot || message.ballot.id !== env.self) return

  const before = state.promises[from]
  // Slots that were decided meanwhile need not be reported.
  const reported = Math.max(before?.through ?? 0, state.decided)
  if (before?.complete === true || message.from > reported + 1) return

  // An empty part announces that a large one is on its way, and only keeps a candidate from timing out (`sendPromise`).
  const isEmpty = message.through === message.from - 1
  if (isEmpty && (state.role === 'leader' || message.from <= (before?.through ?? 0))) return

  if (message.decided > state.decided) {
    // Promises omit chosen values. Learn them before proposing anything in their slots.
    learnFrom(paxos, from)
    if (state.role === 'leader') return
    state.mustLearnThrough = Math.max(state.mustLearnThrough, message.decided)
  }

  for (const { slot, ballot, value } of message.accepted) {
    assert(compare(ballot, state.promised) <= 0, 'a reported value was accepted in a lower ballot')
    adopt(paxos, slot, { ballot, value })
  }

  // `through` is the last slot of this part if more parts follow, and undefined in the final part.
  const { through } = message
  state.promises[from] = { through: through ?? 0, complete: through === undefined }
  if (through !== undefined) {
    // The candidate is making progress, so reset its timeout. With many open slots it could otherwise expire before all
    // reports arrive.
    if (state.role === 'candidate') awaitPromises(paxos)
    if (from === env.self) env.send(from, promiseOf(paxos, through + 1))
    else env.send(from, { type: 'prepare', ballot: message.ballot, from: through + 1, transfer: false })
  }

  if (state.role === 'leader') proceed(paxos)
  else lead(paxos)
}

/**
 * Completes phase 1 once every quorum that an open slot may need has promised, and this member has learned all values
 * that those members know to be chosen.
 */
export function lead(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.role !== 'candidate' || state.decided < state.mustLearnThrough) return
  if (electionResult(paxos, state.promised.round, promisers(paxos)) !== 'won') return

  endRepairAsWinner(paxos)
  becomeLeader(paxos)
}

/** Abandons the current ballot if another member has promised a higher one. */
export function onRefused(paxos: MultiPaxosContext, promised: Ballot): void {
  const { state } = paxos
  state.highestRoundSeen = Math.max(state.highestRoundSeen, promised.round)
  if (!isLower(state.promised, promised)) return

  const wasLeader = state.role === 'leader'
  if (state.role !== 'follower') becomeFollower(paxos, undefined)

  // A leader is refused with so distant a round only when a member under repair demands a new election. No other leader
  // exists then, so waiting for a timeout would just prolong the outage.
  if (wasLeader && isTooFarBeyond(paxos, state.promised.round) && mayCampaign(paxos)) canvass(paxos)
}

/** A leader that did not hear from a quorum within an election timeout steps down. */
function checkQuorum(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  const active: Record<NodeId, boolean> = { [env.self]: true }

  for (const [id, progress] of Object.entries(state.progress)) {
    active[id] = id === env.self || progress.recentActive
    progress.wasActive = progress.recentActive
    progress.recentActive = false

    // Give up on a removed member that has not responded for several timeouts.
    const { removedPeer } = progress
    if (removedPeer !== undefined) {
      removedPeer.timeoutsLeft--
      if (removedPeer.timeoutsLeft === 0) delete state.progress[id]
    }
  }

  // The first electorate is that of the next slot to decide.
  const [electorate] = openElectorates(state, options.alpha)
  if (electorate === undefined || voteResultOfAll([electorate], active) !== 'won') becomeFollower(paxos, undefined)
  else env.setTimer('election', options.electionTimeoutMin, options.electionTimeoutMin)
}
