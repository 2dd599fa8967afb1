import { assert, generationOf, type NodeId } from '../../core/index.ts'
import { isLower, isSame } from './ballot.ts'
import { hardState } from './durable.ts'
import { recognizeLeader } from './following.ts'
import { decideThrough, isChanging, learnFrom, reportDecided } from './learning.ts'
import { acceptedAt, isSameValue } from './log.ts'
import type { Accept, Placed } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { askAgainIfUnheard, mayAccept } from './repair.ts'

/**
 * Phase 2b: an acceptor handles the leader's proposals, or its heartbeat if there are none. It checks its promise
 * again, because it may have promised a higher ballot since phase 1. The ballot and values are durable before the
 * response is sent.
 */
export function onAccept(paxos: MultiPaxosContext, message: Accept, from: NodeId): void {
  const { state, env } = paxos
  const { ballot, decided, round } = message

  // A member that has forgotten its promise accepts nothing, but it may still learn what is decided.
  if (!mayAccept(paxos)) {
    if (message.proposals.length === 0) askAgainIfUnheard(paxos, from)
    if (decided > state.decided) learnFrom(paxos, from)
    return
  }

  if (isLower(ballot, state.promised)) {
    state.highestRoundSeen = Math.max(state.highestRoundSeen, ballot.round)
    env.send(from, { type: 'refused', promised: state.promised })
    return
  }

  // After most members have lost records, a recovery election may discard values. It begins a new generation of rounds,
  // so a later generation means that this member took no part in it.
  const missedRecovery = generationOf(ballot.round) > generationOf(state.promised.round)
  recognizeLeader(paxos, ballot, from)
  // A learner may have decided values that the recovery has discarded. Its host checks that before the next message.
  if (missedRecovery) return

  const accepted = newlyAccepted(paxos, message)
  if (accepted.length > 0) record(paxos, { type: 'accepted', ...hardState(state), accepted })

  // Decide before responding, so that the response reports it. During a membership change, persist it too.
  decideThrough(paxos, decided)
  if (isChanging(paxos)) reportDecided(paxos)

  const slots = message.proposals.map(({ slot }) => slot)
  // A member under repair has its decisions only in memory, so they must not count toward ending a membership change.
  // It reports at most `claimed`, the decided slot in its journal.
  const reported = state.repair === undefined ? state.decided : Math.min(state.decided, state.claimed)
  env.send(from, { type: 'accepted', ballot, slots, decided: reported, round })
  // The response to this heartbeat waits for a slow disk, so tell the leader now that this member is alive.
  if (slots.length === 0 && env.isSyncSlow?.() === true) env.sendSignOfLife?.(from, ballot.round, round)

  state.stable = Math.max(state.stable, message.stable)
  catchUp(paxos, message, from)
}

/** The proposals that must be stored. Those that are decided here, or were accepted in this ballot before, are not. */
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
 * Requests values that the previous heartbeat reported as decided and that are still missing. They were lost in
 * transit, or proposed by an earlier leader.
 */
function catchUp(paxos: MultiPaxosContext, { decided, proposals }: Accept, from: NodeId): void {
  const { state } = paxos
  if (proposals.length > 0) return

  if (state.decided < state.missed) learnFrom(paxos, from)
  else if (!state.learning) state.learnBackoff = undefined
  state.missed = decided
}
