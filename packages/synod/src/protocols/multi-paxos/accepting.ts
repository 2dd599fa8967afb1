import { assert, generationOf, type NodeId } from '../../core/index.ts'
import { isLower, isSame } from './ballot.ts'
import { hardState } from './durable.ts'
import { recognizeLeader } from './following.ts'
import { decideThrough, isChanging, learnFrom, reportDecided } from './learning.ts'
import { acceptedAt, isSameValue } from './log.ts'
import type { Accept, Placed } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { askAgainIfUnheard, mayAccept } from './repair.ts'

// The acceptor's side of phase 2. The leader sends `accept` messages, which propose values for slots (positions in the
// log) and announce how far the leader has decided. An `accept` without proposals is a heartbeat.
//
// A member is _under repair_ if it has lost journal records, and so may have forgotten promises and accepted values.

/**
 * Phase 2b: stores the leader's proposals and acknowledges them. The host holds back each message until the records
 * written before it are durable, so the leader never counts a value that a crash could erase.
 */
export function onAccept(paxos: MultiPaxosContext, message: Accept, from: NodeId): void {
  const { state, env } = paxos
  const { ballot, decided } = message

  // A member under repair that does not know its latest promise might break that promise by accepting. So it only goes
  // on asking its peers what it has promised, and fetches the values that are already decided.
  if (!mayAccept(paxos)) {
    if (message.proposals.length === 0) askAgainIfUnheard(paxos, from)
    if (decided > state.decided) learnFrom(paxos, from)
    return
  }

  // This member may have promised a higher ballot since the sender completed phase 1.
  if (isLower(ballot, state.promised)) {
    state.highestRoundSeen = Math.max(state.highestRoundSeen, ballot.round)
    env.send(from, { type: 'refused', promised: state.promised })
    return
  }

  // If most members lose records, the operator may allow a _recovery election_, which can discard values. Its round is
  // the first of a new _generation_ of rounds. A ballot from a later generation than this member's promise therefore
  // shows that a recovery has taken place without this member.
  const missedRecovery = generationOf(ballot.round) > generationOf(state.promised.round)
  recognizeLeader(paxos, ballot, from)
  // This member may have decided values that the recovery has discarded. Stop here, so that the host can check for that
  // before it delivers the next message.
  if (missedRecovery) return

  const accepted = newlyAccepted(paxos, message)
  if (accepted.length > 0) record(paxos, { type: 'accepted', ...hardState(state), accepted })

  // Decide before responding, so that the response reports the new decisions. During a membership change, the leader
  // relies on that report to release the old voters, so `reportDecided` also writes it to the journal.
  decideThrough(paxos, decided)
  if (isChanging(paxos)) reportDecided(paxos)

  acknowledge(paxos, message, from)

  // The leader also announces `stable`: the last slot that a quorum of the newest voters has decided.
  state.stable = Math.max(state.stable, message.stable)
  catchUp(paxos, message, from)
}

/** Tells the leader which slots this member has accepted, and how far it has decided. */
function acknowledge({ state, env }: MultiPaxosContext, message: Accept, leader: NodeId): void {
  // The message's own `round` numbers the leader's heartbeats. It is unrelated to the round of the ballot.
  const { ballot, round: heartbeatRound } = message
  const slots = message.proposals.map(({ slot }) => slot)

  // A member under repair has its new decisions only in memory, so they must not help to end a membership change. It
  // reports no more than `state.claimed`, the last decided slot according to its journal.
  const reported = state.repair === undefined ? state.decided : Math.min(state.decided, state.claimed)
  env.send(leader, { type: 'accepted', ballot, slots, decided: reported, round: heartbeatRound })

  // A slow disk delays even the response to a heartbeat. A sign of life does not wait for the disk.
  const isHeartbeat = slots.length === 0
  if (isHeartbeat && env.isSyncSlow?.() === true) env.sendSignOfLife?.(leader, ballot.round, heartbeatRound)
}

/**
 * Returns the proposals that must be stored. A slot is _settled_, and needs no record, if this member has decided it or
 * has already accepted its value in this ballot.
 */
function newlyAccepted({ state }: MultiPaxosContext, { ballot, proposals }: Accept): Placed[] {
  const accepted: Placed[] = []
  for (const { slot, value } of proposals) {
    const existing = acceptedAt(state, slot)
    const isSettled = slot <= state.decided || (existing !== undefined && isSame(existing.ballot, ballot))
    if (isSettled && existing !== undefined && !isSameValue(existing.value, value))
      assert(false, `one value a slot and ballot: ${slot}`)
    if (!isSettled) accepted.push({ slot, ballot, value })
  }
  return accepted
}

/**
 * Called for each `accept`, but acts only on heartbeats. `state.missed` is the last slot that the previous heartbeat
 * announced as decided. If this member has still not reached it, then a value was lost in transit or came from an
 * earlier leader, and must be requested. Otherwise the member is up to date, and resets the backoff of such requests.
 */
function catchUp(paxos: MultiPaxosContext, { decided, proposals }: Accept, from: NodeId): void {
  const { state } = paxos
  if (proposals.length > 0) return

  if (state.decided < state.missed) learnFrom(paxos, from)
  else if (!state.learning) state.learnBackoff = undefined
  state.missed = decided
}
