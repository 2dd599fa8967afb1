import { present } from '../../core/index.ts'
import { keyBytes, keyText } from './key-text.ts'
import type { KeyText } from './key-text.ts'
import type { KeyId, Place } from '../key.ts'

/*
 * Each key has a record: a head of three 32-bit words, followed by the key's bytes. A place is the position of a change
 * in the revision log.
 *
 *     word 0    the low 32 bits of the newest change's place
 *     word 1    the number of changes to the key
 *     word 2    the high 20 bits of the place, whether the key exists (1 bit), and its length (the lowest 11 bits)
 */
const headBytes = 12
const placeShift = 12
const existsBit = 0x800
const lengthBits = 0x7ff
/** Longer keys are stored as strings, and their records have all `lengthBits` set. */
const inlineMax = 1024

/*
 * Records are aligned to units of eight bytes (two words), and stored in chunks. A key's ID is the address of its
 * record: the low 17 bits are its first unit within the chunk, and the higher bits are the chunk's number.
 */
const chunkBits = 17
const unitsPerChunk = 2 ** chunkBits
const unitMask = unitsPerChunk - 1
/** The initial size of the first chunk. */
const unitsAtFirst = 64

/** A block of memory, with two views of the same bytes. */
class Chunk {
  readonly bytes: Uint8Array
  readonly words: Uint32Array

  constructor(units: number) {
    this.words = new Uint32Array(2 * units)
    this.bytes = new Uint8Array(this.words.buffer)
  }
}

/**
 * The records of all keys, stored outside V8's heap, where a million objects would slow down every garbage collection.
 * A record has the key's bytes and the place (the position in the revision log) of its newest change. `KeyIndex` finds
 * a record's ID by the bytes. A removed key's record is reused for the next key of the same size.
 */
export class KeyTable {
  private readonly chunks: Chunk[] = [new Chunk(unitsAtFirst)]
  /** The first unused unit in the last chunk. It starts at 1, because 0 is not a valid ID. */
  private used = 1
  /** The heads of the free lists, by record size in units. Each free record starts with the ID of the next. */
  private readonly freeLists: KeyId[] = []
  /** The keys that are too long for a record. */
  private readonly long = new Map<KeyId, KeyText>()
  /** The number of keys. */
  size = 0
  /** The total length of the keys that are stored as strings. */
  longBytes = 0
  /** Prevents V8 from optimizing away the reads in `prefetch`. */
  prefetched = 0

  /** The number of keys that are stored as strings. */
  get longCount(): number {
    return this.long.size
  }

  private chunkOf(key: KeyId): Chunk {
    return present(this.chunks[key >>> chunkBits], 'a key has a record')
  }

  /** Adds a key that is not in the table yet. It starts with no changes. */
  add(key: Uint8Array): KeyId {
    const units = unitsFor(key.length)
    const reused = this.freeLists[units] ?? 0
    const id = reused === 0 ? this.allocate(units) : reused
    const chunk = this.chunkOf(id)
    const unit = id & unitMask
    if (reused !== 0) this.freeLists[units] = chunk.words[2 * unit] ?? 0

    const isLong = key.length > inlineMax
    chunk.words[2 * unit] = 0
    chunk.words[2 * unit + 1] = 0
    chunk.words[2 * unit + 2] = isLong ? lengthBits : key.length
    if (isLong) {
      this.long.set(id, keyText(key))
      this.longBytes += key.length
    } else {
      const start = 8 * unit + headBytes
      for (let i = 0; i < key.length; i++) chunk.bytes[start + i] = key[i] ?? 0
    }

    this.size++
    return id
  }

  /** Takes unused units from the last chunk. The first chunk starts small, and grows until it has the full size. */
  private allocate(units: number): KeyId {
    let last = this.chunks.length - 1
    const { words } = present(this.chunks[last], 'a table has a last chunk')
    const capacity = words.length / 2
    if (this.used + units > capacity) {
      if (capacity < unitsPerChunk) {
        const larger = new Chunk(Math.min(unitsPerChunk, Math.max(2 * capacity, this.used + units)))
        larger.words.set(words)
        this.chunks[last] = larger
      } else {
        this.chunks.push(new Chunk(unitsPerChunk))
        this.used = 0
        last++
      }
    }

    const key = last * unitsPerChunk + this.used
    this.used += units
    return key
  }

  /** Frees the key's record. Its ID may be reused for another key. */
  remove(key: KeyId): void {
    const chunk = this.chunkOf(key)
    const unit = key & unitMask
    const length = this.length(key)
    const units = unitsFor(length)
    if (this.long.delete(key)) this.longBytes -= length

    // Put the record at the head of the free list for its size.
    chunk.words[2 * unit] = this.freeLists[units] ?? 0
    // Keys are never empty, so a length of 0 matches no key.
    chunk.words[2 * unit + 2] = 0
    // Sizes that have no list yet get an empty one, so that the array has no holes.
    while (this.freeLists.length < units) this.freeLists.push(0)
    this.freeLists[units] = key
    this.size--
  }

