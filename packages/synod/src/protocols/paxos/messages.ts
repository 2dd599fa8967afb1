import type { Command, NodeId } from '../../core/index.ts'

/** A round number and its proposer. Ballots are totally ordered and never reused, even after a restart. */
export interface Ballot {
  readonly round: number
  readonly id: NodeId
}

/** A ballot lower than any that a proposer uses. */
export const noBallot: Ballot = { round: 0, id: '' }

/** Compares by round, then by node ID. */
export function isLower(a: Ballot, b: Ballot): boolean {
  return a.round === b.round ? a.id < b.id : a.round < b.round
}

export function isSame(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.id === b.id
}

/** A numbered proposal: the paper's pair of a number and a value. */
export interface Proposal {
  readonly ballot: Ballot
  readonly value: Command
}

/** A message between `Paxos` nodes ("Paxos Made Simple", §2.2). */
export type Message = Wish | Prepare | Promised | Accept | Accepted | Refused | Chosen

/** Asks the distinguished proposer to propose this value (§2.4). */
export interface Wish {
  readonly type: 'wish'
  readonly value: Command
}

/** Phase 1a: a proposer asks the acceptors to promise that they will ignore all lower ballots. */
export interface Prepare {
  readonly type: 'prepare'
  readonly ballot: Ballot
}

/** Phase 1b: the sender will accept nothing below `ballot`. `accepted` is its highest-numbered accepted proposal. */
export interface Promised {
  readonly type: 'promise'
  readonly ballot: Ballot
  readonly accepted: Proposal | undefined
}

/** Phase 2a: a proposer that has a quorum of promises asks the acceptors to accept this proposal. */
export interface Accept extends Proposal {
  readonly type: 'accept'
}

/** Phase 2b: tells the learners that the sender has accepted this proposal. */
export interface Accepted extends Proposal {
  readonly type: 'accepted'
}

/**
 * The sender refuses a request, because it has promised a higher ballot. Paxos is safe without this message, which only
 * saves the proposer from waiting for its timeout (§2.4).
 */
export interface Refused {
  readonly type: 'refused'
  /** The ballot that is refused. */
  readonly ballot: Ballot
  /** The higher ballot that the sender has promised. */
  readonly promised: Ballot
}

/** The response to any request from a node that knows the chosen value. */
export interface Chosen extends Proposal {
  readonly type: 'chosen'
}

/** A journal record of `Paxos`. */
export type Durable =
  /** The proposer has started this round, and must never start it again. */
  | { readonly type: 'began'; readonly round: number }
  /** The acceptor has promised to ignore lower ballots. */
  | { readonly type: 'promised'; readonly ballot: Ballot }
  /** The acceptor has accepted this proposal. That also counts as a promise for the same ballot. */
  | ({ readonly type: 'accepted' } & Proposal)
  /** The learner has found that this proposal is chosen. */
  | ({ readonly type: 'chosen' } & Proposal)
