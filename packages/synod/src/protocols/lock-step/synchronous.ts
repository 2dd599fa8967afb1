import type { NodeId } from '../../core/index.ts'

/** The value to agree on, which can be any string. For large data, agree on its digest. */
export type Value = string

/**
 * An algorithm in the synchronous model (Lynch, _Distributed Algorithms_, 1996, §2.1). In each round, every node sends
 * messages and then receives all messages that were sent to it in that round.
 *
 * Each method must be a pure function of its arguments. `LockStep` runs the rounds with timers. The model checker runs
 * them without timers, and tries every message that faulty nodes could send.
 */
export interface Synchronous<State, Message> {
  /** The number of rounds. They are numbered from 1, and the node decides after the last one. */
  readonly rounds: number
  /**
   * Returns the state before the first round. `value` is this node's proposal. The nodes agree on the value of one
   * designated node, the sender, so it matters only there.
   */
  initial(value: Value | undefined): State
  /** Returns the messages that this node sends at the start of the round. */
  send(state: State, round: number): readonly Outgoing<Message>[]
  /** Returns the state after the round, given the messages that arrived in it. */
  receive(state: State, round: number, heard: readonly Incoming<Message>[]): State
  /** Returns the decision after the last round, or undefined for the default value. */
  decision(state: State): Value | undefined
  /**
   * Returns the most messages that an honest node sends to one peer in this round. Further messages are dropped, so
   * that a faulty node cannot exhaust memory.
   */
  mostMessages(round: number): number
}

/** A message that a synchronous algorithm sends in a round. */
export interface Outgoing<Message> {
  readonly to: NodeId
  readonly message: Message
}

/** A message that a synchronous algorithm received in a round. */
export interface Incoming<Message> {
  readonly from: NodeId
  readonly message: Message
}
