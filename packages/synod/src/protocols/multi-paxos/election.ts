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
import { alertSuccessors, isElector, learnFrom } from './learning.ts'
import type { Ballot, Canvass, HandOver, Prepare, Promise, Support } from './messages.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { adopt, promiseOf, promisers, sendPromise } from './promises.ts'
import { becomeLeader, proposeRequiredValues } from './proposing.ts'
import { electionResult, mayPromiseIn, mustNotCampaign, nextRound } from './recovery.ts'
import { endRepairAsWinner, isRepairing } from './repair.ts'

// Leader election, which is phase 1 of Paxos for all slots of the log at once. `MultiPaxos` calls these rules when the
// election timer fires, and when one of the messages below arrives.
//
//   follower --timeout--> canvasser --quorum of `support`--> candidate --quorum of `promise`--> leader
//                         sends `canvass`                    sends `prepare`
//
// The canvass is like Raft's Pre-Vote: it asks who would promise, and binds nobody.
//
// Terms that the rules use:
//
// - A _ballot_ is a _round_ number and the ID of its candidate. `state.promised` is the highest ballot promised here.
//   A member campaigns in `nextRound`, which is above both that ballot's round and `state.highestRoundSeen`.
// - An _electorate_ is the set of voters for a slot. A membership change takes effect `options.alpha` slots after its
//   own, so the undecided slots may have different electorates. `openElectorates` lists them, and a candidate needs a
//   majority of each. The _electors_ are the members of any of them.
// - A member is _under repair_ if it has lost journal records, and so may have forgotten a promise. It takes no part in
//   ordinary elections. If most members are under repair, the operator may allow a _recovery election_, in which they
//   do take part, and in which the candidate needs the promise of every voter.
//
// `awaitElection` restarts the election timer, and `awaitPromises` does the same with extra time for slow disks.
// `becomeFollower(paxos, undefined)` makes this member a follower that knows no leader. `promise` only stores a promise
// on disk, and `sendPromise` sends it.

/**
 * On a leader, checks that a quorum is still reachable. On any other member, restarts the election from its first step,
 * because no leader was heard from.
 */
export function onElectionTimeout(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.role === 'leader') return checkQuorum(paxos)
  if (env.isSyncSlow?.() === true) return awaitDisk(paxos)

  // After `suspectLeader`, the next few timeouts are shortened. This one has used up one of those "early retries".
  if (state.earlyRetriesLeft !== undefined && state.earlyRetriesLeft > 0) state.earlyRetriesLeft--
  awaitElection(paxos)
  becomeFollower(paxos, undefined)
  if (mayCampaign(paxos)) canvass(paxos)
  alertSuccessors(paxos)
}

/**
 * Postpones the election while this member's disk is slow. A canvass would have to wait for the disk. If all disks
 * stall together, all canvasses would then leave at the same moment, and compete. A candidate keeps its ballot, because
 * its `prepare` messages may not even have left yet.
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
  // Shorten the next `earlyRetries` timeouts. The first attempt is not a retry but decrements the count too, so add 1.
  state.earlyRetriesLeft = earlyRetries + 1

  // The remaining voters take turns in the order of their IDs, so that they do not compete.
  const voters = state.activeMembership.membership.voters.filter((id) => id !== state.leader)
  const rank = voters.filter((id) => id < env.self).length
  env.setTimer('election', ...firstElectionDelay(options, rank, longestRoundTrip(env, voters)))
}

/**
 * Whether this member may start an election. The host may forbid that (`ineligible`, for example on a full disk), and
 * so may a repair or a recovery. The member must also be an elector.
 */
export function mayCampaign(paxos: MultiPaxosContext): boolean {
  const { state } = paxos
  if (state.ineligible === true) return false
  return !mustNotCampaign(state) && isElector(paxos)
}

/** Asks which members would promise the next round. The responses are not binding. */
function canvass(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  state.role = 'canvasser'

  const round = nextRound(paxos)
  const { promised, decided } = state
  for (const id of electorsOf(openElectorates(state, options.alpha))) {
    // A member's own vote is a message to itself, so that it is counted like the others.
    if (id === env.self) env.send(id, { type: 'support', round, granted: true, promised, decided })
    else env.send(id, { type: 'canvass', round, decided })
  }
}

/**
 * Responds to a canvass, or ignores it if this member has a reason not to want an election. `decided` is the last slot
 * that the candidate has decided.
 */
