import { Forked, isInTransit, present, type Index, type NodeId } from '../../core/index.ts'
import { areRivals, highest, isLower, isSame } from './ballot.ts'
import { activeMembership, electorsOf, noOpsThrough, openElectorates } from './configuration.ts'
import { hardState } from './durable.ts'
import { awaitElection, becomeFollower, promise } from './following.ts'
import { acceptedAt, chosenAt, isSameValue, isVoid, positionOf, prefixWithin } from './log.ts'
import type { Accepted, Chosen, InstallSnapshot, Learn, Placed, Value } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import type { MultiPaxosState } from './state.ts'

// The learner's role. The log consists of numbered _slots_. A value is _chosen_ for a slot once a quorum has accepted
// it. A member _decides_ a slot when it knows the chosen values of that slot and all earlier ones. It then passes the
// value to its host (`env`), the code that runs the state machine and does all input and output.
//
// A follower normally learns what is chosen from the leader's `accept` messages (`decideThrough`). If it lacks a value,
// it sends `learn` to a member that is ahead, which responds with `chosen` or with a snapshot. `state.learning` is true
// while such a request is unanswered.
//
// Three fields say how far the log is decided:
//
// - `state.decided`: on this member, in memory.
// - `state.claimed`: on this member, according to its journal.
// - `state.stable`: on a quorum of the newest voters.
//
// `state.repair` is set while this member has lost journal records, and has not yet recovered them from its peers.
//
// `record` writes a record to the journal, and applies it to the state. Every record includes the `hardState`, which is
// the promise and the decided slot, and a record of the type `hard` has nothing else. So writing any record brings
// `claimed` up to `decided`, except during a repair.

/** How often the timeout of a `learn` request is doubled at most. */
const learnBackoffMax = 3

/** The size that is assumed for a value without a command. */
const noOpBytes = 64

/** Decides the next slot, which must be chosen and in the log. */
export function decideNext(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  state.decided++
  const slot = state.decided
  const { value } = chosenAt(state, slot)

  // On a leader, the slot may still be listed as an open proposal. It no longer counts toward the limit on those.
  state.uncommittedBytes -= state.open[slot]?.bytes ?? 0
  delete state.open[slot]

  const { term, command, membership } = value
  // A value's `term` is the number of the election whose winner first proposed the value. The value is _void_ if a
  // value of a later term was decided before it. The member that submitted the command has then given it up, and may
  // have submitted it again. So that the command cannot run twice, decide a no-op (term 0) instead.
  if (isVoid(value, state.decidedTerm)) {
    env.decide(slot, 0, undefined)
    return
  }

  state.decidedTerm = Math.max(state.decidedTerm, term)
  if (membership !== undefined) recordMembership(paxos, slot)
  env.decide(slot, term, command)
}

/** Records a chosen membership. It takes effect `options.alpha` slots later. */
function recordMembership(paxos: MultiPaxosContext, slot: Index): void {
  const { state } = paxos
  const { membership } = chosenAt(state, slot).value
  const newest = state.memberships.at(-1)
  // After a restart, slots are decided again, so the membership may be known already.
  if (membership === undefined || state.memberships.some(({ index }) => index === slot)) return
  // Slot 1 repeats the initial membership. Only a member that joins later needs it, because it starts with a
  // placeholder that has no voters. A member that knows voters already skips it.
  if (slot === 1 && newest !== undefined && newest.membership.voters.length > 0) return

  // A member that has lost its snapshot still lists that snapshot's membership, under a slot that it has yet to decide
  // again. It would take that membership into force too late if it did not learn where it was really chosen.
  const position = state.memberships.findLastIndex(({ index }) => index < slot) + 1
  state.memberships.splice(position, 0, { index: slot, membership })
  refreshMembership(paxos)
}

/**
 * Updates `state.activeMembership`, the membership that this member shows to its host. Called after any event that may
 * have changed it. If `alpha` is 4, a change of voters in slot 10 takes effect in slot 14. It has these steps:
 *
 * - Slot 10 is decided. The active membership gets the `index` 10, and has both the old and the new voters.
 * - `stable` reaches 13, the last slot of the old voters. The active membership drops them, and is `settled`.
 * - `stable` reaches 18. The leader fills the 2 × `alpha` slots after a change with no-ops, and this is the last of
 *   them. `isChanging` becomes false.
 */
