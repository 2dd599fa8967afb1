import { assert, present } from '../core/index.ts'
import { LimitReached } from './limits.ts'
import type { Meter } from './limits.ts'
import { mix } from './states.ts'

/**
 * A bit set of call numbers. A search places calls roughly in order, so the set begins with full words and ends with
 * empty ones. `low` and `high` delimit the words between them.
 */
export class CallSet {
  readonly words: Int32Array
  /** The index of the first word that is not full. */
  low = 0
  /** The index of the last word that is not empty. */
  high = -1

  constructor(size: number) {
    this.words = new Int32Array(Math.ceil(size / 32))
  }

  has(i: number): boolean {
    return (((this.words[i >>> 5] ?? 0) >>> (i & 31)) & 1) === 1
  }

  add(i: number): void {
    const word = i >>> 5
    this.words[word] = (this.words[word] ?? 0) | (1 << (i & 31))
    if (word > this.high) this.high = word
    // A word with all 32 bits set equals -1.
    while (this.words[this.low] === -1) this.low++
  }

  delete(i: number): void {
    const word = i >>> 5
    this.words[word] = (this.words[word] ?? 0) & ~(1 << (i & 31))
    if (word < this.low) this.low = word
    while (this.high >= 0 && this.words[this.high] === 0) this.high--
  }
}

const chunkWords = 1 << 16

/**
 * Lowe's cache (2017) of the configurations that a linearizability search has visited, so that it explores none twice.
 * A configuration is a model state, with the calls that were placed to reach it: _known_ calls, which completed, and
 * calls with an _unknown_ outcome. A configuration subsumes those that differ only by placing more unknown calls.
 * Comparisons are exact, never by hash alone.
 *
 * A hash table points to one entry for each pair of a state and known calls. Each entry has a linked list of the sets
 * of unknown calls that it was reached with. Both are stored in chunks of integers, and a _place_ is a position in
 * those:
 *
 * ```text
 * entry:  place of the first set, or -1 | state | index of the first word | word count | words of the known calls…
 * set:    place of the next set, or -1 | words of the unknown calls…
 * ```
 *
 * An entry omits the leading words that are full, and the trailing words that are empty.
 */
export class Visited {
  private readonly meter: Meter
  private readonly unknownWords: number
  private readonly chunks: Int32Array[] = []
  private readonly chunkLength: number
  /** The number of words that are in use in the last chunk. */
  private used: number
  /** An open-addressing table of pairs: the hash, and the entry's place plus 1, which is 0 in an empty slot. */
  private slots = new Int32Array(2 * 256)
  private count = 0

  constructor(knownWords: number, unknownWords: number, meter: Meter) {
    this.meter = meter
    this.unknownWords = unknownWords
    // A power of two, so that a place splits into chunk and offset. It must hold any entry or set, with its header.
    let length = chunkWords
    while (length < knownWords + unknownWords + 8) length *= 2
    this.chunkLength = length
    // There is no chunk yet. Counting it as full makes the first allocation create one.
    this.used = length
    meter.take(this.slots.byteLength)
  }

  /**
   * Records a configuration. Returns true if it is new, and false if it is known or subsumed. `hash` is that of
   * `known`.
   */
  add(known: CallSet, hash: number, unknown: CallSet, state: number): boolean {
    const mask = this.slots.length / 2 - 1
    const entryHash = mix(hash ^ Math.imul(state + 1, 0x9e3779b1)) | 0
    let slot = entryHash & mask
    for (;;) {
      const place = (this.slots[2 * slot + 1] ?? 0) - 1
      if (place < 0) break
      if (this.slots[2 * slot] === entryHash && this.isEntry(place, known, state)) return this.addTo(place, unknown)
      slot = (slot + 1) & mask
    }

    this.slots[2 * slot] = entryHash
    this.slots[2 * slot + 1] = this.append(known, unknown, state) + 1
    this.count++
    // The table, which has two integers per slot, grows when it is two thirds full.
    if (3 * this.count > this.slots.length) this.grow()
    return true
  }

