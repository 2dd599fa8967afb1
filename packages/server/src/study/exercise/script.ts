import type { Milliseconds, NodeId } from 'synod/internal/core'

// The interface through which the exercises' scripts control a cluster. scripted-run.ts implements it.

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

/** A part of a script, in which messages take no time. */
export interface Phase<Message> {
  /** The nodes at which time passes when no message is in flight. The other nodes' timers stand still. */
  readonly clocks: readonly NodeId[]
  /** The messages that arrive. The others are lost, except for those that a node sends to itself. Default: none. */
  readonly network?: Filter<Message>
  /**
   * Replaces each message that is sent during the phase with another that a correct node could have sent. If this is
   * set, the messages that are already in flight are lost.
   */
  readonly alter?: (message: Message) => Message
  /** The phase ends once this returns true. The remaining messages stay in flight. */
  readonly until?: () => boolean
}

/** Controls the clocks, the network and the crashes of a cluster in which every node runs the student's code. */
export interface Script<State, Message> {
  readonly nodes: readonly NodeId[]
  /** Tells the student what happens next. */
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
  /** Delivers messages from `sent`: late if they have not arrived yet, and otherwise as duplicates. */
  deliverLate(envelopes: readonly Envelope<Message>[]): void
  /** Lets time pass, for at most `duration`. Returns whether `until` ended the phase early. */
  runFor(duration: Milliseconds, phase: Phase<Message>): boolean
  /** Lets time pass until the phase ends. After the exercise's time limit, it fails with `otherwise` and `hint`. */
  run(
    phase: Phase<Message> & { readonly until: () => boolean; readonly otherwise: string; readonly hint: string },
  ): void
  /** Ends the script with a failure. */
  fail(happened: string, hint: string): never
}
