import { assert, isInTransit, present, type Index, type NodeId } from '../../core/index.ts'
import { highest, isLower, isSame } from './ballot.ts'
import { activeMembership, noOpsThrough } from './configuration.ts'
import { hardState } from './durable.ts'
import { awaitElection, becomeFollower, promise } from './following.ts'
import { acceptedAt, chosenAt, isSameValue, isVoid, positionOf, within } from './log.ts'
import type { Accepted, Chosen, InstallSnapshot, Learn, Placed } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'

// The learner's role. A value is _chosen_ once a quorum has accepted it, and a member _decides_ it when it knows that,
// in slot order, by passing it to its host. A follower normally learns this from the leader's `accept` messages
// (`decideThrough`). If it lacks a value, it sends `learn` to a member that is ahead, which responds with `chosen` or
// with a snapshot.
//
// `state.claimed` is the highest decided slot that this member has written to its journal, which it does with a `hard`
// record. `state.stable` is the slot up to which a quorum of the newest voters has decided. `state.learning` is true
// while a `learn` request is unanswered. α is `options.alpha`, the number of slots after which a membership applies.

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

  // A leader may also learn from another member that one of its slots is chosen.
  state.uncommittedBytes -= state.open[slot]?.bytes ?? 0
  delete state.open[slot]

  const { term, command, membership } = value
  // A void value is older than one decided before it, and counts as a no-op. The command's origin has abandoned it, and
  // may already have proposed it again (README, "Terms").
  if (isVoid(value, state.decidedTerm)) {
    env.decide(slot, 0, undefined)
    return
  }

  state.decidedTerm = Math.max(state.decidedTerm, term)
  if (membership !== undefined) recordMembership(paxos, slot)
  env.decide(slot, term, command)
}

/** Records a chosen membership, which takes effect α slots later. Later proposals are checked against it. */
function recordMembership(paxos: MultiPaxosContext, slot: Index): void {
  const { state } = paxos
  const { membership } = chosenAt(state, slot).value
  const newest = state.memberships.at(-1)
  if (membership === undefined || slot <= (newest?.index ?? -1)) return
  // The initial members already know the membership in the first slot.
  if (slot === 1 && newest !== undefined && newest.membership.voters.length > 0) return

  state.memberships.push({ index: slot, membership })
  refreshMembership(paxos)
}

/** Updates the active membership after any event that may have changed it. It relies only on durable records. */
export function refreshMembership(paxos: MultiPaxosContext): void {
  const { state, options } = paxos
  const next = activeMembership(state, options.alpha)
  const { activeMembership: before } = state
  const isNew = before.index !== next.index || before.settled !== next.settled || before.membership.voters.length === 0
  if (isNew) state.activeMembership = next

  if (state.claimed < state.decided && (isNew || isChanging(paxos))) reportDecided(paxos)
}

/** Whether the latest change is incomplete, so that the old voters may still be needed. False during a repair. */
export function isChanging({ state, options }: MultiPaxosContext): boolean {
  return state.repair === undefined && state.stable < noOpsThrough(state, options.alpha)
}

/**
 * Reports how far this member has decided. The old voters are released once a quorum of the new ones has decided every
 * slot that needs the old ones. The report must therefore survive a power failure, so it is made durable before it is
 * sent, even from the leader to itself.
 */
export function reportDecided(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.claimed < state.decided) record(paxos, { type: 'hard', ...hardState(state) })

  const { role, promised: ballot, decided, round } = state
  if (role === 'leader') env.send(env.self, { type: 'accepted', ballot, slots: [], decided, round })
}

/** Persists the decided slot, except during a repair, when records prove nothing about it. */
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
 * A follower that still hears its leader is more likely on a slow link than on a lossy one. Each retry would put
 * another copy of the values on that link, ahead of the ones that it needs next, so it backs off.
 */
