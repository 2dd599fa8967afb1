import {
  assert,
  committedIndex,
  isDistant,
  isInTransit,
  isRecoveryTerm,
  membersOf,
  present,
  rememberCommit,
  voteResult,
  type Index,
  type Membership,
  type NodeId,
} from '../../core/index.ts'
import { isLower, isSame } from './ballot.ts'
import { awaitsHandOver, electorateAt, noOpsThrough } from './configuration.ts'
import { hardState } from './durable.ts'
import { decideNext, isChanging, reportDecided } from './learning.ts'
import { acceptedAt, chosenAt, lastIndex, splitIntoBatches, valueBytes } from './log.ts'
import type { Accept, AcceptedSlots, Proposal, Value } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { prepareRest, promisers } from './promises.ts'
import { endOfOldHistory, mayFollowRestore, mustStoreBeforeSending } from './recovery.ts'
import type { Progress } from './state.ts'

// The leader's side of phase 2. The leader proposes values, sends those again that seem lost, counts the acceptances,
// and announces what is decided.
//
// A new leader fills the log in this order. Here it had decided slot 4, and phase 1 found values in slots 5 and 7:
//
//   slot    5         6       7         8                           9, 10, ...
//   value   adopted   no-op   adopted   no-op that starts its term  clients' commands
//
// An _adopted_ value is one that phase 1 found, and that this leader must propose again. `state.termStart` is 8 here,
// and was 0 until that slot was proposed. A value's `term` is the `ballot.round` in which it was first proposed, or 0
// for a no-op that only fills a slot, like the one in slot 6.
//
// A slot is _open_ from its proposal until it is decided, and at most `options.alpha` slots are open at a time. Its
// value is chosen by a majority of its _electorate_, the voters for that slot. The leader keeps two tables:
//
// - `state.open[slot]` has the members that have `accepted` the value, and the round in which it was last `sent`.
// - `state.progress[member]` has the highest slot that the member has `accepted`, and the last `round` that it echoed.
//
// These rounds have nothing to do with ballots. `state.round` grows with each heartbeat and each batch of reads. Every
// request carries it, and the response echoes it. The leader's ballot is `state.promised`.
//
// `env` is the host, the program that runs this protocol.

/** The number of election timeouts for which a leader keeps sending to a removed member that does not respond. */
const removedPeerTimeouts = 10

/** Called when phase 1 is complete for all slots. */
export function becomeLeader(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  assert(state.role === 'candidate' && state.promised.id === env.self, 'a leader has promised its own ballot')

  state.earlyRetriesLeft = undefined
  state.role = 'leader'
  state.leader = env.self
  state.votes = {}
  state.progress = {}
  state.open = {}
  state.nextSlot = state.decided + 1
  state.termStart = 0
  state.changedAt = 0
  state.round = 0
  state.uncommittedBytes = 0
  state.reads = []
  state.transfer = undefined
  state.stopsAtLostSlot = mayFollowRestore(state) ? true : undefined
  trackMembers(paxos)

  // A leader has no use for the `lease` timer, with which a follower notices a silent leader. Its election timer now
  // triggers the periodic check that a quorum still responds.
  env.clearTimer('lease')
  env.setTimer('election', options.electionTimeoutMin, options.electionTimeoutMin)

  beginHeartbeatRound(paxos)
  proposeRequiredValues(paxos)
  for (const follower of followers(paxos)) sendAccept(paxos, follower, [])
}

/**
 * Brings `state.progress` in line with the active membership. A member that is new, or was removed and added again,
 * starts afresh. A removed member is only marked, because the leader must still tell it of its removal.
 */
export function trackMembers({ state, env }: MultiPaxosContext): void {
  const { membership } = state.activeMembership
  const members = [...membersOf(membership), env.self]

  for (const id of members) {
    if (state.progress[id] === undefined || state.progress[id]?.removedPeer !== undefined)
      state.progress[id] = newProgress(state.nextSlot - 1)
  }

  for (const [id, progress] of Object.entries(state.progress)) {
    if (!members.includes(id)) progress.removedPeer ??= { round: state.round, timeoutsLeft: removedPeerTimeouts }
  }
}

/**
 * The progress of a member that the leader begins to track. The member was not sent the slots up to `lastProposed`, so
 * `accepted` starts there, and the leader does not wait for its response to them.
 */
function newProgress(lastProposed: Index): Progress {
  return {
    recentActive: false,
    wasActive: false,
    round: 0,
    decided: 0,
    toldDecided: 0,
    accepted: lastProposed,
    removedPeer: undefined,
  }
}

