import type { Milliseconds, NodeId } from 'synod/internal/core'

// A script is a hand-written scenario of `synod exercise`. It drives a small cluster that runs a student's code through
// one particular situation, by deciding which messages arrive, whose timers fire, and who crashes. This file defines
// what a script can do.

export interface Envelope<Message> {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: Message
}

/** Selects the messages that the network delivers. */
export type Filter<Message> = (envelope: Envelope<Message>) => boolean

export const everything: Filter<unknown> = () => true

/** Selects the messages whose sender and recipient are both among these nodes. */
export function among(...ids: NodeId[]): Filter<unknown> {
  return ({ from, to }) => ids.includes(from) && ids.includes(to)
}

/**
 * The conditions under which the cluster runs for a while. Messages take no time. Once none is in flight, the clocks
 * jump to the next timer.
 */
export interface Phase<Message> {
  /** The nodes whose clocks run. The other nodes still handle messages, but their timers never fire. */
  readonly clocks: readonly NodeId[]
  /** The messages that arrive. The others are lost, except for those that a node sends to itself. Default: none. */
  readonly network?: Filter<Message>
  /**
   * Rewrites each message that is sent during the phase, for example to remove its last log entries. The result must be
   * a message that a correct node could have sent too.
   *
   * So that no unaltered message arrives, such a phase begins by dropping all messages that are in flight.
   */
  readonly alter?: (message: Message) => Message
  /** The phase ends once this returns true. The remaining messages stay in flight. */
  readonly until?: () => boolean
}

/** Controls the clocks, the network and the crashes of a cluster in which every node runs the student's code. */
export interface Script<State, Message> {
  readonly nodes: readonly NodeId[]
  /** Adds a sentence to the story that the report of a failure tells, about what the script does next. */
  note(text: string): void
  state(id: NodeId): State
  /** Returns the values that the node has decided since it started. */
  decided(id: NodeId): readonly unknown[]
  /** Returns the messages that a node has sent so far, whether or not they arrived. */
  sent<Type extends string>(from: NodeId, type: Type, to?: NodeId): Envelope<Extract<Message, { type: Type }>>[]
  propose(id: NodeId, ...values: string[]): void
  crash(id: NodeId): void
  start(id: NodeId): void
  restart(...ids: NodeId[]): void
  /** Delivers the matching messages, including new ones, and loses the others. No time passes. */
  deliver(network: Filter<Message>): void
  /** Delivers messages that `sent` has returned. One that has arrived before arrives again, as a duplicate. */
  deliverLate(envelopes: readonly Envelope<Message>[]): void
  /** Runs a phase for at most `duration`. Returns whether its `until` became true in that time. */
  runFor(duration: Milliseconds, phase: Phase<Message>): boolean
  /**
   * Runs a phase whose `until` must become true. If that does not happen within the exercise's time limit, the script
   * fails: `otherwise` tells the student what went wrong, and `hint` what to check.
   */
  run(
    phase: Phase<Message> & { readonly until: () => boolean; readonly otherwise: string; readonly hint: string },
  ): void
  /** Ends the script with a failure, which tells the student what has happened and what to check. */
  fail(happened: string, hint: string): never
}
