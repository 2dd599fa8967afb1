import { isInTransit, membersOf, type Index, type NodeId } from '../../core/index.ts'
import { isLower } from './ballot.ts'
import { acceptedAt, lastIndex, valueBytes, within } from './log.ts'
import type { Accepted, Placed, Promise } from './messages.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'

// Building, sending and collecting promises (phase 1b). election.ts decides whether to make one. A promise reports the
// values that its sender has accepted, and comes in parts if they do not fit into one message.

/** The promise with the undecided values from slot `first` on, as many as fit into one message. */
export function promiseOf(paxos: MultiPaxosContext, first: Index): Promise {
  const { state, options } = paxos
  const all: Placed[] = []
  for (let slot = Math.max(first, state.decided + 1); slot <= lastIndex(state); slot++) {
    const accepted = acceptedAt(state, slot)
    if (accepted !== undefined) all.push({ slot, ...accepted })
  }

  const accepted = within(all, options.maxMessageBytes)
  // The last slot of this part if more parts follow, or undefined if the promise is complete.
  const through = accepted.length < all.length ? accepted.at(-1)?.slot : undefined
  return { type: 'promise', ballot: state.promised, from: first, through, accepted, decided: state.decided }
}

/** Sending this much takes a tenth of the default election timeout on the slowest supported link. */
const largeBytes = 128 * 1024

export function isLarge({ accepted }: Promise): boolean {
  return accepted.reduce((sum, { value }) => sum + valueBytes(value), 0) > largeBytes
}

/**
 * Sends the promise from slot `first` on. A large one may take longer than an election timeout to arrive. It is sent as
 * a bulk message, unless the link still carries one, and is followed by a part without values, which overtakes it. The
 * candidate responds to that empty part with another prepare, so both keep resetting their timers during the wait.
 */
export function sendPromise(paxos: MultiPaxosContext, to: NodeId, first: Index): void {
  const { state, env } = paxos
  const message = promiseOf(paxos, first)
  if (!isLarge(message)) return env.send(to, message)

  if (!isInTransit(env, to)) {
    env.send(to, message)
    const { round } = state.promised
    // If this part was sent before and the link is idle again, the candidate has dropped it, for example because its
    // disk is full. Send no empty part then, so that its ballot times out.
    if (state.largePromise?.round === round && state.largePromise.first === first) return
    state.largePromise = { round, first }
  }

  env.send(to, { ...message, through: first - 1, accepted: [] })
  state.isSendingPromise = true
}

/**
 * Notes a value that a promise reports, for the leader to propose again. Of several for one slot it keeps that with the
 * highest ballot, rather than the most frequent one ("Paxos Made Simple", P2c). It ignores decided and proposed slots.
 */
export function adopt({ state }: MultiPaxosContext, slot: Index, reported: Accepted): void {
  if (slot <= state.decided || (state.role === 'leader' && slot < state.nextSlot)) return

  const known = state.adopted[slot]
  if (known === undefined || isLower(known.ballot, reported.ballot)) state.adopted[slot] = reported
}

/** The members whose promise is complete, in the form that `voteResult` takes. */
export function promisers({ state }: MultiPaxosContext): Record<NodeId, boolean> {
  const complete: Record<NodeId, boolean> = {}
  for (const id in state.promises) if (state.promises[id]?.complete === true) complete[id] = true
  return complete
}

/** On the leader, prepares the members that have not promised yet, because a later membership may need them. */
export function prepareRest(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  for (const id of membersOf(state.activeMembership.membership)) {
    const known = state.promises[id]
    if (id === env.self || known?.complete === true) continue
    const from = Math.max(state.decided, known?.through ?? 0) + 1
    env.send(id, { type: 'prepare', ballot: state.promised, from, transfer: false })
  }

  if (state.promises[env.self]?.complete !== true) env.send(env.self, promiseOf(paxos, state.decided + 1))
}