/** All other members that the leader sends to, including removed ones that do not know of their removal yet. */
export function followers({ state, env }: MultiPaxosContext): NodeId[] {
  return Object.keys(state.progress).filter((id) => id !== env.self)
}

/** Whether the member has responded within the last one or two election timeouts. */
export function isActive({ recentActive, wasActive }: Progress): boolean {
  return recentActive || wasActive
}

/**
 * Whether a value may be proposed for a slot: its electorate is known, has taken over from the previous one, and a quorum
 * of it has promised.
 */
function mayPropose(paxos: MultiPaxosContext, slot: Index): boolean {
  const { state, options } = paxos
  if (slot > state.decided + options.alpha) return false

  // The winner of a recovery cannot wait: voters under repair report no decisions until its term has started.
  const isRecovering = isRecoveryTerm(state.promised.round) && state.decidedTerm < state.promised.round
  if (!isRecovering && awaitsHandOver(state, slot, options.alpha)) return false

  return voteResult(electorateAt(state, slot, options.alpha), promisers(paxos)) === 'won'
}

/** The highest slot for which phase 1 found a value that is not proposed yet, or 0 if there is none. */
function lastAdopted({ state }: MultiPaxosContext): Index {
  let last = 0
  for (const slot in state.adopted) last = Math.max(last, Number(slot))
  return last
}

/** Whether this leader can propose a new value. */
export function canPropose(paxos: MultiPaxosContext, value: Value): boolean {
  const { state, options } = paxos
  // A leader takes no new values during a leadership transfer, or before it has proposed the no-op of its term.
  if (state.role !== 'leader' || state.transfer !== undefined || state.termStart === 0) return false
  // The next slot must be free of adopted values, and ready for a proposal.
  if (state.nextSlot <= lastAdopted(paxos) || !mayPropose(paxos, state.nextSlot)) return false
  // If no command is open, one of any size is accepted.
  return state.uncommittedBytes === 0 || state.uncommittedBytes + valueBytes(value) <= options.maxUncommittedBytes
}

/**
 * Proposes the values that the protocol itself requires, as opposed to clients' commands, in as many slots as are
 * available. Does nothing unless this member leads.
 */
export function proposeRequiredValues(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.role !== 'leader') return

  const proposals: Proposal[] = []
  const lastAdoptedSlot = lastAdopted(paxos)
  const lastNoOp = noOpsThrough(state, paxos.options.alpha)
  const lostSlot = endOfOldHistory(state)

  for (let slot = state.nextSlot; mayPropose(paxos, slot); slot++) {
    const value = slot === lostSlot ? startTerm(paxos, slot) : takeRequiredValue(paxos, slot, lastAdoptedSlot, lastNoOp)
    if (value === undefined) break

    delete state.adopted[slot]
    proposals.push({ slot, value })
  }

  propose(paxos, proposals)
}

/** Returns the value that must be proposed in this slot, or undefined if the slot is free for a client's command. */
function takeRequiredValue(
  paxos: MultiPaxosContext,
  slot: Index,
  lastAdoptedSlot: Index,
  lastNoOp: Index,
): Value | undefined {
  const { state } = paxos

  // First come the adopted values, with no-ops in the gaps between them.
  const adopted = state.adopted[slot]
  if (adopted !== undefined) return adopted.value
  if (slot < lastAdoptedSlot) return noOpFor(paxos, slot)

  // Then the no-op that starts this leader's term.
  if (state.termStart === 0) return startTerm(paxos, slot)

  // A change of voters is complete only when the slots up to `lastNoOp` are decided. Fill those with no-ops, so that
  // the change does not have to wait for commands.
  return slot <= lastNoOp ? { term: 0 } : undefined
}

/** Returns the no-op that starts this leader's term. It makes all later commands of earlier terms void. */
function startTerm(paxos: MultiPaxosContext, slot: Index): Value {
  paxos.state.termStart = slot
  return noOpFor(paxos, slot)
}

/**
 * A no-op. In slot 1 it carries the initial membership, which members that join with an empty disk must learn.
 *
 * It has the leader's term once that has started. Gaps are left at that point only after a restore, and each of them
 * must end the old history, because the next leader may find this no-op without the first one.
 */
function noOpFor({ state }: MultiPaxosContext, slot: Index): Value {
  const term = state.termStart === 0 ? 0 : state.promised.round
  return slot === 1 ? { term, membership: state.activeMembership.membership } : { term }
}

/** Proposes a new value in the next slot. */
export function proposeNew(paxos: MultiPaxosContext, value: Value): Index {
  assert(canPropose(paxos, value), 'new values come behind all that phase 1 found')
  const slot = paxos.state.nextSlot
  propose(paxos, [{ slot, value }])
  return slot
}