export function onCanvass(paxos: MultiPaxosContext, { round, decided }: Canvass, from: NodeId): void {
  const { state, env } = paxos
  if (!mayPromiseIn(state, round)) return

  // A leader that asks for a later round has stepped down.
  if (from === state.leader && round > state.promised.round) becomeFollower(paxos, undefined)
  if (hasLiveLeader(paxos)) return
  // This member is still sending a large promise to a candidate. Another ballot would make it start over.
  if (state.isSendingPromise === true) return

  // The round must be new, and the candidate must still be a voter. It must also be able to catch up from this log,
  // which lacks the slots up to `compacted`, because a snapshot has replaced them.
  const granted = round > state.promised.round && decided >= state.compacted && !isFormerVoter(paxos, from, decided)

  // A member supports a round at most `roundStepMax` (100) above the promise on its disk, and a candidate goes at most
  // that far beyond the supported round. So a member under repair that learns the round of a quorum knows how high its
  // forgotten promise to a candidate can have been.
  //
  // For example, a member that has promised round 5 is asked to support round 2,000. It first records a promise for the
  // lowest ballot of round 1,999, which belongs to no candidate. A recovery election (`isRecoveryTerm`) needs no such
  // step: its candidate hears from every voter, so a forgotten promise cannot hide a value from it.
  const isLargeStep = round > state.promised.round + roundStepMax
  if (granted && isLargeStep && !isRecoveryTerm(round)) {
    becomeFollower(paxos, undefined)
    promise(paxos, startOfRound(round - 1))
  }

  // The candidate will be silent while it stores its ballot, so extend the election timer by the time for that. Do not
  // restart the timer: a member that can send but not receive would canvass forever, and prevent all other elections.
  if (granted) env.allowForSyncs?.('election', electionSyncs)
  env.send(from, { type: 'support', round, granted, promised: state.promised, decided: state.decided })
}

/**
 * Whether the candidate has been removed from the voters, in a slot that it has not decided yet. Such a candidate must
 * be refused. A member of 0.5.0 or earlier does not ask removed members during its repair what it has promised them, so
 * the candidate might win with a promise that was forgotten.
 */
function isFormerVoter({ state, options }: MultiPaxosContext, candidate: NodeId, candidateDecided: Index): boolean {
  return candidateDecided < state.decided && !electorsOf(openElectorates(state, options.alpha)).includes(candidate)
}

/**
 * Whether a campaign in `nextRound` would be more than `roundStepMax` above `supported`, a round that a quorum has
 * supported or promised. `onCanvass` explains why such a step is not allowed.
 */
function isTooFarBeyond(paxos: MultiPaxosContext, supported: Term): boolean {
  return nextRound(paxos) > supported + roundStepMax
}

/** Whether this member leads, or has heard from its leader within the minimum election timeout. */
function hasLiveLeader({ state }: MultiPaxosContext): boolean {
  return state.role === 'leader' || (state.leader !== undefined && state.heardFromLeader)
}

/** Begins phase 1 once every quorum that may be needed has given its support. */
export function onSupport(paxos: MultiPaxosContext, message: Support, from: NodeId): void {
  const { state } = paxos
  state.highestRoundSeen = Math.max(state.highestRoundSeen, message.promised.round)
  if (state.role !== 'canvasser') return

  // A member that refuses may do so because this one is behind, so catch up from it.
  if (!message.granted && message.decided > state.decided) learnFrom(paxos, from)
  // The response may be to an earlier canvass. It still counts, with two exceptions: this member has promised that
  // round in the meantime, or its next campaign would be too far above that round.
  if (message.round <= state.promised.round || isTooFarBeyond(paxos, message.round)) return

  state.votes[from] ??= message.granted
  const result = electionResult(paxos, nextRound(paxos), state.votes)
  if (result === 'lost') becomeFollower(paxos, undefined)
  else if (result === 'won') campaign(paxos, { transfer: false })
}

/** Leadership transfer: starts phase 1 immediately, without canvassing first. */
export function onHandOver(paxos: MultiPaxosContext, { ballot }: HandOver, from: NodeId): void {
  const { state } = paxos
  const isInvited = state.role === 'follower' && isSame(ballot, state.promised) && state.leader === from
  if (!isInvited || !mayCampaign(paxos)) return

  // This member may have seen a far higher round than the leader's. Campaigning above it requires a canvass, and
  // declining would block every transfer to this member. So forget that round, as a restart would.
  if (isTooFarBeyond(paxos, ballot.round)) state.highestRoundSeen = ballot.round

  // A recovery election's round can still be too far ahead.
  if (!isTooFarBeyond(paxos, ballot.round)) campaign(paxos, { transfer: true })
}

/**
 * Phase 1a. The ballot is made durable before it is sent, so that it is never reused. `transfer` is true if the leader
 * has asked this member to take over. The others then promise even though they still hear from that leader.
 */
