import {
  assert,
  committedIndex,
  isDistant,
  isInTransit,
  membersOf,
  present,
  rememberCommit,
  voteResult,
  type Index,
  type Membership,
  type NodeId,
} from '../../core/index.ts'
import { isLower, isSame } from './ballot.ts'
import { electorateAt, noOpsThrough } from './configuration.ts'
import { hardState } from './durable.ts'
import { decideNext, isChanging, reportDecided } from './learning.ts'
import { acceptedAt, chosenAt, lastIndex, pieces, valueBytes } from './log.ts'
import type { Accept, AcceptedSlots, Proposal, Value } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { prepareRest, promisers } from './promises.ts'
import type { Progress } from './state.ts'

// The leader's side of phase 2. It proposes values (`proceed`, `proposeNew`), sends those again that seem lost
// (`sendHeartbeats`), counts the acceptances (`onAccepted`), and announces what is decided (`tellDecided`).
//
// - A slot is _open_ from its proposal until it is decided. At most α (`options.alpha`) slots are open at a time.
// - A slot's _electorate_ is the set of voters whose majority chooses its value.
// - A value's `term` is the ballot round in which it was first proposed, or 0 for a no-op that only fills a slot.
// - `state.termStart` is the slot of the no-op with which this leader's own values begin, or 0 until that is proposed.
// - An _adopted_ value is one that phase 1 found, and that this leader must propose again.
// - `state.round` counts heartbeats, and responses echo it. It is unrelated to the ballot's round,
//   `state.promised.round`.
// - A _distant_ member has a round trip of several milliseconds or more.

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
  trackMembers(paxos)

  env.clearTimer('lease')
  env.setTimer('election', options.electionTimeoutMin, options.electionTimeoutMin)

  beginHeartbeatRound(paxos)
  proceed(paxos)
  for (const follower of followers(paxos)) sendAccept(paxos, follower, [])
}

/** Tracks the decided members, and for a while those that were removed. */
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

/** `accepted` is the last slot that will not be sent to the member, because it was proposed before now. */
function newProgress(accepted: Index): Progress {
  return {
    recentActive: false,
    wasActive: false,
    round: 0,
    decided: 0,
    toldDecided: 0,
    accepted,
    removedPeer: undefined,
  }
}

export function followers({ state, env }: MultiPaxosContext): NodeId[] {
  return Object.keys(state.progress).filter((id) => id !== env.self)
}

/** Whether the member has responded within the last one or two election timeouts. */
export function isActive({ recentActive, wasActive }: Progress): boolean {
  return recentActive || wasActive
}

/** Whether a value may be proposed for a slot: its electorate is known, and a quorum of it has promised. */
function mayPropose(paxos: MultiPaxosContext, slot: Index): boolean {
  const { state, options } = paxos
  if (slot > state.decided + options.alpha) return false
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
  if (state.role !== 'leader' || state.transfer !== undefined || state.termStart === 0) return false
  if (state.nextSlot <= lastAdopted(paxos) || !mayPropose(paxos, state.nextSlot)) return false
  // If no command is open, one of any size is accepted.
  return state.uncommittedBytes === 0 || state.uncommittedBytes + valueBytes(value) <= options.maxUncommittedBytes
}

/**
 * Fills the available slots with, in order: the values found in phase 1, with no-ops in the gaps between them; the
 * no-op that starts the ballot; and the no-ops that put a membership change into effect.
 */
export function proceed(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.role !== 'leader') return

  const proposals: Proposal[] = []
  const last = lastAdopted(paxos)
  const { round } = state.promised
  const lastNoOp = noOpsThrough(state, paxos.options.alpha)

  for (let slot = state.nextSlot; mayPropose(paxos, slot); slot++) {
    const adopted = state.adopted[slot]
    let value: Value | undefined
    if (adopted !== undefined) value = adopted.value
    else if (slot < last) value = noOpFor(paxos, slot)
    else if (state.termStart === 0) {
      value = { ...noOpFor(paxos, slot), term: round }
      state.termStart = slot
    } else if (slot <= lastNoOp) value = { term: 0 }
    if (value === undefined) break

    delete state.adopted[slot]
    proposals.push({ slot, value })
  }

  propose(paxos, proposals)
}