/**
 * Phase 2a, pipelined. Values are sent to the other members before they are on the leader's disk, except just after a
 * recovery. The leader counts itself through an acknowledgement to itself, which waits for the disk.
 */
function propose(paxos: MultiPaxosContext, proposals: readonly Proposal[]): void {
  const { state, env, options } = paxos
  if (proposals.length === 0) return

  for (const { slot, value } of proposals) {
    assert(slot === state.nextSlot && state.open[slot] === undefined, 'one value a slot and ballot')
    const accepted = acceptedAt(state, slot)
    assert(accepted === undefined || isLower(accepted.ballot, state.promised), 'one value a slot and ballot')
    state.nextSlot++
    const bytes = valueBytes(value)
    state.open[slot] = { accepted: [], chosen: false, bytes, sent: state.round }
    state.uncommittedBytes += bytes
  }

  const batches = splitIntoBatches(proposals, options.maxMessageBytes)
  const recipients = followers(paxos)
  const lateRecipients = recipients.filter((id) => mustStoreBeforeSending(state, id))

  for (const batch of batches) {
    for (const follower of recipients) {
      if (!lateRecipients.includes(follower)) sendAccept(paxos, follower, batch)
    }

    const ballot = state.promised
    const accepted = batch.map(({ slot, value }) => ({ slot, ballot, value }))
    // Write the leader's own acceptance to its journal. `hardState` has the fields that every record repeats.
    record(paxos, { type: 'accepted', ...hardState(state), accepted })
    const slots = batch.map(({ slot }) => slot)
    env.send(env.self, { type: 'accepted', ballot, slots, decided: state.decided, round: state.round })
  }

  // These messages wait for all the records above.
  for (const follower of lateRecipients) {
    for (const batch of batches) sendAccept(paxos, follower, batch)
  }
}

/**
 * Sends proposals along with the decided slot. Without proposals, the message is a heartbeat. The host may hold a
 * `deferrable` message back briefly, in case another follows.
 */
export function sendAccept(
  paxos: MultiPaxosContext,
  to: NodeId,
  proposals: Accept['proposals'],
  deferrable = false,
): void {
  const { state, env } = paxos
  const { promised: ballot, decided, stable, round } = state
  const message: Accept = { type: 'accept', ballot, proposals, decided, stable, round }

  const waitsForDisk = proposals.length > 0 && mustStoreBeforeSending(state, to)
  if (waitsForDisk) env.send(to, message)
  else env.sendAhead(to, message, deferrable)

  const progress = progressOf(paxos, to)
  progress.toldDecided = decided
  // If values are still queued on the link (`isInTransit`), a heartbeat overtakes them. `mayBeSyncing` must know.
  if (proposals.length === 0 && isInTransit(env, to)) progress.overtakingRound = round
}

export function progressOf({ state }: MultiPaxosContext, id: NodeId): Progress {
  return present(state.progress[id], 'the leader follows the progress of whom it sends to')
}

/** Starts the next round of heartbeats. */
function beginHeartbeatRound(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  state.round++
  // Remember how far the log was decided at recent heartbeats. A learner is promoted only if it keeps up with that.
  rememberCommit(paxos, followers(paxos), state.heartbeatRounds.decided)
  state.heartbeatRounds = { previous: state.heartbeatRounds.latest, latest: state.round, decided: state.decided }
  env.setTimer('heartbeat', options.heartbeatInterval, options.heartbeatInterval)
}

/**
 * Sends a heartbeat to all members, and sends values again that seem to be lost. Take a value that is sent in round 7,
 * and that a follower does not acknowledge:
 *
 * - At heartbeats 8 and 9, `lateSlots` compares 7 with the round of the heartbeat before. So the value is late at 9.
 * - If the follower has responded to heartbeat 8 by then, the value was lost, and is sent again.
 * - If not, the follower may still be writing the value to its disk (`mayBeSyncing`), and heartbeat 10 looks again.
 *
 * This handles idle links. On a link that is busy with other values, `resendSkipped` recovers the lost ones.
 */
