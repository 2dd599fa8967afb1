import { lowestBit } from './bits.ts'
import { Interner } from './interner.ts'
import type { Change, ModelRenaming, ModelState } from './model.ts'
import { widened, type Renaming } from './symmetry.ts'

/**
 * Converts between the states of a `Model` and the arrays of integers that a search stores.
 *
 * An `Interner` gives every distinct value an ID: `number(value)` returns the ID, and `value(id)` the value.
 * `cachedNumber` is a faster `number`.
 *
 * A state begins with its "slots": the ID of each process's value, and then the ID of the shared value. A bit set
 * follows, with a bit for each message that has been sent. With two processes, `[4, 0, 7, 0b101]` means that they have
 * the values 4 and 0, that the shared value is 7, and that the messages 0 and 2 have been sent.
 */
export class ModelStates<Process, Shared, Message> {
  /** The number of slots: one for each process, and one for the shared value. */
  readonly slotCount: number
  /** The index of the last slot, which holds the shared value. */
  private readonly sharedSlot: number
  private readonly processes = new Interner<Process>()
  private readonly shared = new Interner<Shared>()
  private readonly messages = new Interner<Message>()
  /** The state that is being built. The array is reused. */
  private next: Int32Array

  constructor(processCount: number) {
    this.slotCount = processCount + 1
    this.sharedSlot = processCount
    this.next = new Int32Array(this.slotCount)
  }

  /** The length of the longest state so far: the slots, and one integer for every 32 distinct messages. */
  get width(): number {
    return this.slotCount + ((this.messages.size + 31) >>> 5)
  }

  /** Returns the array for a state. The array is reused, so copy it to keep it. */
  encoded({ processes, shared, messages }: ModelState<Process, Shared, Message>): Int32Array {
    this.next.fill(0)
    for (const [i, process] of processes.entries()) this.next[i] = this.processes.number(process)
    this.next[this.sharedSlot] = this.shared.number(shared)
    this.markAsSent(messages)
    return this.next
  }

  /** Returns the array for the state after an action's change. This array is reused too. */
  changed(state: Int32Array, change: Change<Process, Shared, Message>): Int32Array {
    // `renamingOfIds` also gives IDs to new messages, so `width` may have grown since `next` was last used.
    if (this.next.length < this.width) this.next = new Int32Array(this.width)
    this.next.set(state)
    this.next.fill(0, state.length)
    this.apply(change)
    return this.next
  }

  /** The number of distinct values of each kind so far. */
  statistics(): Readonly<Record<string, number>> {
    return { 'process values': this.processes.size, 'shared values': this.shared.size, messages: this.messages.size }
  }

  /** Turns a state's IDs and bits back into the model's values. */
  decoded(state: Int32Array): ModelState<Process, Shared, Message> {
    const processes: Process[] = []
    for (let slot = 0; slot < this.sharedSlot; slot++) processes.push(this.processes.value(state[slot] ?? 0))

    const messages: Message[] = []
    for (let word = this.slotCount; word < state.length; word++) {
      // Visit the set bits from the lowest. `bits &= bits - 1` clears the lowest one.
      for (let bits = state[word] ?? 0; bits !== 0; bits &= bits - 1) {
        const id = 32 * (word - this.slotCount) + lowestBit(bits)
        messages.push(this.messages.value(id))
      }
    }

    return { processes, shared: this.shared.value(state[this.sharedSlot] ?? 0), messages }
  }

  /** Applies an action's change to `next`. */
  private apply({ process, shared, sends = [] }: Change<Process, Shared, Message>): void {
    if (process !== undefined) {
      const [index, value] = process
      this.next[index] = this.processes.cachedNumber(value)
    }
    if (shared !== undefined) this.next[this.sharedSlot] = this.shared.cachedNumber(shared)
    this.markAsSent(sends)
  }

  /** Sets the bits of these messages in `next`, which grows if a message is new. */
  private markAsSent(messages: readonly Message[]): void {
    for (const message of messages) {
      const id = this.messages.cachedNumber(message)
      // The message's bit is number `id % 32` of the integer `id / 32` after the slots.
      const word = this.slotCount + (id >>> 5)
      if (word >= this.next.length) this.next = widened(this.next, word + 1)
      this.next[word] = (this.next[word] ?? 0) | (1 << (id & 31))
    }
  }

  /**
   * For symmetry reduction, which treats states as one if they differ only by a renaming of the processes, such as
   * swapping 0 and 1. Turns a renaming that works on the model's values into one that works on their IDs.
   */
  renamingOfIds(renaming: ModelRenaming<Process, Shared, Message>): Renaming {
    const { sharedSlot } = this
    return {
      // Where the content of a slot moves. `renaming.number` returns a process's new index.
      slot: (slot) => (slot === sharedSlot ? sharedSlot : renaming.number(slot)),
      // The new ID of the value in a slot. The value changes too, because it may mention processes.
      component: (id, slot) =>
        slot === sharedSlot
          ? this.shared.number(renaming.shared(this.shared.value(id)))
          : this.processes.number(renaming.process(this.processes.value(id))),
      // The new ID of a message.
      item: (id) => this.messages.number(renaming.message(this.messages.value(id))),
    }
  }
}
