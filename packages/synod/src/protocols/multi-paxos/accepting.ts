import { Forked, generationOf, type Index, type NodeId } from '../../core/index.ts'
import { areRivals, isLower, isSame, startOfRound } from './ballot.ts'
import { hardState } from './durable.ts'
import { recognizeLeader } from './following.ts'
import { decideThrough, isChanging, learnFrom, reportDecided } from './learning.ts'
import { acceptedAt, isSameValue } from './log.ts'
import type { Accept, Ballot, Placed } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { continueRepair, mayAccept } from './repair.ts'

// The acceptor's side of phase 2. The leader sends `accept` messages, which propose values for slots (positions in the
// log) and announce how far the leader has decided. An `accept` without proposals is a heartbeat.
//
// - A _ballot_ identifies one attempt to lead. `ballot.round` counts the elections, like a term in Raft.
// - `state.promised` is the highest ballot that this member has promised to follow. It refuses all lower ones.
// - The _host_ is the code around this engine. It delivers messages, and writes the engine's records to the journal.
// - A member is _under repair_ if it has lost journal records, and so may have forgotten promises and accepted values.

/**
 * Phase 2b: stores the leader's proposals and acknowledges them. The host holds back each message until the records
 * written before it are durable, so the leader never counts a value that a crash could erase.
 */
export function onAccept(paxos: MultiPaxosContext, message: Accept, from: NodeId): void {
  const { state, env } = paxos
  const { ballot, decided } = message

  // This member may have promised a higher ballot since the sender completed phase 1.
  if (isLower(ballot, state.promised)) {
    state.highestRoundSeen = Math.max(state.highestRoundSeen, ballot.round)
    env.send(from, { type: 'refused', promised: state.promised })
    return
  }

  if (isSecondLeaderOfRound(paxos, ballot)) {
    env.send(from, { type: 'refused', promised: startOfRound(ballot.round + 1) })
    return
  }

  // If the cluster has recovered from a loss of data without this member, the member may have decided values that the
  // others have discarded. It then only follows the new leader and stops, so that the host can look for such values
  // before it delivers the next message. The test comes first, because `recognizeLeader` raises `state.promised`.
  const missedRecovery = isAfterRecovery(ballot, state.promised)
  recognizeLeader(paxos, ballot, from)
  if (missedRecovery) return

  // A member under repair might break a forgotten promise by accepting, and so only fetches the decided values.
  if (!mayAccept(paxos)) {
    if (isHeartbeat(message)) continueRepair(paxos, message, from)
    if (decided > state.decided) learnFrom(paxos, from)
    return
  }

  const accepted = newlyAccepted(paxos, message)
  if (accepted.length > 0) record(paxos, { type: 'accepted', ...hardState(state), accepted })

  // Decide before responding, so that the response says how far this member has now decided.
  decideThrough(paxos, decided)
  // During a membership change, the leader releases the old voters once enough new ones report that they have decided
  // far enough. Such a report must survive a crash, so `reportDecided` first writes the decisions to the journal.
  if (isChanging(paxos)) reportDecided(paxos)

  acknowledge(paxos, message, from)

  // The leader also announces `stable`: the last slot that a quorum of the newest voters has decided. It tells a
  // follower when the old voters are no longer needed.
  state.stable = Math.max(state.stable, message.stable)
  if (isHeartbeat(message)) catchUp(paxos, decided, from)
}

/**
 * Whether this member knows that another ballot has won the same round. That can happen if former voters, which have
 * missed a membership change, elect the sender. The sender must then win a later round, because a round is a term, and
 * the values of a term must come from one leader.
 */
function isSecondLeaderOfRound({ state }: MultiPaxosContext, ballot: Ballot): boolean {
  const { promised, leader, log, decidedTerm } = state

  // This spares a follower the search of its log. `onChosen` ends the following if a rival's value arrives later.
  const isFollowingSender = leader === ballot.id && isSame(promised, ballot)
  if (isFollowingSender) return false

  const hasRivalWon = leader === promised.id || decidedTerm === ballot.round
  if (areRivals(promised, ballot) && hasRivalWon) return true

  // The promise need not name the rival. A member may have learned the rival's values after it promised the sender's
  // ballot.
  return log.some((accepted) => accepted !== undefined && areRivals(accepted.ballot, ballot))
}

function isHeartbeat({ proposals }: Accept): boolean {
  return proposals.length === 0
}

/**
 * Whether a recovery has taken place since this member made its promise. If most members lose records, the operator may
 * allow a _recovery election_, which can discard values. Such an election jumps to the next multiple of a billion
 * rounds, which ordinary elections never reach. `generationOf` counts those billions.
 */
function isAfterRecovery(ballot: Ballot, promised: Ballot): boolean {
  return generationOf(ballot.round) > generationOf(promised.round)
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

  // A slow disk delays even the response to a heartbeat. So that the leader does not take this member for dead, it also
  // gets a "sign of life", a message that does not wait for the disk.
  if (isHeartbeat(message) && env.isSyncSlow?.() === true) env.sendSignOfLife?.(leader, ballot.round, heartbeatRound)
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
    // A settled slot can only be proposed again with the value that it has.
    if (isSettled && existing !== undefined && !isSameValue(existing.value, value)) {
      if (slot <= state.decided) throw new Forked(`one value a slot: ${slot} is decided already`)
      throw new Forked(`one value a slot and ballot: ${slot}`)
    }
    if (!isSettled) accepted.push({ slot, ballot, value })
  }
  return accepted
}

/**
 * Called for each heartbeat, to fetch the decided values that this member lacks. A value is not requested at once,
 * because it may still be on its way. If it is still missing one heartbeat later, then it was lost in transit, or this
 * member has it only from an earlier leader.
 *
 * For example, a heartbeat announces that slot 9 is decided, and `state.missed` remembers the 9. If this member has
 * decided only up to slot 7 when the next heartbeat arrives, `learnFrom` requests the rest from the leader.
 */
function catchUp(paxos: MultiPaxosContext, leaderDecided: Index, leader: NodeId): void {
  const { state } = paxos
  const { missed: decidedAtPreviousHeartbeat, learning: isRequestPending } = state

  if (state.decided < decidedAtPreviousHeartbeat) {
    learnFrom(paxos, leader)
  } else if (!isRequestPending) {
    // This member is up to date, so its next request starts with the shortest timeout again.
    state.learnBackoff = undefined
  }
  state.missed = leaderDecided
}