export function sendHeartbeats(paxos: MultiPaxosContext): void {
  const { state } = paxos
  assert(state.role === 'leader', 'only a leader sends heartbeats')

  beginHeartbeatRound(paxos)

  // Retry whatever else may be stuck. `prepareRest` asks for the promises that are still missing, which may be needed
  // for a quorum of new voters. A membership change also waits for the voters to report their decisions, and
  // `reportDecided` sends the leader's own report to itself.
  prepareRest(paxos)
  proposeRequiredValues(paxos)
  if (isChanging(paxos)) reportDecided(paxos)

  const late = lateSlots(paxos)
  // The late slots that some member may still be writing to its disk.
  const maybeSyncing: Index[] = []
  for (const follower of followers(paxos)) {
    sendAccept(paxos, follower, [])

    // Copies would be wasted on a member that does not respond at all, and on a link that is still busy.
    if (!isActive(progressOf(paxos, follower)) || isInTransit(paxos.env, follower)) continue

    const toResend: Index[] = []
    for (const slot of late) {
      if (mayBeSyncing(paxos, follower, slot)) maybeSyncing.push(slot)
      else toResend.push(slot)
    }
    sendAgain(paxos, follower, toResend)
  }

  // The late slots now count as freshly sent. Those in `maybeSyncing` were not sent to everyone, so they stay late, and
  // the next heartbeat looks at them again.
  for (const slot of late) {
    const open = state.open[slot]
    if (open !== undefined && !maybeSyncing.includes(slot)) open.sent = state.round
  }
}

/** Returns the open slots that are _late_: their values were last sent before the previous heartbeat. */
function lateSlots({ state }: MultiPaxosContext): Index[] {
  return Object.keys(state.open)
    .map(Number)
    .filter((slot) => (state.open[slot]?.sent ?? 0) < state.heartbeatRounds.previous)
}

/**
 * Whether the follower may have received the slot's value, and still be writing it to disk. A follower responds in
 * order. So if it has responded to a heartbeat that was sent after the value, but not to the value, the value was lost.
 */
function mayBeSyncing(paxos: MultiPaxosContext, follower: NodeId, slot: Index): boolean {
  // `env.backlog` tells whether values are queued on a link. A host without it does not measure its links. They may
  // then lose messages at any time, so an early copy is worth its cost.
  if (paxos.env.backlog === undefined) return false

  // The follower's latest response is to the heartbeat `round`. The heartbeats up to `overtakingRound` may have arrived
  // before values that were queued on the link, so a response to them does not show a loss. This value may still be in
  // that queue, unless the follower has accepted its slot or a later one.
  const { round, accepted, overtakingRound = 0 } = progressOf(paxos, follower)
  if (round <= overtakingRound && slot > accepted) return true

  // Otherwise the value may be syncing until the follower responds to a heartbeat that was sent after it.
  return round <= (paxos.state.open[slot]?.sent ?? 0)
}

/** Sends the values of those `late` slots that the member has not accepted. */
function sendAgain(paxos: MultiPaxosContext, to: NodeId, late: readonly Index[]): void {
  const { state, options } = paxos
  const missing: Proposal[] = []
  for (const slot of late) {
    const accepted = acceptedAt(state, slot)
    const isAcknowledged = state.open[slot]?.accepted.includes(to) === true
    if (accepted !== undefined && !isAcknowledged) missing.push({ slot, value: accepted.value })
  }

  for (const batch of splitIntoBatches(missing, options.maxMessageBytes)) sendAccept(paxos, to, batch)
}

/**
 * Recovers lost values on a busy link, where `sendHeartbeats` resends nothing. A link delivers values in order. So if
 * the member has accepted slots 5 and 7, the value for slot 6 was lost.
 */
function resendSkipped(paxos: MultiPaxosContext, to: NodeId): void {
  const { state, env } = paxos
  const progress = progressOf(paxos, to)
  // Do not resend again while the previous copies may be on their way. `resentBefore` is the first slot that was
  // proposed after them, so they have had their chance once the member has accepted that slot.
  if (progress.accepted < (progress.resentBefore ?? 0)) return

  const skipped: Index[] = []
  for (let slot = state.decided + 1; slot < progress.accepted; slot++) {
    const open = state.open[slot]
    if (open?.chosen === false && !open.accepted.includes(to)) skipped.push(slot)
  }

  // On an idle link, the resending is left to `sendHeartbeats`.
  if (skipped.length === 0 || !isInTransit(env, to)) return
  progress.resentBefore = state.nextSlot
  sendAgain(paxos, to, skipped)
}

/**
 * Handles phase 2b. A slot is chosen when a quorum of its electorate has accepted its value in the same ballot. Returns
 * false if the message is for another ballot and was ignored.
 */