export function refreshMembership(paxos: MultiPaxosContext): void {
  const { state, options } = paxos
  const next = activeMembership(state, options.alpha)
  const { activeMembership: before } = state
  // A member starts with a placeholder that has no voters. It is replaced even by a membership with the same index.
  const isPlaceholder = before.membership.voters.length === 0
  const isNew = before.index !== next.index || before.settled !== next.settled || isPlaceholder
  if (isNew) state.activeMembership = next

  // A restart must not take this member back to an earlier membership, so write the decisions to the journal.
  if (state.claimed < state.decided && (isNew || isChanging(paxos))) reportDecided(paxos)
}

/**
 * Whether a membership change is in progress. The leader follows a change with no-ops, up to the slot `noOpsThrough`.
 * The change is over once a quorum of the new voters has decided those. Always false during a repair.
 */
export function isChanging({ state, options }: MultiPaxosContext): boolean {
  return state.repair === undefined && state.stable < noOpsThrough(state, options.alpha)
}

/**
 * Makes this member's decisions count toward `state.stable`. The leader releases the old voters once a quorum of the
 * new ones has reported enough decisions, so a decision must be in the journal before it is reported.
 *
 * The host holds back each message until the records written before it are durable. A follower's report is simply its
 * next response to the leader. A leader has nobody to respond to, so it sends such a response to itself.
 */
export function reportDecided(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.claimed < state.decided) record(paxos, { type: 'hard', ...hardState(state) })

  // The response acknowledges no new slots, and only reports `decided`. Its `round` counts the leader's heartbeats and
  // batches of reads, and is unrelated to the ballot.
  const { role, promised: ballot, decided, round } = state
  if (role === 'leader') env.send(env.self, { type: 'accepted', ballot, slots: [], decided, round })
}

/** Writes the decided slot to the journal. During a repair that is pointless, because a restart would not trust it. */
export function persistDecided(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.repair === undefined && state.claimed < state.decided) record(paxos, { type: 'hard', ...hardState(state) })
}

/** Requests decided slots from a member that is ahead. A timer allows a retry, in case a message is lost. */
export function learnFrom(paxos: MultiPaxosContext, peer: NodeId): void {
  const { state, env, options } = paxos
  if (state.learning) return

  state.learning = true
  // Wait for half an election timeout, doubled `learnBackoff` times, plus the round trip to the peer. The delay is both
  // the timer's minimum and its maximum, so it is exact.
  const delay = (options.electionTimeoutMin / 2) * 2 ** (state.learnBackoff ?? 0) + (env.roundTrip?.(peer) ?? 0)
  env.setTimer('learn', delay, delay)
  env.send(peer, { type: 'learn', from: state.decided + (asksForLastSlot(state) ? 0 : 1) })
}

/**
 * Whether a follower also requests its last decided slot, in order to compare it. It gives up once several requests
 * have timed out, because the leader may have compacted exactly that slot.
 *
 * Members compare summaries of their logs before they talk, but a leader of release 0.5.0 sends none.
 */
function asksForLastSlot({ mayHaveForked, leader, role, decided, learnBackoff = 0 }: MultiPaxosState): boolean {
  const isFollowing = role === 'follower' && leader !== undefined
  return mayHaveForked === true && isFollowing && decided > 0 && learnBackoff < learnBackoffMax
}

/**
 * Throws `Forked` if the value that a peer has decided for a slot differs from ours. If ours is compacted, its term can
 * be no later than `decidedTerm`.
 */
function checkDecided(state: MultiPaxosState, slot: Index, value: Value): void {
  const own = acceptedAt(state, slot)
  const differs = own === undefined ? value.term > state.decidedTerm : !isSameValue(own.value, value)
  if (differs) throw new Forked(`one value a slot: ${slot} is decided already`)
}

/**
 * Allows another `learn` request. If the follower still hears its leader, the response is probably slow rather than
 * lost. Each retry would then clog the link with another copy of the values, so the next timeout is doubled.
 */
export function onLearnTimeout({ state }: MultiPaxosContext): void {
  state.learning = false
  if (state.role === 'follower' && state.heardFromLeader)
    state.learnBackoff = Math.min((state.learnBackoff ?? 0) + 1, learnBackoffMax)
}

