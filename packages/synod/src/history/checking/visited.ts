import type { CallSet } from './call-set.ts'
import type { Meter } from '../limits.ts'
import { mix } from './states.ts'
import { WordArena } from './word-arena.ts'

// The offsets of an entry's fields. See the layout below. Offset 0 has no constant: the plain `chunk[offset]` is the
// address of an entry's first set, or of the set that follows a set.
const stateField = 1
const lowField = 2
const wordCountField = 3
/** The number of words at the start of an entry, before those of its calls. */
const entryHeaderWords = 4

/**
 * Remembers the _configurations_ that a linearizability search has visited, so that it explores none twice (Lowe 2017).
 * The search _places_ the clients' calls one by one, to find an order that explains their results. A configuration is
 * the model's state, with two sets of the calls placed so far: the _completed_ calls, and those with an _unknown_
 * outcome. Comparisons are exact, never by hash alone.
 *
 * An unknown call may be placed later or never. Suppose that the search has reached the same state and completed calls
 * twice: first with the unknown call x, and now with x and y. Nothing new can follow, because the first visit still had
 * y to spare. So a configuration is also skipped if an earlier one _covers_ it, with a subset of its unknown calls.
 *
 * A hash table points to one _entry_ for each pair of a state and completed calls. Each entry has a linked list of the
 * _sets_ of unknown calls that it was reached with. Both are stored as 32-bit words in an arena, and refer to each
 * other by their addresses there.
 *
 * ```text
 * offset  0                                1      2            3           4…
 * entry:  address of the first set, or -1  state  CallSet.low  word count  the mixed words of the completed calls
 * set:    address of the next set, or -1   all words of the unknown calls…
 * ```
 *
 * A `CallSet` is a bit set. Calls are placed roughly in order, so its words typically look like `full, full, mixed,
 * mixed, empty`. An entry stores only the _mixed_ words. `CallSet.low` and `high` are the indexes of the first and the
 * last of those, here 2 and 3.
 */
export class Visited {
  /** Counts the search's memory against its limit. */
  private readonly meter: Meter
  /** The length of a set of unknown calls, in words. It is 0 if the history has no such calls. */
  private readonly unknownWords: number
  /** Append-only memory in chunks. The word at an address is `chunkOf(address)[offsetOf(address)]`. */
  private readonly arena: WordArena
  /** The hash table, with linear probing. Each slot is two integers: a hash, and an address plus 1, or 0 if empty. */
  private slots = new Int32Array(2 * 256)
  /** The number of entries. */
  private count = 0

  constructor(completedWords: number, unknownWords: number, meter: Meter) {
    this.meter = meter
    this.unknownWords = unknownWords
    // The arena needs the size of the largest allocation. The 8 extra words cover the header of an entry or a set.
    this.arena = new WordArena(completedWords + unknownWords + 8, meter)
    meter.take(this.slots.byteLength)
  }

  /**
   * Records a configuration. Returns true if it has to be explored, and false if an earlier one covers it. `hash` is
   * the caller's hash of `completed`, and `state` is the state's ID.
   */
  add(completed: CallSet, hash: number, unknown: CallSet, state: number): boolean {
    // The number of slots is a power of two, so `& mask` wraps an index around.
    const mask = this.slots.length / 2 - 1
    // Multiplying by a large odd constant spreads the small state IDs over all 32 bits, before they join the hash.
    const entryHash = mix(hash ^ Math.imul(state + 1, 0x9e3779b1)) | 0
    let slot = entryHash & mask
    while (this.slots[2 * slot + 1] !== 0) {
      const address = (this.slots[2 * slot + 1] ?? 0) - 1
      if (this.slots[2 * slot] === entryHash && this.isEntry(address, completed, state))
        return this.addSetUnlessCovered(address, unknown)
      slot = (slot + 1) & mask
    }

    // The lookup has reached an empty slot, so the entry is new, and takes that slot.
    this.slots[2 * slot] = entryHash
    this.slots[2 * slot + 1] = this.appendEntry(completed, unknown, state) + 1
    this.count++
    const slotCount = this.slots.length / 2
    const isOverTwoThirdsFull = 3 * this.count > 2 * slotCount
    if (isOverTwoThirdsFull) this.growTable()
    return true
  }

