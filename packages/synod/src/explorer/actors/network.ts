import { lowestBit } from '../bits.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import { widened } from '../symmetry.ts'
import type { NetworkKind } from './system.ts'

/**
 * A network's position in a state. `slot` is the index of the first integer (slot) that it owns, and `bits` is the
 * index at which the bit set of envelopes begins.
 */
export interface Place {
  readonly slot: number
  readonly bits: number
}

/**
 * Reads and changes the part of a model checker state that holds the messages in flight. There is one implementation
 * for each `NetworkKind`. A state is an array of integers, which the methods change in place, and an _envelope_ is the
 * ID of a message with its sender and recipient.
 */
export interface Network {
  /** The number of slots that the network needs. */
  readonly slots: number
  /** Whether a delivery without any effect is a transition, because it unblocks the next message in its queue. */
  readonly countsAll: boolean
  /** Writes the envelopes that may be delivered to `list`, in order, and returns their number. */
  ready(state: Int32Array, list: number[]): number
  /** Adds an envelope. Returns `state`, or a longer copy if it had to grow. */
  put(state: Int32Array, envelope: number): Int32Array
  /** Updates the network for the delivery of an envelope. Most networks remove it, just as `lose` does. */
  deliver(state: Int32Array, envelope: number): void
  lose(state: Int32Array, envelope: number): void
  /** Removes all messages in flight between two nodes, including duplicates and queued messages. */
  losePair(state: Int32Array, pair: number): void
}

/** The envelope lookups that networks need. A _copy_ is a further ID for an identical message, to count it twice. */
export interface Envelopes {
  /** Returns the ID of the envelope's next copy, creating it if necessary. */
  anotherCopy(envelope: number): number
  /** Returns the ID of the envelope's next copy, or -1 if it has none. */
  copyOf(envelope: number): number
  isCopy(envelope: number): boolean
  /** Returns the index of the envelope's sender and receiver pair. */
  pair(envelope: number): number
  /** Returns a bit set of all envelopes of a pair. */
  between(pair: number): readonly number[]
}

/** `pairs` is the number of pairs of a sender and a recipient. */
export function createNetwork(kind: NetworkKind, place: Place, envelopes: Envelopes, pairs: number): Network {
  switch (kind) {
    case 'set':
      return new SetNetwork(place, envelopes)
    case 'duplicating':
      return new DuplicatingNetwork(place, envelopes)
    case 'multiset':
      return new MultisetNetwork(place, envelopes)
    case 'ordered':
      return new OrderedNetwork(place, envelopes, pairs)
  }
}

/**
 * A network that merges identical messages. Envelope n is in flight if bit n of the bit set is 1. Interning the whole
 * set instead would create a new value for nearly every state.
 */
class SetNetwork implements Network {
  readonly slots: number = 0
  readonly countsAll: boolean = false
  protected readonly place: Place
  protected readonly envelopes: Envelopes

  constructor(place: Place, envelopes: Envelopes) {
    this.place = place
    this.envelopes = envelopes
  }

  ready(state: Int32Array, list: number[]): number {
    return this.listAll(state, list)
  }

  /** Writes every envelope whose bit is set to `list`, and returns their number. */
  protected listAll(state: Int32Array, list: number[]): number {
    const start = this.place.bits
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
    const word = this.place.bits + (envelope >>> 5)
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
    const word = this.place.bits + (envelope >>> 5)
    state[word] = (state[word] ?? 0) & ~(1 << (envelope & 31))
  }

  losePair(state: Int32Array, pair: number): void {
    const { bits } = this.place
    const between = this.envelopes.between(pair)
    const words = Math.min(between.length, state.length - bits)
    for (let word = 0; word < words; word++) state[bits + word] = (state[bits + word] ?? 0) & ~(between[word] ?? 0)
  }

  protected has(state: Int32Array, envelope: number): boolean {
    return (((state[this.place.bits + (envelope >>> 5)] ?? 0) >>> (envelope & 31)) & 1) === 1
  }
}

/** Delivery removes nothing. The last delivered envelope is remembered, so that its delivery shows in the state. */
class DuplicatingNetwork extends SetNetwork {
  override readonly slots: number = 1

  override deliver(state: Int32Array, envelope: number): void {
    // The ID is stored plus 1, because 0 means that nothing has been delivered yet.
    state[this.place.slot] = envelope + 1
  }
}

/** Counts in unary: a second copy of an envelope has a bit of its own, which exists only if it is needed. */
class MultisetNetwork extends SetNetwork {
  override ready(state: Int32Array, list: number[]): number {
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
    while (this.has(state, free)) free = this.envelopes.anotherCopy(free)
    return super.put(state, free)
  }

  /** Removes the last copy. */
  override lose(state: Int32Array, envelope: number): void {
    let last = envelope
    for (let next = last; next >= 0 && this.has(state, next); next = this.envelopes.copyOf(next)) last = next
    this.clear(state, last)
  }
}

/**
 * A network with a FIFO queue for each pair of nodes. The pair's slot holds the ID of that queue, which is 0 if empty.
 */
class OrderedNetwork implements Network {
  readonly slots: number
  readonly countsAll = true
  private readonly place: Place
  private readonly envelopes: Envelopes
  private readonly queues = new Interner<readonly number[]>()
  /** Maps a queue and an envelope to the queue with that envelope appended. */
  private readonly appended = new PairMap()
  /** Maps a queue to the queue without its first envelope. */
  private readonly withoutFirst: number[] = []

  constructor(place: Place, envelopes: Envelopes, pairs: number) {
    this.place = place
    this.envelopes = envelopes
    this.slots = pairs
    // The empty queue must have ID 0, because new states are zero-filled.
    this.queues.number([])
  }

  ready(state: Int32Array, list: number[]): number {
    let count = 0
    for (let pair = 0; pair < this.slots; pair++) {
      const queue = state[this.place.slot + pair] ?? 0
      if (queue !== 0) list[count++] = this.queues.value(queue)[0] ?? 0
    }
    return count
  }

  put(state: Int32Array, envelope: number): Int32Array {
    const slot = this.place.slot + this.envelopes.pair(envelope)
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

  lose(state: Int32Array, envelope: number): void {
    const slot = this.place.slot + this.envelopes.pair(envelope)
    const queue = state[slot] ?? 0
    const rest = (this.withoutFirst[queue] ??= this.queues.number(this.queues.value(queue).slice(1)))
    state[slot] = rest
  }

  losePair(state: Int32Array, pair: number): void {
    state[this.place.slot + pair] = 0
  }
}
