import type { Command, NodeId } from '../../core/index.ts'
import type { DetectorMessage, Life } from '../failure-detectors/index.ts'
import type { BroadcastMessage } from './reliable-broadcast.ts'

// The messages and records of two consensus algorithms from the paper by Chandra and Toueg (1996). Both rely on a
// _failure detector_, which tells a node which others it should suspect of having crashed.
//
// - In `ChandraToueg`, the nodes take turns to coordinate a round. The coordinator collects the nodes' _estimates_ of
//   the decision, and proposes the newest. Once a majority has adopted it, it is decided.
// - In `StrongConsensus`, the n nodes relay all proposed values to each other, for n rounds.

/** Rounds count from 1. In `ChandraToueg`, each has one coordinator. */
export type Round = number

/**
 * A message that belongs to a round. The paper assumes reliable links, and sends each message once. Here messages are
 * retransmitted, with `again` set. The receiver then responds with what the sender has missed, such as the proposal.
 */
interface OfRound {
  readonly round: Round
  readonly again: boolean
}

/** A message between `ChandraToueg` nodes (figure 6 in the paper). */
export type Message =
  /**
   * Phase 1, to the coordinator. `estimate` is the value that the sender would decide, and `timestamp` is the round in
   * which the sender adopted that value.
   */
  | ({ readonly type: 'estimate'; readonly estimate: Command | undefined; readonly timestamp: Round } & OfRound)
  /** Phase 2, from the coordinator. */
  | ({ readonly type: 'proposal'; readonly value: Command } & OfRound)
  /** Phase 3. The sender has adopted the proposal (ack), or suspects the coordinator and has moved on (nack). */
  | ({ readonly type: 'ack' | 'nack' } & OfRound)
  /** Not in the paper: tells the receiver which round the sender is in. A coordinator asks for estimates with it. */
  | ({ readonly type: 'round' } & OfRound)
  /** Not in the paper: tells the decision to a node that has missed its broadcast. */
  | { readonly type: 'decision'; readonly value: Command }
  /** Phase 4: the decision is broadcast. */
  | { readonly type: 'broadcast'; readonly message: BroadcastMessage }
  /** Carries a message between the nodes' failure detectors. */
  | { readonly type: 'detector'; readonly message: DetectorMessage }

/** Where the node stands: its round and estimate, which are made durable before any message refers to them. */
export interface StandRecord {
  readonly type: 'stand'
  readonly round: Round
  readonly estimate: Command | undefined
  readonly timestamp: Round
}

/** A journal record of `ChandraToueg`. A `Life` record numbers the node's starts, so that they can be told apart. */
export type Durable = Life | StandRecord | { readonly type: 'decided'; readonly value: Command }

/** Proposed values, by proposer. A missing entry means that its value is not known yet (⊥). */
export type Values = Readonly<Record<NodeId, Command>>

/** A message between `StrongConsensus` nodes (figure 5 in the paper). */
export type StrongMessage =
  /**
   * In phase 1, which is rounds 1 to n − 1, this has the values that the sender learned in the round before. In phase
   * 2, which is round n, it has all values that the sender knows.
   */
  | ({ readonly type: 'values'; readonly values: Values } & OfRound)
  | { readonly type: 'detector'; readonly message: DetectorMessage }
