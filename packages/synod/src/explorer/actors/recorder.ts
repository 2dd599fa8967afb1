import type { Environment, NodeId, TimerName } from '../../core/index.ts'
import { unordered, type Outgoing, type Up } from './image.ts'
import type { DurableOf, MessageOf, Output, Participant } from './system.ts'

// The environment in which the model checker runs a protocol's handlers. It performs no effects, but only records them.
// It also steers the handler's random choices, so that the checker can try every combination.

/** A random choice, and the alternative that was taken. */
export interface Choice {
  readonly alternatives: number
  readonly chosen: number
}

/**
 * Changes `choices` in place, like an odometer: increments the last choice that has another alternative, and drops the
 * choices after it. For example, two coin tosses go from 0, 1 to just 1. Returns false if no combination is left.
 */
export function advanceToNextCombination(choices: Choice[]): boolean {
  for (let last = choices.pop(); last !== undefined; last = choices.pop()) {
    const chosen = last.chosen + 1
    if (chosen >= last.alternatives) continue
    choices.push({ alternatives: last.alternatives, chosen })
    return true
  }
  return false
}

/** Records the effects that a handler requests, in their order. */
export class Recorder<P extends Participant> implements Environment<MessageOf<P>, DurableOf<P>> {
  readonly self: NodeId
  sent: Outgoing<MessageOf<P>>[] = []
  outputs: Output[] = []
  /** The random choices that this run has made so far. */
  choices: Choice[] = []
  private timers = new Set<TimerName>()
  private unsynced: DurableOf<P>[] = []
  /** Messages that wait until the records persisted before them are durable. */
  private held: Outgoing<MessageOf<P>>[] = []
  /** The choices that this run must repeat. */
  private prescribed: readonly Choice[] = []

  /**
   * `abilities` names further methods for the protocol to call, such as `decide`. Each call is recorded as an output.
   */
  constructor(self: NodeId, abilities: readonly string[]) {
    this.self = self
    for (const call of abilities) {
      const recordCall = (...args: unknown[]): number => this.outputs.push({ node: self, call, arguments: args })
      Object.assign(this, { [call]: recordCall })
    }
  }

  /**
   * Prepares for a handler run on a running node (`Up`), which has these timers, unsynced records and held messages.
   * The run's first random choices repeat `choices`.
   */
  begin({ timers, unsynced, held }: Up<P>, choices: readonly Choice[]): void {
    this.sent = []
    this.outputs = []
    this.choices = []
    this.timers = new Set(timers)
    this.unsynced = [...unsynced]
    this.held = [...held]
    this.prescribed = choices
  }

  /**
   * The effects that stay in the node after the run: its timers, and what waits for the disk. The timers and the held
   * messages are sorted (`unordered`), so that two states that differ only in their order count as one.
   */
  pendingEffects(): Pick<Up<P>, 'timers' | 'unsynced' | 'held'> {
    return { timers: [...this.timers].toSorted(), unsynced: this.unsynced, held: unordered(this.held) }
  }

  persist(record: DurableOf<P>): void {
    this.unsynced.push(record)
  }

  /** A message must not leave before the records that were persisted ahead of it are durable. */
  send(to: NodeId, message: MessageOf<P>): void {
    if (this.unsynced.length === 0) this.sendAhead(to, message)
    else this.held.push({ to, message })
  }

  /** Sends without waiting for the disk. */
  sendAhead(to: NodeId, message: MessageOf<P>): void {
    this.sent.push({ to, message })
  }

  /** The delay is ignored, because the model checker lets a timer fire at any time. */
  setTimer(timer: TimerName): void {
    this.timers.add(timer)
  }

  clearTimer(timer: TimerName): void {
    this.timers.delete(timer)
  }

  now(): never {
    throw new TypeError(
      `${this.self} called env.now(), but the model checker has no clock: use a timer, or pass your own \`now\` in \`make\``,
    )
  }

  /** Makes a random choice: the prescribed one if there is any left, and otherwise the first alternative. */
  choose(alternatives: number): number {
    const chosen = this.prescribed[this.choices.length]?.chosen ?? 0
    this.choices.push({ alternatives, chosen })
    return chosen
  }
}
