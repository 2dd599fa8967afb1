import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import type { Envelopes, Layout, Network } from './network.ts'

// A state of the model checker is an array of integers, called _slots_. An _envelope_ is the ID of a message with its
// sender and recipient.

/**
 * A network with a FIFO queue for each _pair_ of a sender and a recipient. Pairs are numbered from 0, and each has one
 * slot in the state, beginning at `layout.firstSlot`.
 *
 * A slot cannot hold a whole queue, so it holds the queue's ID. For example, if the queue [7] has the ID 1 and [7, 9]
 * has the ID 2, then sending envelope 9 changes the slot from 1 to 2. The queues themselves never change.
 */
export class OrderedNetwork implements Network {
  readonly hasQueues = true
  /** The number of pairs. */
  private readonly pairs: number
  private readonly layout: Layout
  private readonly envelopes: Envelopes
  /** Stores each distinct queue once. `number(queue)` returns or assigns its ID, and `value(id)` returns the queue. */
  private readonly queues = new Interner<readonly number[]>()
  /** Caches the ID of a queue with one envelope appended. A lookup returns -1 if there is no entry yet. */
  private readonly appended = new PairMap()
  /** Caches the ID of a queue without its first envelope. */
  private readonly withoutFirst: number[] = []

  constructor(layout: Layout, envelopes: Envelopes, pairs: number) {
    this.layout = layout
    this.envelopes = envelopes
    this.pairs = pairs
    // The empty queue must have ID 0, because new states are zero-filled.
    this.queues.number([])
  }

  /** Writes the first envelope of each queue to `list`, and returns how many there are. */
  listDeliverable(state: Int32Array, list: number[]): number {
    let count = 0
    for (let pair = 0; pair < this.pairs; pair++) {
      const queue = state[this.layout.firstSlot + pair] ?? 0
      if (queue !== 0) list[count++] = this.queues.value(queue)[0] ?? 0
    }
    return count
  }

  put(state: Int32Array, envelope: number): Int32Array {
    const slot = this.layout.firstSlot + this.envelopes.pair(envelope)
    const queue = state[slot] ?? 0
    let appended = this.appended.get(queue, envelope)
    if (appended < 0) {
      appended = this.queues.number([...this.queues.value(queue), envelope])
      this.appended.set(queue, envelope, appended)
    }
    state[slot] = appended
    return state
  }

  /** For the queue, a delivery is the same as a loss: the message leaves it. */
  deliver(state: Int32Array, envelope: number): void {
    this.lose(state, envelope)
  }

  /** Removes the head of the envelope's queue. Only the head can be delivered or lost, so that is the envelope. */
  lose(state: Int32Array, envelope: number): void {
    const slot = this.layout.firstSlot + this.envelopes.pair(envelope)
    const queue = state[slot] ?? 0
    this.withoutFirst[queue] ??= this.queues.number(this.queues.value(queue).slice(1))
    state[slot] = this.withoutFirst[queue]
  }

  /** Empties the pair's queue. */
  losePair(state: Int32Array, pair: number): void {
    state[this.layout.firstSlot + pair] = 0
  }
}