export function campaign(paxos: MultiPaxosContext, { transfer }: Pick<Prepare, 'transfer'>): void {
  const { state, env, options } = paxos
  assert(state.role !== 'leader', 'a leader does not campaign')
  // A member under repair may campaign only in a recovery election, which is when `state.recovery` is `due`.
  assert(
    !isRepairing(paxos) || state.recovery === 'due',
    'a member that has forgotten what it accepted does not campaign',
  )

  becomeFollower(paxos, undefined)
  const ballot = { round: nextRound(paxos), id: env.self }
  promise(paxos, ballot)
  state.role = 'candidate'
  // `onPromise` collects here the accepted values that the promises report.
  state.adopted = {}
  awaitPromises(paxos)

  // Ask each elector for the values that it has accepted, `from` the first undecided slot on. This member skips its own
  // `prepare`, and sends itself the promise at once.
  for (const id of electorsOf(openElectorates(state, options.alpha))) {
    if (id === env.self) env.send(id, promiseOf(paxos, state.decided + 1))
    else env.send(id, { type: 'prepare', ballot, from: state.decided + 1, transfer })
  }
}

/** Phase 1b: promises the candidate's ballot, and reports the accepted values from the slot that it asks for. */
export function onPrepare(paxos: MultiPaxosContext, message: Prepare, candidate: NodeId): void {
  const { state } = paxos
  const { ballot } = message
  assert(ballot.id === candidate, 'only its own member prepares a ballot')
  state.highestRoundSeen = Math.max(state.highestRoundSeen, ballot.round)

  // `mayPromiseIn` refuses an ordinary election while this member is under repair. It also refuses a recovery election
  // unless the operator has allowed one here. The established leader is exempt from that second rule: if it has won a
  // recovery election, it still needs promises for that ballot from the members that were added since.
  const isFromLeader = state.leader === candidate && isSame(ballot, state.promised) && !isRepairing(paxos)
  if (!isFromLeader && !mayPromiseIn(state, ballot.round)) return

  if (isSame(ballot, state.promised)) repeatPromise(paxos, message, candidate)
  else promiseNewBallot(paxos, message, candidate)
}

/** Handles a `prepare` for the ballot that is already promised. The candidate is asking again, or for the next part. */
function repeatPromise(paxos: MultiPaxosContext, { ballot, from: firstSlot }: Prepare, candidate: NodeId): void {
  const { state } = paxos
  // `state.promised` does not prove that the promise went to this candidate. A repair by 0.5.0 or earlier copied the
  // ballot from a peer, and the forgotten promise may have gone to a rival in the same round. So respond only if the
  // promise was made since this member started (`promisedRound`), or if the candidate has already won.
  if (state.promisedRound !== ballot.round && state.leader !== candidate) return

  respondToPrepare(paxos, candidate, firstSlot)
}

function promiseNewBallot(paxos: MultiPaxosContext, message: Prepare, candidate: NodeId): void {
  const { state, env } = paxos
  const { ballot, from: firstSlot, transfer } = message

  // A member promises only one ballot per round. Paxos would allow a higher ballot in the same round, but the round
  // also serves as the leader's term, and a term must have only one leader.
  if (ballot.round <= state.promised.round) return env.send(candidate, { type: 'refused', promised: state.promised })

  const candidateDecided = firstSlot - 1
  if (isFormerVoter(paxos, candidate, candidateDecided)) return
  // A working leader is not deposed, unless it has itself asked the candidate to take over.
  if (!transfer && hasLiveLeader(paxos)) return

  becomeFollower(paxos, undefined)
  promise(paxos, ballot)
  state.promisedRound = ballot.round
  respondToPrepare(paxos, candidate, firstSlot)
}

function respondToPrepare(paxos: MultiPaxosContext, candidate: NodeId, firstSlot: Index): void {
  // While the election is undecided, give the candidate time to finish it.
  if (paxos.state.leader === undefined) awaitPromises(paxos)
  sendPromise(paxos, candidate, firstSlot)
}

/**
 * Handles a promise. A large promise comes in parts, each for the slots from `message.from` to `message.through`. In
 * the final part, `through` is undefined. A promise that arrives after the election is won still counts, for the slots
 * in which nothing has been proposed yet.
 */
export function onPromise(paxos: MultiPaxosContext, message: Promise, promiser: NodeId): void {
  const { state, env } = paxos
  const isCurrentBallot =
    (state.role === 'candidate' || state.role === 'leader') && isSame(message.ballot, state.promised)
  if (!isCurrentBallot || message.ballot.id !== env.self) return

  if (!isUsefulPart(paxos, message, promiser)) return

  if (message.decided > state.decided) {
    // The promise omits the slots that its sender has decided, so those must be fetched. A candidate notes that it may
    // not lead before it has them. A leader is proposing already, so it must not count this promise yet.
    learnFrom(paxos, promiser)
    if (state.role === 'leader') return
    state.mustLearnThrough = Math.max(state.mustLearnThrough, message.decided)
  }

  // `adopt` keeps the value with the highest ballot for each slot, which the leader will propose again.
  for (const { slot, ballot, value } of message.accepted) {
    assert(compare(ballot, state.promised) <= 0, 'a reported value was accepted in a lower ballot')
    adopt(paxos, slot, { ballot, value })
  }

  const { through } = message
  // Nothing reads the `through` of a complete promise, so 0 will do there.
  state.promises[promiser] = { through: through ?? 0, complete: through === undefined }
  if (through !== undefined) requestNextPart(paxos, promiser, message.ballot, through + 1)

  // With this promise, a leader may be able to propose in further slots, and a candidate may have won.
  if (state.role === 'leader') proposeRequiredValues(paxos)
  else leadIfElected(paxos)
}

