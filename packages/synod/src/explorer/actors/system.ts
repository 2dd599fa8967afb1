// The types with which a user describes a system to the model checker. The checker runs the protocol's own code on each
// node, and tries every order of the possible events: deliveries, timeouts, crashes and so on.

import type { Environment, NodeId, Protocol, TimerName } from '../../core/index.ts'
import type { StepProperty, SystemProperty } from './system-properties.ts'

/** Any class that implements the `Protocol` contract. */
export type Participant = Protocol<unknown, never, never>
/** The protocol's state in memory. */
export type StateOf<P extends Participant> = P['state']
/** The messages that the protocol's nodes exchange. */
export type MessageOf<P extends Participant> = Parameters<P['receive']>[0]
/** The records that the protocol writes to disk, and restores its state from after a restart. */
export type DurableOf<P extends Participant> = Parameters<P['restore']>[0]
/** The object through which the protocol sends messages, sets timers and writes records. */
export type EnvironmentOf<P extends Participant> = Environment<MessageOf<P>, DurableOf<P>>

/** Describes a system for `ActorSpace`: its nodes, its network, the possible events, and the properties to check. */
export interface System<P extends Participant, Env extends EnvironmentOf<P>, History = null> {
  readonly nodes: readonly NodeId[]
  /** Creates the protocol instance. It is called once per node, because the search swaps the instance's `state`. */
  readonly make: (env: Env, self: NodeId) => P
  /**
   * The names of the methods that `Env` adds to the standard environment, such as a method with which a node reports
   * that it has become leader. The checker provides them, and turns each call into an `Output` that `history` can
   * record. `decide` is always provided.
   */
  readonly abilities?: readonly (keyof Env & string)[]
  /** Returns the records on a node's disk before its first start. Default: none. */
  readonly bootstrap?: (node: P) => readonly DurableOf<P>[]
  readonly network: NetworkKind
  /** Set this to false if crashed nodes never restart. Default: true. */
  readonly recovers?: boolean
  /**
   * The Byzantine nodes, each with the messages that it can send. It may send any of them to any node, at any time and
   * any number of times, or never. These nodes run no protocol, and must not be in `nodes`. Default: none.
   */
  readonly byzantine?: Readonly<Record<NodeId, readonly MessageOf<P>[]>>
  /**
   * When persisted records become durable. With `event`, a sync is a separate event that may happen late or never. With
   * `at once`, records are durable when the handler returns. Default: `event`.
   */
  readonly sync?: 'event' | 'at once'
  /**
   * Accumulates what properties need to know about earlier events. The history is part of the state, so states with
   * different histories are distinct.
   */
  readonly history?: HistoryFold<History>
  readonly properties?: readonly SystemProperty<StateOf<P>, MessageOf<P>, History>[]
  /** Properties that compare a node before and after each event. */
  readonly steps?: readonly StepProperty<StateOf<P>>[]
  readonly bounds?: Bounds<P>
  /**
   * Steps with which every run begins, for reaching states that are too distant for the search alone.
   *
   * Each event has a text, such as "a crashes". A step is a list of strings, and takes the first possible event whose
   * text contains them all. For example, `[['a crashes']]` begins every run with that crash.
   *
   * These events count toward the bounds, but they may lose messages even if `bounds.losses` is 0 or not set.
   */
  readonly before?: readonly (readonly string[] | RepeatedEvents)[]
  /**
   * Returns whether a message can no longer affect a node, in this state or any later one. Dropping such messages
   * shrinks the search without missing a violation. Use `prove` to verify this function.
   */
  readonly dead?: (message: MessageOf<P>, from: NodeId, state: StateOf<P>, self: NodeId) => boolean
  /**
   * Delivers the messages that `dead` selects instead of dropping them, and throws `NotIrrelevant` if one has an
   * effect. Default: false.
   */
  readonly prove?: boolean
  /**
   * Merges states that differ only in node names. The search throws `NamesMatter` if a handler, a bound, the history or
   * a property depends on the names. Default: false.
   */
  readonly symmetric?: boolean
  /**
   * Normally the search skips a delivery that would have no effect on the node, and the message stays in flight. Set
   * this to make such a delivery a transition like any other. On an `ordered` network, or with an `eventually`
   * property, it always is one. Default: false.
   */
  readonly everyDelivery?: boolean
  /**
   * For `symmetric`: the fields that hold sorted lists of node names. They are sorted again after renaming, while all
   * other lists keep their order.
   */
  readonly sets?: readonly string[]
  /** Sorts the deliveries that the search tries, in case it matters which state is found first. */
  readonly deliveryOrder?: (a: Envelope<MessageOf<P>>, b: Envelope<MessageOf<P>>) => number
}

