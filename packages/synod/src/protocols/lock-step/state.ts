import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Value } from './synchronous.ts'

/**
 * The state of a `LockStep` node. Such a node runs a synchronous algorithm, which agrees on one value in a fixed number
 * of rounds, and uses a timer to end each round. `State` and `Message` are the algorithm's own types.
 */
export interface LockStepState<State, Message> {
  /** Whether the agreement has started on this node, possibly before a restart. Durable. */
  joined: boolean
  /**
   * The current round, counted from 1. Once the node has decided, this is the last round plus one. It is 0 if the node
   * has not joined yet, or has dropped out because it was restarted or its timer was late.
   */
  round: number
  /** The time on this node's clock at which it began round 1. */
  began: Milliseconds
  /** The state of the algorithm that this node runs. Undefined in round 0, and after a restart. */
  place: State | undefined
  /** Messages received for this and later rounds. The algorithm gets each of them when its round ends. */
  heard: Heard<Message>[]
  /**
   * The decision, set after the last round. It stays undefined if the algorithm decides on its default instead of a
   * proposed value, so only `round` tells whether the node has decided. Durable.
   */
  decision: Value | undefined
}

export interface Heard<Message> {
  readonly round: number
  readonly from: NodeId
  readonly message: Message
}

export function initialState<State, Message>(): LockStepState<State, Message> {
  return { joined: false, round: 0, began: 0, place: undefined, heard: [], decision: undefined }
}