export function onAccepted(paxos: MultiPaxosContext, message: AcceptedSlots, from: NodeId): boolean {
  const { state, options } = paxos
  const progress = state.progress[from]
  if (state.role !== 'leader' || !isSame(message.ballot, state.promised) || progress === undefined) return false

  progress.recentActive = true
  progress.round = Math.max(progress.round, message.round)
  progress.decided = Math.max(progress.decided, message.decided)
  progress.accepted = Math.max(progress.accepted, ...message.slots)

  // Add the member's vote to each slot, and see whether that completes a quorum.
  for (const slot of message.slots) {
    const open = state.open[slot]
    if (open === undefined || open.chosen || open.accepted.includes(from)) continue
    open.accepted.push(from)
    const votes: Record<NodeId, boolean> = {}
    for (const id of open.accepted) votes[id] = true
    open.chosen = voteResult(electorateAt(state, slot, options.alpha), votes) === 'won'
  }

  if (from !== paxos.env.self) resendSkipped(paxos, from)

  // New decisions are announced to everyone. Otherwise, the sender may now be ready for an announcement that was held
  // back.
  const before = state.decided
  decideChosen(paxos)
  if (state.decided > before) {
    for (const follower of followers(paxos)) tellDecided(paxos, follower)
  } else if (from !== paxos.env.self) {
    tellDecided(paxos, from)
  }

  // A removed member that responds to a heartbeat sent after its removal knows of the removal, and can be forgotten.
  const { removedPeer } = progress
  if (removedPeer !== undefined && progress.round > removedPeer.round) delete state.progress[from]
  return true
}

/** Decides the chosen slots in the order of the log, although they may have been chosen in any order. */
function decideChosen(paxos: MultiPaxosContext): void {
  const { state, options } = paxos
  const before = state.decided
  const wasWaiting = awaitsHandOver(state, state.nextSlot, options.alpha)
  while (state.open[state.decided + 1]?.chosen === true) decideNext(paxos)
  state.stable = Math.max(state.stable, stableIndex(paxos))

  if (state.decided === before && !wasWaiting) return
  assert(state.decided <= lastIndex(state), 'nothing is decided that was not accepted')
  proposeRequiredValues(paxos)
}

/**
 * The last slot that a quorum of the newest voters has durably decided. Up to there, the voters of earlier memberships
 * are no longer needed. The leader keeps this in `state.stable`, and sends it with every `accept`.
 */
function stableIndex({ state }: MultiPaxosContext): Index {
  const { voters } = present(state.memberships.at(-1), 'a leader knows a membership').membership
  // `committedIndex` returns the highest of these numbers that a majority of the voters has reached.
  const decidedByQuorum = committedIndex({ voters, outgoing: [] }, (id) => state.progress[id]?.decided)
  return Math.min(state.decided, decidedByQuorum)
}

/**
 * Announces new decisions to a member, so that its clients need not wait for the next heartbeat. The announcement is
 * held back until the member has accepted all proposals, because it may not have the decided values yet. For a member
 * that is _distant_ (a round trip of several milliseconds or more), that wait would take too long.
 */
function tellDecided(paxos: MultiPaxosContext, to: NodeId): void {
  const { state } = paxos
  const { accepted, toldDecided } = progressOf(paxos, to)
  if (toldDecided < state.decided && (accepted >= state.nextSlot - 1 || isDistant(paxos.env, to)))
    sendAccept(paxos, to, [], noClientWaits(paxos, to, toldDecided))
}

/**
 * Tells the target of a leadership transfer at once what is decided, if it has accepted everything. An earlier
 * announcement may have been deferrable, and so may not have left yet.
 */
export function informSuccessor(paxos: MultiPaxosContext, to: NodeId): void {
  const { state } = paxos
  const { accepted, decided } = progressOf(paxos, to)
  if (accepted >= state.nextSlot - 1 && decided < state.decided) sendAccept(paxos, to, [])
}

/**
 * Whether an announcement of the slots after `told` can be deferred. A client waits at the member through which it sent
 * its command (the `origin`), so all those slots must hold commands of other members. The target of a leadership
 * transfer always needs the announcement at once.
 */
function noClientWaits({ state }: MultiPaxosContext, to: NodeId, told: Index): boolean {
  // Slots up to `compacted` have left the log, so their origins are unknown.
  if (to === state.transfer || told < state.compacted) return false

  for (let slot = told + 1; slot <= state.decided; slot++) {
    const { command } = chosenAt(state, slot).value
    if (command === undefined || command.origin === to) return false
  }
  return true
}

/** Proposes a new membership, and returns its slot. `changedAt` remembers the slot of the latest such proposal. */
export function proposeMembership(paxos: MultiPaxosContext, membership: Membership): Index {
  const { state } = paxos
  const slot = proposeNew(paxos, { term: state.promised.round, membership })
  state.changedAt = slot
  return slot
}