  /** Whether the entry at `address` has this state and these completed calls. */
  private isEntry(address: number, { words, low, high }: CallSet, state: number): boolean {
    const chunk = this.arena.chunkOf(address)
    const offset = this.arena.offsetOf(address)
    const wordCount = Math.max(0, high - low + 1)
    if (chunk[offset + stateField] !== state) return false
    if (chunk[offset + lowField] !== low || chunk[offset + wordCountField] !== wordCount) return false
    for (let i = 0; i < wordCount; i++) if (chunk[offset + entryHeaderWords + i] !== words[low + i]) return false
    return true
  }

  /** Adds a set of unknown calls to an entry and returns true, unless the entry already has a subset of it. */
  private addSetUnlessCovered(address: number, unknown: CallSet): boolean {
    // Without unknown calls, the entry is the whole configuration, which was therefore visited.
    if (this.unknownWords === 0) return false

    const entryChunk = this.arena.chunkOf(address)
    const entryOffset = this.arena.offsetOf(address)
    let setAddress = entryChunk[entryOffset] ?? -1
    while (setAddress >= 0) {
      const chunk = this.arena.chunkOf(setAddress)
      const offset = this.arena.offsetOf(setAddress)
      if (this.isSubset(chunk, offset, unknown)) return false
      setAddress = chunk[offset] ?? -1
    }

    // The new set becomes the first in the entry's list.
    entryChunk[entryOffset] = this.appendSet(unknown, entryChunk[entryOffset] ?? -1)
    return true
  }

  /** Whether the set that is stored at `offset` is a subset of `unknown`. */
  private isSubset(chunk: Int32Array, offset: number, unknown: CallSet): boolean {
    // The set's words follow its link to the next set. `stored & ~given` has the calls that only the stored set has.
    for (let i = 0; i < this.unknownWords; i++)
      if (((chunk[offset + 1 + i] ?? 0) & ~(unknown.words[i] ?? 0)) !== 0) return false
    return true
  }

  /** Stores a new entry with its first set, and returns its address. */
  private appendEntry({ words, low, high }: CallSet, unknown: CallSet, state: number): number {
    const firstSetAddress = this.unknownWords === 0 ? -1 : this.appendSet(unknown, -1)
    const wordCount = Math.max(0, high - low + 1)
    const address = this.arena.allocate(entryHeaderWords + wordCount)
    const chunk = this.arena.chunkOf(address)
    const offset = this.arena.offsetOf(address)
    chunk[offset] = firstSetAddress
    chunk[offset + stateField] = state
    chunk[offset + lowField] = low
    chunk[offset + wordCountField] = wordCount
    for (let i = 0; i < wordCount; i++) chunk[offset + entryHeaderWords + i] = words[low + i] ?? 0
    return address
  }

  /** Stores a set that links to the set at the address `next`, and returns its own address. */
  private appendSet(unknown: CallSet, next: number): number {
    const address = this.arena.allocate(1 + this.unknownWords)
    const chunk = this.arena.chunkOf(address)
    const offset = this.arena.offsetOf(address)
    chunk[offset] = next
    chunk.set(unknown.words, offset + 1)
    return address
  }

  /** Doubles the hash table. Each used slot moves to the first free one for its stored hash. */
  private growTable(): void {
    const old = this.slots
    this.meter.take(2 * old.byteLength)
    this.slots = new Int32Array(2 * old.length)
    const mask = this.slots.length / 2 - 1
    for (let i = 0; i < old.length; i += 2) {
      if (old[i + 1] === 0) continue
      let slot = (old[i] ?? 0) & mask
      while (this.slots[2 * slot + 1] !== 0) slot = (slot + 1) & mask
      this.slots.set(old.subarray(i, i + 2), 2 * slot)
    }
    this.meter.release(old.byteLength)
  }
}