/** A no-op. In slot 1 it carries the initial membership, which members that join with an empty disk must learn. */
function noOpFor({ state }: MultiPaxosContext, slot: Index): Value {
  return slot === 1 ? { term: 0, membership: state.activeMembership.membership } : { term: 0 }
}

/** Proposes a new value in the next slot. */
export function proposeNew(paxos: MultiPaxosContext, value: Value): Index {
  assert(canPropose(paxos, value), 'new values come behind all that phase 1 found')
  const slot = paxos.state.nextSlot
  propose(paxos, [{ slot, value }])
  return slot
}

/**
 * Phase 2a, pipelined. Values are sent to the other members before they are on the leader's disk. The leader counts
 * itself through an acknowledgement to itself, which waits for the disk.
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

  for (const piece of pieces(proposals, options.maxMessageBytes)) {
    for (const follower of followers(paxos)) sendAccept(paxos, follower, piece)

    const ballot = state.promised
    const accepted = piece.map(({ slot, value }) => ({ slot, ballot, value }))
    record(paxos, { type: 'accepted', ...hardState(state), accepted })
    const slots = piece.map(({ slot }) => slot)
    env.send(env.self, { type: 'accepted', ballot, slots, decided: state.decided, round: state.round })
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
  env.sendAhead(to, { type: 'accept', ballot, proposals, decided, stable, round }, deferrable)
  progressOf(paxos, to).toldDecided = decided
}

export function progressOf({ state }: MultiPaxosContext, id: NodeId): Progress {
  return present(state.progress[id], 'the leader follows the progress of whom it sends to')
}

/** Starts the next round of heartbeats. */
function beginHeartbeatRound(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  state.round++
  rememberCommit(paxos, followers(paxos), state.heartbeatRounds.decided)
  state.heartbeatRounds = { previous: state.heartbeatRounds.latest, latest: state.round, decided: state.decided }
  env.setTimer('heartbeat', options.heartbeatInterval, options.heartbeatInterval)
}

/**
 * Sends a heartbeat to all members. Values that were sent before the last heartbeat and are not accepted yet count as
 * lost, and are sent again, unless they may still be queued on the link, or waiting for the member's disk.
 */
export function sendHeartbeats(paxos: MultiPaxosContext): void {
  const { state } = paxos
  assert(state.role === 'leader', 'only a leader sends heartbeats')

  beginHeartbeatRound(paxos)
  prepareRest(paxos)
  proceed(paxos)
  if (isChanging(paxos)) reportDecided(paxos)

  // The open slots that were last sent before the previous heartbeat.
  const late = Object.keys(state.open)
    .map(Number)
    .filter((slot) => (state.open[slot]?.sent ?? 0) < state.heartbeatRounds.previous)

  // The late slots that some member may still be writing. They stay late, so the next heartbeat considers them again.
  const awaited: Index[] = []
  for (const follower of followers(paxos)) {
    sendAccept(paxos, follower, [])
    const progress = progressOf(paxos, follower)
    if (isInTransit(paxos.env, follower)) progress.overtakingRound = state.round
    if (!isActive(progress) || isInTransit(paxos.env, follower)) continue

    const lost: Index[] = []
    for (const slot of late) {
      if (mayBeSyncing(paxos, follower, slot)) awaited.push(slot)
      else lost.push(slot)
    }
    sendAgain(paxos, follower, lost)
  }

  for (const slot of late) {
    const open = state.open[slot]
    if (open !== undefined && !awaited.includes(slot)) open.sent = state.round
  }
}

/**
 * Whether the member may have the value and still be writing it. It responds to a later heartbeat only after it has
 * stored the value, unless the heartbeat overtook the value on the link.
 */
function mayBeSyncing(paxos: MultiPaxosContext, follower: NodeId, slot: Index): boolean {
  // A host that does not measure its links may lose messages at any time, so an early copy is worth its cost.
  if (paxos.env.backlog === undefined) return false

  const { round, accepted, overtakingRound = 0 } = progressOf(paxos, follower)
  // The latest heartbeat that the member has answered may have overtaken this value, so that response proves nothing.
  if (round <= overtakingRound && slot > accepted) return true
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

  for (const piece of pieces(missing, options.maxMessageBytes)) sendAccept(paxos, to, piece)
}

