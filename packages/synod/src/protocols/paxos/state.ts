import type { Command, NodeId } from '../../core/index.ts'
import { isLower, noBallot, type Ballot, type Durable, type Proposal } from './messages.ts'

/** The state of a `Paxos` node, in its roles as proposer, acceptor and learner. */
export interface PaxosState {
  // Acceptor

  /** The highest ballot that this node has promised. Durable. */
  promised: Ballot
  /** The last proposal that this node has accepted. Durable. */
  accepted: Proposal | undefined

  // Proposer

  /** The last round that this node began. A ballot is a round number together with its proposer. Durable. */
  round: number
  /** The value that this node was asked to propose. */
  wish: Command | undefined
  /** The ballot that this node is running as a proposer, if any. */
  attempt: Attempt | undefined
  /** The number of this node's ballots that were preempted. Each one lengthens the backoff. */
  refusals: number
  /** The highest round that an acceptor has named when it refused one of this node's ballots. */
  heard: number

  // Learner

  /** Each acceptor's latest known acceptance, grouped by ballot, lowest first. */
  votes: Votes[]
  /** The chosen proposal, once it is known. Durable. */
  chosen: Proposal | undefined
}

/** This proposer's ballot in progress. */
export interface Attempt {
  readonly ballot: Ballot
  /**
   * Phase 1: for each acceptor that has promised, the proposal that it had accepted before, or null if none. Promises
   * are collected until there is a quorum.
   */
  readonly promises: Record<NodeId, Proposal | null>
  /** Phase 2: the proposed value. Set once, since a ballot has one value. */
  value: Command | undefined
}

/** A proposal, and the acceptors whose latest acceptance it is. */
export interface Votes extends Proposal {
  /** The acceptors that accepted this proposal, sorted. */
  readonly from: readonly NodeId[]
}

export function initialState(): PaxosState {
  return {
    promised: noBallot,
    accepted: undefined,
    round: 0,
    wish: undefined,
    attempt: undefined,
    refusals: 0,
    heard: 0,
    votes: [],
    chosen: undefined,
  }
}

/** Applies a record. This is the only way that durable state changes, both at run time and during recovery. */
export function fold(state: PaxosState, record: Durable): void {
  switch (record.type) {
    case 'began':
      state.round = record.round
      return
    case 'promised':
      state.promised = record.ballot
      return
    case 'accepted':
      // Accepting a proposal also counts as promising its ballot.
      if (isLower(state.promised, record.ballot)) state.promised = record.ballot
      state.accepted = { ballot: record.ballot, value: record.value }
      return
    case 'chosen':
      state.chosen = { ballot: record.ballot, value: record.value }
  }
}