/** A step of `System.before` that takes matching events until none is possible, such as every loss of a message. */
export interface RepeatedEvents {
  /** An event matches if its text contains all of these strings. */
  readonly each: readonly string[]
  /** An event is left out if its text contains all strings of one of these lists. */
  readonly except?: readonly (readonly string[])[]
}

/**
 * How messages in flight are modeled:
 *
 * - `set`: identical messages are merged.
 * - `multiset`: identical messages are counted.
 * - `duplicating`: a set in which delivered messages stay. The last delivered message is part of the state.
 * - `ordered`: a FIFO queue for each pair of nodes.
 */
export type NetworkKind = 'set' | 'multiset' | 'duplicating' | 'ordered'

/** A message in flight, with its sender and recipient. */
export interface Envelope<Message> {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Message
}

/** The limits that keep a search finite. */
export interface Bounds<P extends Participant> {
  /** The total number of crashes, across all nodes. Default: 0. */
  readonly crashes?: number
  /**
   * The number of messages that may be lost, or `any`. Default: 1 if there is an `eventually` property, and otherwise 0.
   *
   * Even with 0, other properties are checked in runs that never deliver a message. That has the same effect as a loss,
   * except on an `ordered` network, where the message blocks its queue.
   */
  readonly losses?: number | 'any'
  /** The number of deliveries that may leave a duplicate in flight. Default: 0. */
  readonly duplicates?: number
  /** Lets one node lose durable records, once. Default: no node does. */
  readonly damage?: Damage<P>
  /**
   * Events that never happen after `System.before`. A list of strings selects every event whose text contains them all.
   * A message whose delivery is excluded is lost.
   */
  readonly excluded?: readonly (readonly string[])[]
  /** Client calls. Each may happen once, on any node that is up. */
  readonly inputs?: readonly Input<P>[]
  /** The total number of times that each named timer may fire, across all nodes. */
  readonly timeouts?: Readonly<Record<TimerName, number>>
  /** The total number of times that the timers which `timeouts` does not name may fire. Default: no limit. */
  readonly otherTimeouts?: number
  /** Returns whether a timer that is set may fire in this state. Default: always. */
  readonly fires?: (timer: TimerName, state: StateOf<P>) => boolean
  /** Describes what `fires` excludes, for the list of what was not explored. */
  readonly firesText?: string
  /** Returns whether a node's state is within the bounds. Transitions to other states are skipped. */
  readonly within?: (state: StateOf<P>) => boolean
  /** Describes the limit that `within` sets, for the list of what was not explored. */
  readonly withinText?: string
}

/**
 * A damaged disk. The node may restart without any number of its newest records, and notices the loss. The records from
 * `System.bootstrap` always survive. This restart does not count toward `Bounds.crashes`.
 */
export interface Damage<P> {
  readonly node: NodeId
  /**
   * Tells the restarting node that records are missing. The checker passes each surviving record to `restore`, and
   * calls this function at the point where the lost records would have come.
   */
  readonly report: (node: P) => void
  /** If true, the node may instead lose consecutive records in the middle, and keep the later ones. Default: false. */
  readonly gaps?: boolean
}

/** A client call that the model checker may make on a node. */
export interface Input<P> {
  readonly name: string
  readonly call: (node: P) => void
}

/** A node's call to `decide`, or to one of the environment methods listed in `System.abilities`. */
export interface Output {
  readonly node: NodeId
  readonly call: string
  readonly arguments: readonly unknown[]
}

/** Accumulates the nodes' outputs into a value that properties can read. The value is part of the state. */
export interface HistoryFold<History> {
  readonly initial: History
  /** Returns the history after an output. Return the same object if the output is irrelevant. */
  readonly record: (history: History, output: Output) => History
}