  /** Whether the entry at `place` has this state and these known calls. The offsets follow the layout above. */
  private isEntry(place: number, { words, low, high }: CallSet, state: number): boolean {
    const chunk = this.chunkOf(place)
    const at = place & (this.chunkLength - 1)
    const length = Math.max(0, high - low + 1)
    if (chunk[at + 1] !== state || chunk[at + 2] !== low || chunk[at + 3] !== length) return false
    for (let i = 0; i < length; i++) if (chunk[at + 4 + i] !== words[low + i]) return false
    return true
  }

  /** Adds a set of unknown calls to an entry and returns true, unless the entry already has a subset of it. */
  private addTo(place: number, unknown: CallSet): boolean {
    if (this.unknownWords === 0) return false

    const entry = this.chunkOf(place)
    const head = place & (this.chunkLength - 1)
    for (let set = entry[head] ?? -1; set >= 0;) {
      const chunk = this.chunkOf(set)
      const at = set & (this.chunkLength - 1)
      if (this.isSubset(chunk, at, unknown)) return false
      set = chunk[at] ?? -1
    }
    entry[head] = this.appendSet(unknown, entry[head] ?? -1)
    return true
  }

  /** Whether the set that is stored at `at` is a subset of `unknown`. */
  private isSubset(chunk: Int32Array, at: number, unknown: CallSet): boolean {
    for (let i = 0; i < this.unknownWords; i++)
      if (((chunk[at + 1 + i] ?? 0) & ~(unknown.words[i] ?? 0)) !== 0) return false
    return true
  }

  private append({ words, low, high }: CallSet, unknown: CallSet, state: number): number {
    const set = this.unknownWords === 0 ? -1 : this.appendSet(unknown, -1)
    const length = Math.max(0, high - low + 1)
    const place = this.allocate(4 + length)
    const chunk = this.chunkOf(place)
    const at = place & (this.chunkLength - 1)
    chunk[at] = set
    chunk[at + 1] = state
    chunk[at + 2] = low
    chunk[at + 3] = length
    for (let i = 0; i < length; i++) chunk[at + 4 + i] = words[low + i] ?? 0
    return place
  }

  private appendSet(unknown: CallSet, next: number): number {
    const place = this.allocate(1 + this.unknownWords)
    const chunk = this.chunkOf(place)
    const at = place & (this.chunkLength - 1)
    chunk[at] = next
    chunk.set(unknown.words, at + 1)
    return place
  }

  /** Reserves consecutive words in one chunk, and returns their place. */
  private allocate(words: number): number {
    assert(words <= this.chunkLength, 'an entry must fit into a chunk')
    if (this.used + words > this.chunkLength) {
      // A place must fit into 31 bits.
      if ((this.chunks.length + 1) * this.chunkLength > 0x7fff_ffff) throw new LimitReached('memory')
      // Most histories need little of their first chunk, so it begins small.
      const length = this.chunks.length === 0 ? Math.min(this.chunkLength, 512) : this.chunkLength
      this.meter.take(4 * length)
      this.chunks.push(new Int32Array(length))
      this.used = 0
    }

    const place = (this.chunks.length - 1) * this.chunkLength + this.used
    this.used += words
    if (this.chunks.length === 1) this.growFirst()
    return place
  }

  private growFirst(): void {
    const first = present(this.chunks[0], 'the first chunk must exist')
    if (this.used <= first.length) return

    let { length } = first
    while (length < this.used) length *= 2
    this.meter.take(4 * length)
    const larger = new Int32Array(length)
    larger.set(first)
    this.chunks[0] = larger
    this.meter.release(first.byteLength)
  }

  private chunkOf(place: number): Int32Array {
    return present(this.chunks[Math.floor(place / this.chunkLength)], 'a position must be inside a chunk')
  }

  private grow(): void {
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