/**
 * Responds to a request for the decided slots from `first` on. Any member that is ahead can respond, regardless of who
 * leads, because a chosen value never changes.
 */
export function onLearn(paxos: MultiPaxosContext, { from: first }: Learn, asker: NodeId): void {
  const { state, env, options } = paxos
  if (first > state.decided) return
  // If the values are probably still on their way to the asker, more copies would only queue up behind them.
  if (areProposalsInTransit(paxos, asker, first) || isEarlierResponseQueued(paxos, asker)) return

  // The slots up to `compacted` are no longer in the log, so only the snapshot can supply them. Neither response waits
  // for this member's disk: a chosen value is already durable on a quorum.
  if (first <= state.compacted) {
    const { snapshot } = state
    if (snapshot !== undefined) env.sendAhead(asker, { type: 'installSnapshot', snapshot })
    return
  }

  // Gather slightly more than fits into a message, by a rough measure, and then cut the list to size.
  const gathered: Accepted[] = []
  for (let slot = first, bytes = 0; slot <= state.decided && bytes <= options.maxMessageBytes; slot++) {
    const chosen = chosenAt(state, slot)
    bytes += chosen.value.command?.bytes.length ?? noOpBytes
    gathered.push(chosen)
  }
  const values = prefixWithin(gathered, options.maxMessageBytes)
  env.sendAhead(asker, { type: 'chosen', first, values, decided: state.decided })
}

/**
 * Whether this member is the leader, and its proposals from slot `first` on may still be queued on the link to `to`.
 * A heartbeat can overtake those proposals, and the follower then asks for the values too early. If the proposals were
 * in fact lost, the follower will accept a later one and ask again, and that request is answered.
 */
function areProposalsInTransit({ state, env }: MultiPaxosContext, to: NodeId, first: Index): boolean {
  // `progress` is the leader's view of a follower, including how far that has `accepted`. Other members have none.
  const progress = state.progress[to]
  // A member under repair ignores proposals, so it must always get the values. It is recognized by its silence: it has
  // not responded to an `accept` in this election timeout (`recentActive`) or in the previous one (`wasActive`).
  const isResponding = progress !== undefined && (progress.recentActive || progress.wasActive)
  return isResponding && first > progress.accepted && isInTransit(env, to)
}

/**
 * Whether this member is not the leader, and its previous response may still be queued on the link to `to`. Such a
 * member is asked by candidates, which repeat their requests without backing off.
 */
function isEarlierResponseQueued({ state, env, options }: MultiPaxosContext, to: NodeId): boolean {
  // `backlog` is how long the oldest large message has been in transit. Even an idle link needs one round trip for it,
  // so only the rest of that time was spent in a queue.
  const queuedFor = (env.backlog?.(to) ?? 0) - (env.roundTrip?.(to) ?? 0)
  return state.role !== 'leader' && queuedFor > options.heartbeatInterval
}

/**
 * Handles the response to `learn`: stores the values with the ballots in which the sender has them, and decides them.
 */
export function onChosen(paxos: MultiPaxosContext, { first, values, decided }: Chosen, from: NodeId): void {
  const { state, env } = paxos
  const last = first + values.length - 1
  const lastDecidedValue = values[state.decided - first]?.value
  if (state.mayHaveForked === true && lastDecidedValue !== undefined) {
    checkDecided(state, state.decided, lastDecidedValue)
    state.mayHaveForked = undefined
  }

  // See `alertSuccessors`. A member that has a leader finds out from that leader that it is behind.
  const isAlert = values.length === 0 && decided > state.decided
  if (isAlert && state.leader === undefined) return learnFrom(paxos, from)

  // Ignore values that would leave a gap after the decided slots, or that are all decided already.
  if (first > state.decided + 1 || last <= state.decided) return

  // A member must not hold a value whose ballot is higher than its promise, so the promise may have to be raised.
  const highestBallot = values.reduce((ballot, value) => highest(ballot, value.ballot), state.promised)
  const mustRaisePromise = isLower(state.promised, highestBallot)
  // In phase 1, a leader has learned of every value that earlier leaders got chosen. So a chosen value in a slot that
  // this leader has not reached yet (`nextSlot`) must come from a later leader.
  const isDeposed = state.role === 'leader' && last >= state.nextSlot
  if (isDeposed || mustRaisePromise) becomeFollower(paxos, undefined)
  if (mustRaisePromise) promise(paxos, highestBallot)

  // If the leader's round has had another winner, stop following. `onAccept` then refuses the leader's next message.
  const isFollowing = state.role === 'follower' && state.leader !== undefined
  const hasValueOfRival = values.some(({ ballot }) => areRivals(ballot, state.promised))
  if (isFollowing && hasValueOfRival) becomeFollower(paxos, undefined)

  // Store each value, unless the slot already has one from the same ballot or a higher one. That must then be the same
  // value, because once a value is chosen, no higher ballot proposes another.
  const accepted: Placed[] = []
  for (const [i, { ballot, value }] of values.entries()) {
    const slot = first + i
    if (slot <= state.decided) continue
    const existing = acceptedAt(state, slot)
    const isStored = existing !== undefined && !isLower(existing.ballot, ballot)
    if (isStored && !isSameValue(existing.value, value)) throw new Forked(`one value a slot: ${slot} is chosen already`)
    if (!isStored) accepted.push({ slot, ballot, value })
  }
  if (accepted.length > 0) record(paxos, { type: 'accepted', ...hardState(state), accepted })

  while (state.decided < last) decideNext(paxos)
  state.learning = false
  env.clearTimer('learn')
  // The sender has decided more than fitted into this message.
  if (state.decided < decided) learnFrom(paxos, from)
  continueAfterLearning(paxos)
}