  /** Records the key's newest change. `exists` is false for a deletion. Returns the number of earlier changes. */
  push(key: KeyId, place: Place, exists: boolean): number {
    const { words } = this.chunkOf(key)
    const word = 2 * (key & unitMask)
    const changes = words[word + 1] ?? 0
    const high = Math.floor(place / 2 ** 32)

    // The typed array keeps only the low 32 bits of `place`.
    words[word] = place
    words[word + 1] = changes + 1
    words[word + 2] = (high << placeShift) | (exists ? existsBit : 0) | ((words[word + 2] ?? 0) & lengthBits)
    return changes
  }

  /** Loads the record into the CPU caches, up to about the end of a short key. See `prefetch.ts`. */
  prefetch(key: KeyId): void {
    const { words } = this.chunkOf(key)
    const word = 2 * (key & unitMask)
    this.prefetched ^= (words[word] ?? 0) ^ (words[Math.min(word + 7, words.length - 1)] ?? 0)
  }

  /** The key's newest change, or 0 if it has none yet. */
  newest(key: KeyId): Place {
    const { words } = this.chunkOf(key)
    const word = 2 * (key & unitMask)
    const high = (words[word + 2] ?? 0) >>> placeShift
    // Avoiding the multiplication lets V8 keep a small place as an integer.
    return high === 0 ? (words[word] ?? 0) : high * 2 ** 32 + (words[word] ?? 0)
  }

  /** Whether the key exists now, meaning that its newest change is not a deletion. */
  exists(key: KeyId): boolean {
    return ((this.chunkOf(key).words[2 * (key & unitMask) + 2] ?? 0) & existsBit) !== 0
  }

  /** The change that holds the key's current value, or 0 if the key does not exist. */
  current(key: KeyId): Place {
    return key !== 0 && this.exists(key) ? this.newest(key) : 0
  }

  /** The key's length in bytes. */
  length(key: KeyId): number {
    const length = (this.chunkOf(key).words[2 * (key & unitMask) + 2] ?? 0) & lengthBits
    return length > inlineMax ? this.longText(key).length : length
  }

  private longText(key: KeyId): KeyText {
    return present(this.long.get(key), 'a long key has a string')
  }

  /** The key's bytes, as a view that is valid only until the store changes. */
  view(key: KeyId): Uint8Array {
    const length = this.length(key)
    if (length > inlineMax) return keyBytes(this.longText(key))
    const from = 8 * (key & unitMask) + headBytes
    return this.chunkOf(key).bytes.subarray(from, from + length)
  }

  text(key: KeyId): KeyText {
    return this.long.get(key) ?? keyText(this.view(key))
  }

  /** The key's byte at `index`, or -1 past the end of the key. */
  byteAt(key: KeyId, index: number): number {
    const { bytes, words } = this.chunkOf(key)
    const unit = key & unitMask
    const length = (words[2 * unit + 2] ?? 0) & lengthBits
    if (length <= inlineMax) return index < length ? (bytes[8 * unit + headBytes + index] ?? 0) : -1
    const long = this.longText(key)
    return index < long.length ? long.charCodeAt(index) : -1
  }

  /** Whether the ID belongs to the key `wanted`. The ID may refer to a freed record. */
  has(key: KeyId, wanted: Uint8Array): boolean {
    const { bytes, words } = this.chunkOf(key)
    const unit = key & unitMask
    const length = (words[2 * unit + 2] ?? 0) & lengthBits
    if (length > inlineMax) return this.longText(key) === keyText(wanted)

    if (length !== wanted.length) return false
    const from = 8 * unit + headBytes
    for (let i = 0; i < length; i++) if (bytes[from + i] !== wanted[i]) return false
    return true
  }

  /** Returns a negative number if the key sorts before `text`, 0 if they are equal, and a positive number otherwise. */
  compare(key: KeyId, text: KeyText): number {
    const { bytes, words } = this.chunkOf(key)
    const unit = key & unitMask
    const length = (words[2 * unit + 2] ?? 0) & lengthBits
    if (length > inlineMax) {
      const long = this.longText(key)
      return long < text ? -1 : Number(long > text)
    }

    const from = 8 * unit + headBytes
    const common = length < text.length ? length : text.length
    for (let i = 0; i < common; i++) {
      const difference = (bytes[from + i] ?? 0) - text.charCodeAt(i)
      if (difference !== 0) return difference
    }
    return length - text.length
  }
}

/** The size of a record for a key of this length, in units of eight bytes. A long key's record has only the head. */
function unitsFor(length: number): number {
  return Math.ceil((headBytes + (length > inlineMax ? 0 : length)) / 8)
}
