import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Value } from './synchronous.ts'

/** The state of a `LockStep` node, including the state of its algorithm. */
export interface LockStepState<State, Message> {
  /** Whether this node has joined the instance, possibly before a restart. Durable. */
  joined: boolean
  /** The current round, or the last round plus one after the end. 0 if the node is not taking part. */
  round: number
  /** The local time at which this node started, in milliseconds. */
  began: Milliseconds
  /** The state of the algorithm that this node runs. Undefined in round 0, and after a restart. */
  place: State | undefined
  /** Messages received for this and later rounds. */
  heard: Heard<Message>[]
  /** The decision, set after the last round. Undefined stands for the default value. Durable. */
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