/**
 * Heartbeats resend nothing while the link is busy. It delivers in order, however, so a value was lost if the member
 * has accepted one that was sent later.
 */
function resendSkipped(paxos: MultiPaxosContext, to: NodeId): void {
  const { state, env } = paxos
  const progress = progressOf(paxos, to)
  // After resending, wait until the member has accepted a value that was sent behind the copies.
  if (progress.accepted < (progress.resentBefore ?? 0)) return

  const skipped: Index[] = []
  for (let slot = state.decided + 1; slot < progress.accepted; slot++) {
    const open = state.open[slot]
    if (open?.chosen === false && !open.accepted.includes(to)) skipped.push(slot)
  }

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

  for (const slot of message.slots) {
    const open = state.open[slot]
    if (open === undefined || open.chosen || open.accepted.includes(from)) continue
    open.accepted.push(from)
    const votes: Record<NodeId, boolean> = {}
    for (const id of open.accepted) votes[id] = true
    open.chosen = voteResult(electorateAt(state, slot, options.alpha), votes) === 'won'
  }

  if (from !== paxos.env.self) resendSkipped(paxos, from)

  const before = state.decided
  decideChosen(paxos)
  if (state.decided > before) {
    for (const follower of followers(paxos)) tellDecided(paxos, follower)
  } else if (from !== paxos.env.self) {
    tellDecided(paxos, from)
  }

  // A removed member that responds to a round after its removal has been told of it.
  const { removedPeer } = progress
  if (removedPeer !== undefined && progress.round > removedPeer.round) delete state.progress[from]
  return true
}

/** Decides the chosen slots in the order of the log, although they may have been chosen in any order. */
function decideChosen(paxos: MultiPaxosContext): void {
  const { state } = paxos
  const before = state.decided
  while (state.open[state.decided + 1]?.chosen === true) decideNext(paxos)
  state.stable = Math.max(state.stable, stableIndex(paxos))

  if (state.decided === before) return
  assert(state.decided <= lastIndex(state), 'nothing is decided that was not accepted')
  proceed(paxos)
}

/**
 * The last slot that a quorum of the newest voters has durably decided. Up to there, the old voters are no longer
 * needed.
 */
function stableIndex({ state }: MultiPaxosContext): Index {
  const { voters } = present(state.memberships.at(-1), 'a leader knows a membership').membership
  const decidedByQuorum = committedIndex({ voters, outgoing: [] }, (id) => state.progress[id]?.decided)
  return Math.min(state.decided, decidedByQuorum)
}

/**
 * Announces decisions, so that a member with waiting clients need not wait for a heartbeat. While values are in flight
 * to the member, the announcement waits until it has accepted them, because it may not have those slots yet. A distant
 * member is told at once, because that wait would take too long.
 */
function tellDecided(paxos: MultiPaxosContext, to: NodeId): void {
  const { state } = paxos
  const { accepted, toldDecided } = progressOf(paxos, to)
  if (toldDecided < state.decided && (accepted >= state.nextSlot - 1 || isDistant(paxos.env, to)))
    sendAccept(paxos, to, [], noClientWaits(paxos, to, toldDecided))
}

/** Sends the successor the decisions immediately, because deferrable messages with them may not have been sent yet. */
export function informSuccessor(paxos: MultiPaxosContext, to: NodeId): void {
  const { state } = paxos
  const { accepted, decided } = progressOf(paxos, to)
  if (accepted >= state.nextSlot - 1 && decided < state.decided) sendAccept(paxos, to, [])
}

/**
 * Whether the announcement can be deferred: all unannounced slots hold other members' commands, so no client at `to` is
 * waiting for it, and `to` is not the target of a leadership transfer.
 */
function noClientWaits({ state }: MultiPaxosContext, to: NodeId, told: Index): boolean {
  if (to === state.transfer || told < state.compacted) return false

  for (let slot = told + 1; slot <= state.decided; slot++) {
    const { command } = chosenAt(state, slot).value
    if (command === undefined || command.origin === to) return false
  }
  return true
}

/** Proposes the next membership, with all members that result from the change. */
export function proposeMembership(paxos: MultiPaxosContext, membership: Membership): Index {
  const { state } = paxos
  const slot = proposeNew(paxos, { term: state.promised.round, membership })
  state.changedAt = slot
  return slot
}
