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