/**
 * Called when no leader was heard from. If a change has replaced all voters, the old ones stop campaigning once they have
 * decided their last slot. The new ones may not even know of the change, and then nobody would ever campaign. So an old
 * voter that has not handed over yet tells them how far it has decided.
 */
export function alertSuccessors(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  const { voters, outgoing } = state.activeMembership.membership
  if (!outgoing.includes(env.self) || isElector(paxos)) return

  const { decided } = state
  for (const id of voters) env.send(id, { type: 'chosen', first: decided + 1, values: [], decided })
}

/** Whether this member votes on any undecided slot. */
export function isElector({ state, env, options }: MultiPaxosContext): boolean {
  return electorsOf(openElectorates(state, options.alpha)).includes(env.self)
}

/** Called when missing slots have arrived. */
function continueAfterLearning(paxos: MultiPaxosContext): void {
  const { state } = paxos
  // `adopted` has the values that phase 1 found, to be proposed again. A decided slot needs no proposal.
  for (const slot of Object.keys(state.adopted).map(Number)) {
    if (slot <= state.decided) delete state.adopted[slot]
  }

  // A candidate that is catching up is making progress, so restart its election timer.
  if (state.role === 'candidate') awaitElection(paxos)
}

/**
 * Handles a peer's snapshot. The host delivers this message only after it has fetched the snapshot and made it durable.
 * The slots that the snapshot covers are dropped, and the values accepted for later slots are kept.
 */
export function onInstallSnapshot(paxos: MultiPaxosContext, { snapshot }: InstallSnapshot): void {
  const { state, env } = paxos
  if (snapshot.index <= state.decided) return

  if (state.role === 'leader') becomeFollower(paxos, undefined)
  record(paxos, { type: 'snapshot', ...hardState(state), snapshot, through: snapshot.index })
  state.decided = snapshot.index
  state.decidedTerm = snapshot.term

  state.learning = false
  env.clearTimer('learn')
  env.install(snapshot)
  continueAfterLearning(paxos)
}

/**
 * Decides the slots up to `through`, which the leader has announced as chosen. The announcement has no values. But a
 * value that this member has accepted in the leader's ballot (`state.promised`) must be the chosen one. Stops at the
 * first slot without such a value.
 */
export function decideThrough(paxos: MultiPaxosContext, through: Index): void {
  const { state } = paxos
  while (state.decided < through) {
    const next = acceptedAt(state, state.decided + 1)
    if (next === undefined || !isSame(next.ballot, state.promised)) return
    decideNext(paxos)
  }
}

/** At startup, passes the host the slots after the snapshot that the journal says are decided. */
export function decideAgain(paxos: MultiPaxosContext): void {
  const { state } = paxos
  const base = positionOf(state.snapshot)
  state.decided = base.index
  state.decidedTerm = base.term

  while (state.decided < state.claimed) {
    present(acceptedAt(state, state.decided + 1), 'what a record says to be decided is in those before it')
    decideNext(paxos)
  }
}
