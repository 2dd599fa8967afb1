import { isInTransit, membersOf, type Index, type NodeId } from '../../core/index.ts'
import { isLower } from './ballot.ts'
import { acceptedAt, lastIndex, valueBytes, prefixWithin } from './log.ts'
import type { Accepted, Placed, Promise } from './messages.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'

// Building, sending and collecting promises (phase 1b). A promise reports the values that its sender has accepted in
// slots that it has not decided. It comes in parts if those values do not fit into one message. Each part covers the
// slots from its `from` to its `through`, and the candidate asks for the next part with another `prepare`.
//
// `state.promised` is the highest ballot that this member has promised. On a candidate or a leader, that is its own
// ballot, and `state.promises` says how much of each member's promise has arrived.

/** The promise with the undecided values from slot `first` on, as many as fit into one message. */
export function promiseOf(paxos: MultiPaxosContext, first: Index): Promise {
  const { state, options } = paxos
  const undecided: Placed[] = []
  for (let slot = Math.max(first, state.decided + 1); slot <= lastIndex(state); slot++) {
    const acceptedInSlot = acceptedAt(state, slot)
    if (acceptedInSlot !== undefined) undecided.push({ slot, ...acceptedInSlot })
  }

  const accepted = prefixWithin(undecided, options.maxMessageBytes)
  // The last slot of this part if more parts follow, or undefined if the promise is complete.
  const through = accepted.length < undecided.length ? accepted.at(-1)?.slot : undefined
  return { type: 'promise', ballot: state.promised, from: first, through, accepted, decided: state.decided }
}

/** Sending this much takes a tenth of the default election timeout on the slowest supported link. */
const largeBytes = 128 * 1024

/** Whether the promise may be slow enough to send that the election needs the precautions of `sendPromise`. */
export function isLarge({ accepted }: Promise): boolean {
  return accepted.reduce((sum, { value }) => sum + valueBytes(value), 0) > largeBytes
}

/**
 * Sends the promise from slot `first` on.
 *
 * A large part may take longer than an election timeout to arrive, and both members would give up meanwhile. To keep
 * them waiting, they exchange small messages until the large part is there:
 *
 * 1. This member sends an empty part after the large one. Being small, the empty part overtakes it on the link.
 * 2. The candidate restarts its timer, and repeats its `prepare`.
 * 3. This member restarts its timer too, and gets here again. It sends another empty part.
 *
 * So one large part leads to several calls. What each sends depends on whether the link is busy (`isInTransit`):
 *
 *     the link   the large part                    the call sends
 *     idle       has not been sent yet             the large part, and an empty part
 *     busy       is probably still on its way      only an empty part
 *     idle       has arrived, but was not taken    only the large part
 */
export function sendPromise(paxos: MultiPaxosContext, to: NodeId, first: Index): void {
  const { state, env } = paxos
  const message = promiseOf(paxos, first)
  // Many small parts take as long as a large one, because each needs a round trip.
  if (message.through !== undefined) state.isSendingPromise = true
  if (!isLarge(message)) return env.send(to, message)

  if (!isInTransit(env, to)) {
    env.send(to, message)

    // `largePromise` is the large part that was sent last. If it is this very part, the candidate has dropped it,
    // perhaps because its disk is full. Without an empty part, that candidate times out, and another can be elected.
    const { round } = state.promised
    if (state.largePromise?.round === round && state.largePromise.first === first) return
    state.largePromise = { round, first }
  }

  // The empty part covers no slot: its range is from `first` through `first - 1`.
  env.send(to, { ...message, through: first - 1, accepted: [] })
  // Ignore other candidates for now, because a new ballot would make this transfer start over.
  state.isSendingPromise = true
}

/**
 * Notes a value that a promise reports, so that the leader will propose it again. If several are reported for one slot,
 * the one with the highest ballot wins, not the most frequent one ("Paxos Made Simple", P2c). A report comes too late
 * if the slot is decided, or if the leader has already proposed in it.
 */
export function adopt({ state }: MultiPaxosContext, slot: Index, reported: Accepted): void {
  if (slot <= state.decided || (state.role === 'leader' && slot < state.nextSlot)) return

  const known = state.adopted[slot]
  if (known === undefined || isLower(known.ballot, reported.ballot)) state.adopted[slot] = reported
}

/** The members whose promise is complete, as votes: each ID maps to true. */
export function promisers({ state }: MultiPaxosContext): Record<NodeId, boolean> {
  const complete: Record<NodeId, boolean> = {}
  for (const id in state.promises) if (state.promises[id]?.complete === true) complete[id] = true
  return complete
}

/**
 * On the leader, asks for the promises that are still incomplete. A quorum was enough to win, but after a membership
 * change, the members that have promised may no longer be a quorum.
 */
export function prepareRest(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  for (const id of membersOf(state.activeMembership.membership)) {
    const known = state.promises[id]
    if (id === env.self || known?.complete === true) continue
    // Continue after the last part that has arrived. `transfer` is only for elections that a leader has requested.
    const from = Math.max(state.decided, known?.through ?? 0) + 1
    env.send(id, { type: 'prepare', ballot: state.promised, from, transfer: false })
  }

  // The leader is an acceptor too, and may have won before its own promise was complete. It needs no `prepare` for
  // that, and sends the promise straight to itself.
  if (state.promises[env.self]?.complete !== true) env.send(env.self, promiseOf(paxos, state.decided + 1))
}
