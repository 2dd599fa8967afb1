import type { Command, Index, NodeId, Term } from '../../core/index.ts'
import type { Json } from '../plan/plan.ts'

// What the invariants and coverage goals of a user's protocol can see of each simulated node.

/** A decision that a protocol reported with `env.decide`. `command` is undefined for a no-op. */
export interface Decision {
  readonly index: Index
  readonly term: Term
  readonly command: Command | undefined
  /** The node's `incarnation` when it decided. */
  readonly incarnation: number
}

/** A client's call to one of the protocol's input methods. */
export interface Input {
  readonly method: string
  readonly argument: Json
}

/** The view of one participant that invariants and coverage goals receive. */
export interface ParticipantNode<State> {
  readonly id: NodeId
  /** The protocol's current state, or its last state if the node is down. Do not modify it. */
  readonly state: State
  /** The state that would survive a power failure: the result of passing the synced records to `restore`. */
  readonly durable: State
  /** How many times the node has started. State that was not persisted may revert when this increases. */
  readonly incarnation: number
  /** The node's decisions in order, including those before restarts. */
  readonly decided: readonly Decision[]
  /** The node's inputs, including those before restarts. */
  readonly inputs: readonly Input[]
}