export function onLearnTimeout({ state }: MultiPaxosContext): void {
  state.learning = false
  if (state.role === 'follower' && state.heardFromLeader)
    state.learnBackoff = Math.min((state.learnBackoff ?? 0) + 1, learnBackoffMax)
}

/** Any member that is ahead can respond, regardless of who leads, because a chosen value never changes. */
export function onLearn(paxos: MultiPaxosContext, { from: first }: Learn, from: NodeId): void {
  const { state, env, options } = paxos
  if (first > state.decided) return

  // On the leader: if the requested values are still queued on the link, a heartbeat has overtaken them, so send no
  // copies. Should they be lost, the member accepts a later one and asks again. A member that has lost records ignores
  // proposals and so is not accepting. It always gets the values.
  const progress = state.progress[from]
  const isAccepting = progress !== undefined && (progress.recentActive || progress.wasActive)
  if (isAccepting && first > progress.accepted && isInTransit(env, from)) return

  // If earlier messages are still queued for the member, the previous response may be among them. Check that here,
  // because a candidate repeats its request without backing off.
  const queuedFor = (env.backlog?.(from) ?? 0) - (env.roundTrip?.(from) ?? 0)
  if (state.role !== 'leader' && queuedFor > options.heartbeatInterval) return

  if (first <= state.compacted) {
    const { snapshot } = state
    if (snapshot !== undefined) env.sendAhead(from, { type: 'installSnapshot', snapshot })
    return
  }

  const candidates: Accepted[] = []
  for (let slot = first, bytes = 0; slot <= state.decided && bytes <= options.maxMessageBytes; slot++) {
    const chosen = chosenAt(state, slot)
    bytes += chosen.value.command?.bytes.length ?? noOpBytes
    candidates.push(chosen)
  }
  const values = within(candidates, options.maxMessageBytes)
  env.sendAhead(from, { type: 'chosen', first, values, decided: state.decided })
}

/** Records chosen values as accepted, in the ballot in which the sender has them. */
export function onChosen(paxos: MultiPaxosContext, { first, values, decided }: Chosen, from: NodeId): void {
  const { state, env } = paxos
  const last = first + values.length - 1
  // Ignore values that would leave a gap after the decided slots, or that are all decided already.
  if (first > state.decided + 1 || last <= state.decided) return

  // A member must not hold a value whose ballot is higher than its promise.
  const highestBallot = values.reduce((ballot, value) => highest(ballot, value.ballot), state.promised)
  const isHigher = isLower(state.promised, highestBallot)
  // Phase 1 reported everything that was chosen before the leader's ballot, so a chosen value that it did not propose
  // means that it was deposed.
  const isDeposed = state.role === 'leader' && last >= state.nextSlot
  if (isDeposed || isHigher) becomeFollower(paxos, undefined)
  if (isHigher) promise(paxos, highestBallot)

  const accepted: Placed[] = []
  for (const [i, { ballot, value }] of values.entries()) {
    const slot = first + i
    if (slot <= state.decided) continue
    const existing = acceptedAt(state, slot)
    const isNewer = existing !== undefined && !isLower(existing.ballot, ballot)
    if (isNewer && !isSameValue(existing.value, value)) assert(false, `one value a slot: ${slot} is chosen already`)
    if (!isNewer) accepted.push({ slot, ballot, value })
  }
  if (accepted.length > 0) record(paxos, { type: 'accepted', ...hardState(state), accepted })

  while (state.decided < last) decideNext(paxos)
  state.learning = false
  env.clearTimer('learn')
  if (state.decided < decided) learnFrom(paxos, from)
  continueAfterLearning(paxos)
}

/** Called when missing slots have arrived. For a candidate this is progress, so its timeout is reset. */
function continueAfterLearning(paxos: MultiPaxosContext): void {
  const { state } = paxos
  for (const slot of Object.keys(state.adopted).map(Number)) {
    if (slot <= state.decided) delete state.adopted[slot]
  }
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

/** At startup, reports the decided slots after the snapshot again. */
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
