import { lowestBit } from '../bits.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import { widened } from '../symmetry.ts'
import type { NetworkKind } from './system.ts'

/** A model checker's state is an array of integers, called _slots_. This says which of them belong to the network. */
export interface Layout {
  /** The index of the first of the network's own slots. */
  readonly firstSlot: number
  /**
   * The index at which the bit set of messages in flight begins. It extends to the end of the state. Each of its slots
   * is a _word_ of 32 bits, so bit n is in word `n >>> 5`, at position `n & 31`.
   */
  readonly bitsStart: number
}

/**
 * Reads and changes the part of a model checker state that holds the messages in flight. There is one implementation
 * for each `NetworkKind`. A state is an array of integers, which the methods change in place, and an _envelope_ is the
 * ID of a message with its sender and recipient.
 */
export interface Network {
  /** The number of slots that the network needs. */
  readonly slots: number
  /**
   * Whether messages wait in queues. Even a delivery that its recipient ignores then changes the state, because it lets
   * the next message through.
   */
  readonly hasQueues: boolean
  /** Writes the envelopes that may be delivered to `list`, in order, and returns their number. */
  listDeliverable(state: Int32Array, list: number[]): number
  /** Adds an envelope. Returns `state`, or a longer copy if it had to grow. */
  put(state: Int32Array, envelope: number): Int32Array
  /** Updates the network for the delivery of an envelope. Most networks remove it, just as `lose` does. */
  deliver(state: Int32Array, envelope: number): void
  lose(state: Int32Array, envelope: number): void
  /** Removes all messages in flight between two nodes, including duplicates and queued messages. */
  losePair(state: Int32Array, pair: number): void
}

/**
 * What networks need to know about envelopes. To have the same message in flight twice, a network uses a _copy_: a
 * further ID for an identical message. An envelope and its copies form a chain.
 */
export interface Envelopes {
  /** Returns the ID of the envelope's next copy, creating it if necessary. */
  findOrCreateCopy(envelope: number): number
  /** Returns the ID of the envelope's next copy, or -1 if it has none. */
  findCopy(envelope: number): number
  isCopy(envelope: number): boolean
  /** Returns the index of the envelope's sender and receiver pair. */
  pair(envelope: number): number
  /** Returns a bit set of all envelopes of a pair. */
  between(pair: number): readonly number[]
}

/** `pairs` is the number of ordered pairs of nodes, each of which is a possible sender and recipient. */
export function createNetwork(kind: NetworkKind, layout: Layout, envelopes: Envelopes, pairs: number): Network {
  switch (kind) {
    case 'set':
      return new SetNetwork(layout, envelopes)
    case 'duplicating':
      return new DuplicatingNetwork(layout, envelopes)
    case 'multiset':
      return new MultisetNetwork(layout, envelopes)
    case 'ordered':
      return new OrderedNetwork(layout, envelopes, pairs)
  }
}

/**
 * A network that merges identical messages. Envelope n is in flight if bit n of the state's bit set is 1. Storing each
 * set once and referring to it by an ID would save nothing, because nearly every state has a set of its own.
 */
class SetNetwork implements Network {
  readonly slots: number = 0
  readonly hasQueues: boolean = false
  protected readonly layout: Layout
  protected readonly envelopes: Envelopes

  constructor(layout: Layout, envelopes: Envelopes) {
    this.layout = layout
    this.envelopes = envelopes
  }

  listDeliverable(state: Int32Array, list: number[]): number {
    return this.listAll(state, list)
  }

  /** Writes every envelope whose bit is set to `list`, and returns their number. */
  protected listAll(state: Int32Array, list: number[]): number {
    const start = this.layout.bitsStart
    let count = 0
    for (let word = start; word < state.length; word++) {
      // Each round takes the lowest bit that is set, and then clears it.
      for (let bits = state[word] ?? 0; bits !== 0; bits &= bits - 1) {
        list[count++] = 32 * (word - start) + lowestBit(bits)
      }
    }
    return count
  }

  put(state: Int32Array, envelope: number): Int32Array {
    const word = this.layout.bitsStart + (envelope >>> 5)
    const wide = word < state.length ? state : widened(state, word + 1)
    wide[word] = (wide[word] ?? 0) | (1 << (envelope & 31))
    return wide
  }

