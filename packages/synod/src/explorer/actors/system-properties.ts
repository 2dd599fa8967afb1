import type { NodeId } from '../../core/index.ts'

// The properties that a user asks the model checker to verify, and the views of a state that they receive.

/** The view of one node that properties receive. */
export interface SituationNode<State> {
  readonly id: NodeId
  readonly up: boolean
  /** The node's current state, or its durable state if it is down. */
  readonly state: State
  /** The state that would survive a power failure: the result of passing the synced records to `restore`. */
  readonly durable: State
  /** If the node has lost records (`Bounds.damage`), the value that `durable` had just before. */
  readonly beforeDamage?: State
}

/** The view of a system state that properties receive: all nodes and the history, but not the messages in flight. */
export interface Situation<State, History> {
  readonly nodes: readonly SituationNode<State>[]
  readonly history: History
}

/**
 * A property of an `ActorSpace`. An `always` property is an invariant, and a `sometimes` property is a coverage goal.
 *
 * An `eventually` property requires that from every reachable state, each fair run reaches a state in which it holds. A
 * run is _fair_ if no delivery, sync, timeout, restart or input stays possible forever without happening (weak
 * fairness). Crashes, losses, duplicates and Byzantine messages need not happen, and a protocol's random choices
 * (`choose`) may always turn out in the worst way.
 */
export type SystemProperty<State, Message, History> =
  | {
      readonly kind: 'always'
      readonly name: string
      /** Returns a description of the violation, or undefined if the property holds. */
      readonly broken: (situation: Situation<State, History>) => string | undefined
    }
  | {
      readonly kind: 'always'
      readonly name: string
      /** Like `broken`, for a property that reads only the history. */
      readonly brokenHistory: (history: History) => string | undefined
    }
  | {
      readonly kind: 'sometimes'
      readonly name: string
      readonly seen: (situation: Situation<State, History>) => boolean
    }
  | {
      readonly kind: 'sometimes'
      readonly name: string
      /** Returns true if this message in flight satisfies the goal. */
      readonly sent: (message: Message) => boolean
    }
  | {
      readonly kind: 'eventually'
      readonly name: string
      readonly holds: (situation: Situation<State, History>) => boolean
    }

/** A property that compares a node before and after each of its events. */
export interface StepProperty<State> {
  readonly name: string
  readonly broken: (before: SituationNode<State>, after: SituationNode<State>) => string | undefined
}
