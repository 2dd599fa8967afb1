import type { Command, NodeId } from '../../core/index.ts'
import type { DetectorMessage, Life } from '../failure-detectors/index.ts'
import type { BroadcastMessage } from './reliable-broadcast.ts'

/** Rounds count from 1; each has one coordinator. */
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
   * Phase 1, to the coordinator: the value that the sender would decide, and the round (`timestamp`) in which it
   * adopted it.
   */
  | ({ readonly type: 'estimate'; readonly estimate: Command | undefined; readonly timestamp: Round } & OfRound)
  /** Phase 2, from the coordinator. */
  | ({ readonly type: 'proposal'; readonly value: Command } & OfRound)
  /** Phase 3. A nack means that the sender suspects the coordinator and has moved on. */
  | ({ readonly type: 'ack' | 'nack' } & OfRound)
  /** Not in the paper: the sender is in this round. */
  | ({ readonly type: 'round' } & OfRound)
  /** Not in the paper: for a participant that missed the broadcast. */
  | { readonly type: 'decision'; readonly value: Command }
  /** Phase 4: the decision is broadcast. */
  | { readonly type: 'broadcast'; readonly message: BroadcastMessage }
  | { readonly type: 'detector'; readonly message: DetectorMessage }

/** Where the node stands: its round and estimate, which are made durable before any message refers to them. */
export interface StandRecord {
  readonly type: 'stand'
  readonly round: Round
  readonly estimate: Command | undefined
  readonly timestamp: Round
}

/** A journal record of `ChandraToueg`. `Life` holds the incarnation number, which tells its runs apart. */
export type Durable = Life | StandRecord | { readonly type: 'decided'; readonly value: Command }

/** Proposed values, by proposer. A missing entry means that its value is not known yet (⊥). */
export type Values = Readonly<Record<NodeId, Command>>

/** A message between `StrongConsensus` nodes (figure 5 in the paper). */
export type StrongMessage =
  /**
   * Phase 1, rounds 1 to n − 1: the values that the sender learned in the round before. Phase 2, as round n: all values
   * that it knows.
   */
  | ({ readonly type: 'values'; readonly values: Values } & OfRound)
  | { readonly type: 'detector'; readonly message: DetectorMessage }