  deliver(state: Int32Array, envelope: number): void {
    this.lose(state, envelope)
  }

  lose(state: Int32Array, envelope: number): void {
    this.clear(state, envelope)
  }

  protected clear(state: Int32Array, envelope: number): void {
    const word = this.layout.bitsStart + (envelope >>> 5)
    state[word] = (state[word] ?? 0) & ~(1 << (envelope & 31))
  }

  losePair(state: Int32Array, pair: number): void {
    const start = this.layout.bitsStart
    const pairMask = this.envelopes.between(pair)
    const words = Math.min(pairMask.length, state.length - start)
    for (let word = 0; word < words; word++) state[start + word] = (state[start + word] ?? 0) & ~(pairMask[word] ?? 0)
  }

  protected has(state: Int32Array, envelope: number): boolean {
    return (((state[this.layout.bitsStart + (envelope >>> 5)] ?? 0) >>> (envelope & 31)) & 1) === 1
  }
}

/**
 * A network that may deliver each message any number of times, so a delivery leaves the message in flight. Its one slot
 * holds the last delivered envelope, so that a delivery still shows in the state.
 */
class DuplicatingNetwork extends SetNetwork {
  override readonly slots: number = 1

  override deliver(state: Int32Array, envelope: number): void {
    // The ID is stored plus 1, because 0 means that nothing has been delivered yet.
    state[this.layout.firstSlot] = envelope + 1
  }
}

/**
 * A network that counts identical messages. If a message is in flight k times, the bits of the first k IDs in its chain
 * are set: that of the original, and those of k - 1 copies.
 */
class MultisetNetwork extends SetNetwork {
  override listDeliverable(state: Int32Array, list: number[]): number {
    // Delivering a copy is the same event as delivering its original, so only originals are listed.
    const all = this.listAll(state, list)
    let count = 0
    for (let i = 0; i < all; i++) {
      const envelope = list[i] ?? 0
      if (!this.envelopes.isCopy(envelope)) list[count++] = envelope
    }
    return count
  }

  override put(state: Int32Array, envelope: number): Int32Array {
    let free = envelope
    while (this.has(state, free)) free = this.envelopes.findOrCreateCopy(free)
    return super.put(state, free)
  }

  /** Takes one of the identical messages out of flight, by clearing the last bit that is set in their chain. */
  override lose(state: Int32Array, envelope: number): void {
    let last = envelope
    let next = envelope
    while (next >= 0 && this.has(state, next)) {
      last = next
      next = this.envelopes.findCopy(next)
    }
    this.clear(state, last)
  }
}

/**
 * A network with a FIFO queue for each pair of nodes. It uses no bit set. Each distinct queue is stored once, in
 * `queues`, and the pair's slot holds its ID. Adding or removing a message therefore replaces the ID.
 */
class OrderedNetwork implements Network {
  readonly slots: number
  readonly hasQueues = true
  private readonly layout: Layout
  private readonly envelopes: Envelopes
  private readonly queues = new Interner<readonly number[]>()
  /** Caches the ID of a queue with one envelope appended. A lookup returns -1 if there is no entry yet. */
  private readonly appended = new PairMap()
  /** Caches the ID of a queue without its first envelope. */
  private readonly withoutFirst: number[] = []

  constructor(layout: Layout, envelopes: Envelopes, pairs: number) {
    this.layout = layout
    this.envelopes = envelopes
    this.slots = pairs
    // The empty queue must have ID 0, because new states are zero-filled.
    this.queues.number([])
  }

  listDeliverable(state: Int32Array, list: number[]): number {
    let count = 0
    for (let pair = 0; pair < this.slots; pair++) {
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

  deliver(state: Int32Array, envelope: number): void {
    this.lose(state, envelope)
  }

  /** Removes the head of the envelope's queue. Only the head can be delivered or lost, so that is the envelope. */
  lose(state: Int32Array, envelope: number): void {
    const slot = this.layout.firstSlot + this.envelopes.pair(envelope)
    const queue = state[slot] ?? 0
    const rest = (this.withoutFirst[queue] ??= this.queues.number(this.queues.value(queue).slice(1)))
    state[slot] = rest
  }

  losePair(state: Int32Array, pair: number): void {
    state[this.layout.firstSlot + pair] = 0
  }
}
