import { assert, isInTransit, present, type Index, type NodeId } from '../../core/index.ts'
import { highest, isLower, isSame } from './ballot.ts'
import { activeMembership, noOpsThrough } from './configuration.ts'
import { hardState } from './durable.ts'
import { awaitElection, becomeFollower, promise } from './following.ts'
import { acceptedAt, chosenAt, isSameValue, isVoid, positionOf, prefixWithin } from './log.ts'
import type { Accepted, Chosen, InstallSnapshot, Learn, Placed } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'

// The learner's role. A value is _chosen_ once a quorum has accepted it. A member _decides_ a slot when it knows the
// chosen values of that slot and all earlier ones, and then passes the value to its host.
//
// A follower normally learns what is chosen from the leader's `accept` messages (`decideThrough`). If it lacks a value,
// it sends `learn` to a member that is ahead, which responds with `chosen` or with a snapshot. `state.learning` is true
// while such a request is unanswered.
//
// Three fields say how far the log is decided:
//
// - `state.decided`: on this member, in memory.
// - `state.claimed`: on this member, according to its journal. Writing a `hard` record brings it up to `decided`.
// - `state.stable`: on a quorum of the newest voters.
//
// `state.repair` is set while this member has lost journal records, and has not yet recovered them from its peers.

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
  // A value is _void_ if it was first proposed in an older term than a value decided before it. The member that
  // submitted the command has given it up by now, and may have submitted it again. So decide a no-op (term 0) instead.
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
  if (membership === undefined || slot <= (newest?.index ?? -1)) return
  // The initial members already know the membership in the first slot.
  if (slot === 1 && newest !== undefined && newest.membership.voters.length > 0) return

  state.memberships.push({ index: slot, membership })
  refreshMembership(paxos)
}

/**
 * Updates the active membership after any event that may have changed it. A membership is `settled` once it has fully
 * taken effect. One without voters is the placeholder with which a member starts.
 */
export function refreshMembership(paxos: MultiPaxosContext): void {
  const { state, options } = paxos
  const next = activeMembership(state, options.alpha)
  const { activeMembership: before } = state
  const isNew = before.index !== next.index || before.settled !== next.settled || before.membership.voters.length === 0
  if (isNew) state.activeMembership = next

  // A restart must not take this member back to an earlier membership, so write the decisions to the journal.
  if (state.claimed < state.decided && (isNew || isChanging(paxos))) reportDecided(paxos)
}

/**
 * Whether a membership change is in progress. The leader follows a change with no-ops, up to the slot `noOpsThrough`.
 * The old voters are needed until a quorum of the new voters has decided those. Always false during a repair.
 */
export function isChanging({ state, options }: MultiPaxosContext): boolean {
  return state.repair === undefined && state.stable < noOpsThrough(state, options.alpha)
}

/**
 * Writes the decided slot to the journal, so that the next report of it survives a power failure. The leader releases
 * the old voters on the strength of such reports. A follower reports in its next response. A leader reports by a
 * message to itself, which arrives only once the record is durable.
 */
export function reportDecided(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.claimed < state.decided) record(paxos, { type: 'hard', ...hardState(state) })

  const { role, promised: ballot, decided, round } = state
  if (role === 'leader') env.send(env.self, { type: 'accepted', ballot, slots: [], decided, round })
}

/** Writes the decided slot to the journal. During a repair that is pointless, because a restart would not trust it. */
export function persistDecided(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.repair === undefined && state.claimed < state.decided) record(paxos, { type: 'hard', ...hardState(state) })
}

/** Requests decided slots from a member that is ahead. A timer allows a retry, in case a message is lost. */
export function learnFrom(paxos: MultiPaxosContext, from: NodeId): void {
  const { state, env, options } = paxos
  if (state.learning) return

  state.learning = true
  const delay = (options.electionTimeoutMin / 2) * 2 ** (state.learnBackoff ?? 0) + (env.roundTrip?.(from) ?? 0)
  env.setTimer('learn', delay, delay)
  env.send(from, { type: 'learn', from: state.decided + 1 })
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
export function onLearn(paxos: MultiPaxosContext, { from: first }: Learn, from: NodeId): void {
  const { state, env, options } = paxos
  if (first > state.decided) return
  if (mayBeOnTheirWay(paxos, from, first)) return

  if (first <= state.compacted) {
    const { snapshot } = state
    if (snapshot !== undefined) env.sendAhead(from, { type: 'installSnapshot', snapshot })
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
  env.sendAhead(from, { type: 'chosen', first, values, decided: state.decided })
}

/** Whether the values from slot `first` on may still be queued on the link to `to`, so that copies would be wasted. */
function mayBeOnTheirWay({ state, env, options }: MultiPaxosContext, to: NodeId, first: Index): boolean {
  // Only a leader has `progress`. Its heartbeat may have overtaken the proposals, and made the follower ask for them
  // too early. If they are in fact lost, the follower will accept a later one and ask again. That does not hold for a
  // member under repair, which ignores proposals. Such a member does not count as accepting, and always gets the
  // values.
  const progress = state.progress[to]
  const isAccepting = progress !== undefined && (progress.recentActive || progress.wasActive)
  if (isAccepting && first > progress.accepted && isInTransit(env, to)) return true

  // Any other member is asked by candidates, which repeat their requests without backing off. If messages wait on the
  // link for longer than a heartbeat interval, the previous response may be among them.
  const queuedFor = (env.backlog?.(to) ?? 0) - (env.roundTrip?.(to) ?? 0)
  return state.role !== 'leader' && queuedFor > options.heartbeatInterval
}

/**
 * Handles the response to `learn`: stores the values with the ballots in which the sender has them, and decides them.
 */
export function onChosen(paxos: MultiPaxosContext, { first, values, decided }: Chosen, from: NodeId): void {
  const { state, env } = paxos
  const last = first + values.length - 1
  // Ignore values that would leave a gap after the decided slots, or that are all decided already.
  if (first > state.decided + 1 || last <= state.decided) return

  // A member must not hold a value whose ballot is higher than its promise, so the promise may have to be raised.
  const highestBallot = values.reduce((ballot, value) => highest(ballot, value.ballot), state.promised)
  const isHigher = isLower(state.promised, highestBallot)
  // Phase 1 reported everything that was chosen before the leader's ballot, so a chosen value that it did not propose
  // means that it was deposed.
  const isDeposed = state.role === 'leader' && last >= state.nextSlot
  if (isDeposed || isHigher) becomeFollower(paxos, undefined)
  if (isHigher) promise(paxos, highestBallot)

  // Store each value, unless the slot already has it from the same ballot or a higher one.
  const accepted: Placed[] = []
  for (const [i, { ballot, value }] of values.entries()) {
    const slot = first + i
    if (slot <= state.decided) continue
    const existing = acceptedAt(state, slot)
    const isStored = existing !== undefined && !isLower(existing.ballot, ballot)
    if (isStored && !isSameValue(existing.value, value)) assert(false, `one value a slot: ${slot} is chosen already`)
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

/** Called once the snapshot is durable. Drops the slots that it covers, and keeps later accepted values. */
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

/** Decides the slots up to `through`, as announced by the leader. A value accepted in its ballot is the chosen one. */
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
