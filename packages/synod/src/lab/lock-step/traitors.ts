// How the Byzantine nodes (traitors) of a simulated synchronous algorithm work together. A strategy replaces the
// messages that each of them would send, and marks the invalid ones so that the checks can recognize them.

import { overlay, present, type NodeId } from '../../core/index.ts'
import type { Outgoing, Synchronous } from '../../protocols/lock-step/index.ts'
import type { VirtualSignatures } from '../../simulator/index.ts'

/** What the traitors of one run share. */
export interface Conspiracy {
  readonly nodes: readonly NodeId[]
  /** The node whose value is broadcast. It may be a traitor. */
  readonly sender: NodeId
  readonly traitors: readonly NodeId[]
  readonly honest: readonly NodeId[]
  /** Traitors may sign with each other's keys. */
  readonly signatures: VirtualSignatures
  /** Returns a random integer below `alternatives`. */
  readonly choose: (alternatives: number) => number
}

/** A traitor's message. It may be a valid one, such as a properly signed second value. */
export interface Lie<Message> extends Outgoing<Message> {
  /** Why an honest node must ignore the message. Undefined if it is valid. */
  readonly flaw?: string
}

/** Returns what a traitor sends in a round. `correct` is what it would send if it were honest. */
export type Strategy<Message> = (
  self: NodeId,
  round: number,
  correct: readonly Outgoing<Message>[],
) => readonly Lie<Message>[]

/** The ways in which traitors can attack an algorithm together. */
export interface Attacks<Message> {
  /** Each function is called once per run, and the strategy that it returns serves all traitors. */
  readonly strategies: Readonly<Record<string, (conspiracy: Conspiracy) => Strategy<Message>>>
  /** The strategy that comes closest to a disagreement. It is drawn more often than the others. */
  readonly strongest: string
  /** Every `Lie.flaw` that the strategies use. Each flaw must reach an honest node in at least one of many runs. */
  readonly flaws: readonly string[]
}

/**
 * Remembers which of the traitors' messages are invalid, and why. The checks ask this record, because the algorithm's
 * own validation is the very code that they test.
 */
export class Forgeries<Message> {
  private readonly flaws = new Map<string, string>()

  add(from: NodeId, round: number, { message, flaw }: Lie<Message>): void {
    if (flaw !== undefined) this.flaws.set(keyOf(from, round, message), flaw)
  }

  /** Returns why a message is invalid, or undefined if it was not marked as invalid. */
  flawOf(from: NodeId, round: number, message: Message): string | undefined {
    return this.flaws.get(keyOf(from, round, message))
  }
}

function keyOf(from: NodeId, round: number, message: unknown): string {
  return JSON.stringify([from, round, message])
}

/** Wraps a traitor's algorithm, so that it sends what the strategy says. All its other methods stay the same. */
export function treacherous<State, Message>(
  algorithm: Synchronous<State, Message>,
  self: NodeId,
  strategy: Strategy<Message>,
  forgeries: Forgeries<Message>,
): Synchronous<State, Message> {
  return overlay(algorithm, {
    send(state: State, round: number) {
      const lies = strategy(self, round, algorithm.send(state, round))
      for (const lie of lies) forgeries.add(self, round, lie)
      return lies
    },
  })
}

/** Returns a random item. */
export function anyOf<Item>({ choose }: Conspiracy, items: readonly Item[]): Item {
  return present(items[choose(items.length)], 'there is an item to choose')
}