/**
 * Whether this part of a promise continues what has arrived from the same member so far. For example, after a part that
 * ended at slot 20, and with nothing decided beyond that:
 *
 *     from   through   Useful?
 *     21     30        Yes, it is the next part.
 *     31     40        No, it leaves a gap.
 *     21     20        Only to a candidate. It is empty, and says that the next part is on its way.
 *     11     10        No, it announces a part that has already arrived.
 */
function isUsefulPart({ state }: MultiPaxosContext, message: Promise, promiser: NodeId): boolean {
  const received = state.promises[promiser]
  if (received?.complete === true) return false

  // The part must leave no gap. Slots that have been decided meanwhile need no report.
  const reported = Math.max(received?.through ?? 0, state.decided)
  if (message.from > reported + 1) return false

  // A large part may take longer than an election timeout to arrive. Meanwhile its sender sends empty parts, whose only
  // purpose is to restart the candidate's timer.
  const isEmpty = message.through === message.from - 1
  if (!isEmpty) return true
  return state.role !== 'leader' && message.from > (received?.through ?? 0)
}

function requestNextPart(paxos: MultiPaxosContext, promiser: NodeId, ballot: Ballot, firstSlot: Index): void {
  const { state, env } = paxos
  // Restart the candidate's timer, which could otherwise expire before all parts have arrived.
  if (state.role === 'candidate') awaitPromises(paxos)

  if (promiser === env.self) env.send(promiser, promiseOf(paxos, firstSlot))
  else env.send(promiser, { type: 'prepare', ballot, from: firstSlot, transfer: false })
}

/**
 * Completes phase 1 once every quorum that an open slot may need has promised, and this member has learned all values
 * that those members know to be chosen.
 */
export function leadIfElected(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.role !== 'candidate' || state.decided < state.mustLearnThrough) return
  if (electionResult(paxos, state.promised.round, promisers(paxos)) !== 'won') return

  // While it caught up, this candidate may have learned that other voters have elected a leader in this round or a later
  // one. Acceptors would make it campaign again, but if it has become the only voter, there are no others.
  if (state.decidedTerm >= state.promised.round) {
    state.highestRoundSeen = Math.max(state.highestRoundSeen, state.decidedTerm)
    return becomeFollower(paxos, undefined)
  }

  endRepairAsWinner(paxos)
  becomeLeader(paxos)
}

/** Abandons the current ballot if another member has promised a higher one, unless this ballot may still win. */
export function onRefused(paxos: MultiPaxosContext, promised: Ballot): void {
  const { state } = paxos
  state.highestRoundSeen = Math.max(state.highestRoundSeen, promised.round)
  if (!isLower(state.promised, promised)) return

  // A member promises only one ballot per round, so a rival in the same round cannot win the promises that this
  // candidate has. If this one gave up, the round could end without a leader, although it had a quorum. Nor
  // does such a refusal concern a canvass, which is for the next round.
  const isSameRound = promised.round === state.promised.round
  if (isSameRound && state.role !== 'leader') return

  // A ballot without a candidate skips rounds for a repair, and this canvass is the response to that. Further refusals
  // of the old ballot's messages must not end it, or writes would wait for an election timeout.
  if (state.role === 'canvasser' && promised.id === '') return

  const wasLeader = state.role === 'leader'
  if (state.role !== 'follower') becomeFollower(paxos, undefined)

  // In two cases, no other leader will appear. Canvass at once then, instead of waiting for a timeout:
  //
  // - The higher ballot has lost this leader's own round. Its acceptors can follow only a leader of a later round.
  // - The refusal has pushed `nextRound` far beyond the leader's round, whereas a rival would be only a few rounds
  //   ahead. It comes from a member under repair, which has skipped many rounds to get past its forgotten promise, and
  //   does not campaign.
  const hasNoSuccessor = isSameRound || isTooFarBeyond(paxos, state.promised.round)
  if (wasLeader && hasNoSuccessor && mayCampaign(paxos)) canvass(paxos)
}

/** A leader that did not hear from a quorum within an election timeout steps down. */
function checkQuorum(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  const active: Record<NodeId, boolean> = { [env.self]: true }

  // `progress` is the leader's record of each member, in which `recentActive` says that the member has responded since
  // the last check. Read those flags, and clear them for the next period.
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
