import { lowestBit } from '../bits.ts'
import { widened } from '../symmetry.ts'
import type { Envelopes, Layout, Network } from './network.ts'

// The networks of the model checker that keep the messages in flight as a bit set. Each message with its sender and
// recipient has an ID, called an _envelope_.
//
// A state of the simulated system is an array of integers, which the methods here change in place. The bit set is the
// end of that array, from `layout.bitsStart` on. It has 32 bits per _word_, so envelope n is in word `n >>> 5`, at
// position `n & 31`.

/**
 * A network that merges identical messages. Envelope n is in flight if bit n of the state's bit set is 1. Storing each
 * set once and referring to it by an ID would save nothing, because nearly every state has a set of its own.
 */
export class SetNetwork implements Network {
  /** No message waits behind another, so they can be delivered in any order. */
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

  /** Puts an envelope in flight. Returns `state`, or a longer copy if the envelope's bit is beyond its end. */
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

  /** Loses all messages from one sender to one recipient. `pair` is the index of that combination. */
  losePair(state: Int32Array, pair: number): void {
    const start = this.layout.bitsStart
    // A bit set of all the pair's envelopes.
    const pairMask = this.envelopes.between(pair)
    const words = Math.min(pairMask.length, state.length - start)
    for (let word = 0; word < words; word++) state[start + word] = (state[start + word] ?? 0) & ~(pairMask[word] ?? 0)
  }

  protected has(state: Int32Array, envelope: number): boolean {
    return (((state[this.layout.bitsStart + (envelope >>> 5)] ?? 0) >>> (envelope & 31)) & 1) === 1
  }
}

/**
 * A network that may deliver each message any number of times, so a delivery leaves the message in flight. To make a
 * delivery show in the state nevertheless, the integer at `layout.firstSlot` holds the last delivered envelope.
 */
export class DuplicatingNetwork extends SetNetwork {
  override deliver(state: Int32Array, envelope: number): void {
    // The ID is stored plus 1, because 0 means that nothing has been delivered yet.
    state[this.layout.firstSlot] = envelope + 1
  }
}

/**
 * A network that counts identical messages. One bit cannot count, so each further instance of a message gets an ID of
 * its own, called a _copy_. The original and its copies form a _chain_, such as 3, 8, 12. If that message is in flight
 * twice, the bits 3 and 8 are set. Sending it again sets bit 12, and delivering it instead clears bit 8.
 */
export class MultisetNetwork extends SetNetwork {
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
    // `findCopy` returns -1 at the end of the chain.
    while (next >= 0 && this.has(state, next)) {
      last = next
      next = this.envelopes.findCopy(next)
    }
    this.clear(state, last)
  }
}
