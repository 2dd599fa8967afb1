import type { Bit, ByNode, Choice, Decided, Durable, Exchange } from './messages.ts'

/**
 * The state of a `BenOr` node. Each round consists of up to three "exchanges", in each of which every node sends a vote
 * to all others: the report, the proposal and, with a common coin, the confirmation.
 */
export interface BenOrState {
  /** The current round, or 0 if the node has no input yet. */
  round: number
  /** The exchange whose votes the node is waiting for. */
  waitsFor: Exchange
  /** The node's own votes by round, starting with round 1. Durable. */
  said: Votes[]
  /** The votes received for this and later rounds, lowest round first. */
  heard: Heard[]
  /** The node's decision, if any. Durable. */
  decided: Decided | undefined
  /** The decisions that other nodes have reported. */
  deciders: ByNode<Decided>
  /**
   * True while the node has decided, but keeps voting because others may need its votes. Only with Byzantine faults.
   */
  isHelping?: boolean
}

/** A node's own votes in one round. An exchange is missing until the node has voted in it. */
export type Votes = Partial<Record<Exchange, Choice>>

/** The votes received in one round: for each exchange, the vote of each sender. */
export type Heard = { readonly round: number } & Record<Exchange, ByNode<Choice>>

export function initialState(): BenOrState {
  return { round: 0, waitsFor: 'report', said: [], heard: [], decided: undefined, deciders: {} }
}

/** Whether the node has decided and casts no more votes. It still responds to requests. */
export function hasStopped({ decided, isHelping }: BenOrState): boolean {
  return decided !== undefined && isHelping !== true
}

/**
 * Applies one of the node's own votes, or its decision. This is the only way that durable state changes, both at run
 * time and during recovery. After a vote, the node waits for the others' votes in the same round and exchange.
 */
export function fold(state: BenOrState, record: Durable): void {
  if (record.type === 'decided') {
    state.decided = record
    return
  }

  const { round, type, value } = record
  if (round > state.said.length) state.said.push({})
  state.said[round - 1] = { ...state.said[round - 1], [type]: value }
  state.round = round
  state.waitsFor = type
}

/** Returns the table of the votes received in a round, for the caller to add to. Creates it if there is none yet. */
export function receivedVotes(state: BenOrState, round: number): Heard {
  const known = state.heard.find((heard) => heard.round === round)
  if (known !== undefined) return known

  const fresh: Heard = { round, report: {}, proposal: {}, confirmation: {} }
  state.heard = [...state.heard, fresh].toSorted((a, b) => a.round - b.round)
  return fresh
}

/**
 * The votes received for an exchange of the current round. A node that has decided in an earlier round counts as voting
 * for its decision, unless it has sent a vote.
 */
export function votesOf(state: BenOrState, exchange: Exchange): Choice[] {
  const votes = state.heard.find(({ round }) => round === state.round)?.[exchange] ?? {}

  const impliedVotes: Bit[] = []
  for (const [id, decided] of Object.entries(state.deciders)) {
    if (!(id in votes) && decided.round < state.round) impliedVotes.push(decided.value)
  }
  return [...Object.values(votes), ...impliedVotes]
}
