import { present } from '../../core/index.ts'
import { keyBytes, keyText } from './key-text.ts'
import type { KeyText } from './key-text.ts'
import type { KeyId, Place } from '../key.ts'

/*
 * Each key has a _record_: a head of three 32-bit words, followed by the key's bytes. The head points to the key's
 * newest change, by that change's _place_ (its position in the revision log), which needs more than 32 bits.
 *
 *     word 0    the low 32 bits of the place
 *     word 1    the number of changes to the key
 *     word 2    bits 12 to 31: the high bits of the place; bit 11: whether the key exists; bits 0 to 10: its length
 */
const headBytes = 12
const placeShift = 12
const existsBit = 0x800
const lengthMask = 0x7ff
/**
 * A key of more bytes than this is _long_, and is stored as a string outside its record. Its length field then holds
 * `lengthMask` (2,047) instead of its real length. So a length field above `inlineMax` always means a long key.
 */
const inlineMax = 1024

/*
 * Records are stored in chunks of memory, and are aligned to _units_ of two words (eight bytes). A key's ID is the
 * address of its record: the high bits are the number of the chunk, and the low 17 bits are the record's first unit in
 * that chunk.
 *
 * For example, the record of the key "foo" has 12 + 3 bytes, which is two units. If it begins at unit 10 of chunk 1:
 *
 *     its ID (`key`)    (1 << 17) + 10
 *     its `unit`        key & unitMask = 10
 *     its head          the chunk's words 20 to 22, from 2 * unit on
 *     "foo"             the chunk's bytes 92 to 94, from 8 * unit + 12 on
 *
 * So the frequent expression `words[2 * unit + 2] & lengthMask` reads the length field in word 2 of the head.
 */
const chunkBits = 17
const unitsPerChunk = 2 ** chunkBits
const unitMask = unitsPerChunk - 1
/** The first chunk starts with this size, so that a small store uses little memory. */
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
 * The records of all keys. They are stored in typed arrays, because a million objects would slow down every garbage
 * collection. The table looks keys up by ID only. `KeyIndex` finds the ID for given bytes.
 *
 * In the methods, `key` is therefore an ID. A `KeyText` is a key as a string, with one character for each byte.
 */
export class KeyTable {
  private readonly chunks: Chunk[] = [new Chunk(unitsAtFirst)]
  /** The first unused unit in the last chunk. It starts at 1, because 0 is not a valid ID. */
  private used = 1
  /**
   * For each record size in units, the ID of the first free record of that size, or 0 if there is none. Word 0 of a
   * free record holds the ID of the next one.
   */
  private readonly freeLists: KeyId[] = []
  /** The keys that are too long for a record. */
  private readonly longKeys = new Map<KeyId, KeyText>()
  /** The number of keys. */
  size = 0
  /** The total length of the keys that are stored as strings. */
  longBytes = 0
  /** Receives the words that prefetching reads, only so that V8 cannot remove those reads as useless. */
  prefetched = 0

  /** The number of keys that are stored as strings. */
  get longCount(): number {
    return this.longKeys.size
  }

  private chunkOf(key: KeyId): Chunk {
    return present(this.chunks[key >>> chunkBits], 'a key has a record')
  }

  /** Adds a key that is not in the table yet. It starts with no changes. */
  add(bytes: Uint8Array): KeyId {
    // Reuse the first free record of the right size and take it off its list, or else allocate a new record.
    const units = unitsFor(bytes.length)
    const reused = this.freeLists[units] ?? 0
    const id = reused === 0 ? this.allocate(units) : reused
    const chunk = this.chunkOf(id)
    const unit = id & unitMask
    if (reused !== 0) this.freeLists[units] = chunk.words[2 * unit] ?? 0

    // Write the head. The key has no changes yet, so only its length is set.
    const isLong = bytes.length > inlineMax
    const word = 2 * unit
    chunk.words[word] = 0
    chunk.words[word + 1] = 0
    chunk.words[word + 2] = isLong ? lengthMask : bytes.length
    if (isLong) {
      this.longKeys.set(id, keyText(bytes))
      this.longBytes += bytes.length
    } else {
      const start = bytesStartOf(unit)
      for (let i = 0; i < bytes.length; i++) chunk.bytes[start + i] = bytes[i] ?? 0
    }

    this.size++
    return id
  }

  /** Takes unused units from the end of the last chunk, and returns their address. */
  private allocate(units: number): KeyId {
    this.makeRoomFor(units)

    const key = (this.chunks.length - 1) * unitsPerChunk + this.used
    this.used += units
    return key
  }

  /** If the last chunk lacks this many unused units, enlarges it, or adds a chunk if it already has the full size. */
  private makeRoomFor(units: number): void {
    const last = this.chunks.length - 1
    const { words } = present(this.chunks[last], 'a table has a last chunk')
    const capacity = words.length / 2
    if (this.used + units <= capacity) return

    if (capacity < unitsPerChunk) {
      const larger = new Chunk(Math.min(unitsPerChunk, Math.max(2 * capacity, this.used + units)))
      larger.words.set(words)
      this.chunks[last] = larger
    } else {
      this.chunks.push(new Chunk(unitsPerChunk))
      this.used = 0
    }
  }

  /** Frees the key's record. Its ID may be reused for another key. */
  remove(key: KeyId): void {
    const chunk = this.chunkOf(key)
    const unit = key & unitMask
    const length = this.length(key)
    const units = unitsFor(length)
    if (this.longKeys.delete(key)) this.longBytes -= length

    // Set the length to 0. No key is empty, so `has` then never matches this record.
    chunk.words[2 * unit + 2] = 0

    // Put the record at the head of the free list for its size. Smaller sizes that have no list yet get an empty one,
    // because V8 is slower with an array that has holes.
    chunk.words[2 * unit] = this.freeLists[units] ?? 0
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
    words[word + 2] = (high << placeShift) | (exists ? existsBit : 0) | ((words[word + 2] ?? 0) & lengthMask)
    return changes
  }

  /**
   * Loads the record into the CPU caches by reading its first and eighth words, which span a record with a short key.
   */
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

  /** The change that holds the key's current value, or 0 if the key does not exist. The ID may be 0, for "no key". */
  current(key: KeyId): Place {
    return key !== 0 && this.exists(key) ? this.newest(key) : 0
  }

  /** The key's length in bytes. */
  length(key: KeyId): number {
    const length = (this.chunkOf(key).words[2 * (key & unitMask) + 2] ?? 0) & lengthMask
    return length > inlineMax ? this.longText(key).length : length
  }

  private longText(key: KeyId): KeyText {
    return present(this.longKeys.get(key), 'a long key has a string')
  }

  /** The key's bytes, as a view that is valid only until the store changes. */
  view(key: KeyId): Uint8Array {
    const length = this.length(key)
    if (length > inlineMax) return keyBytes(this.longText(key))
    const from = bytesStartOf(key & unitMask)
    return this.chunkOf(key).bytes.subarray(from, from + length)
  }

  text(key: KeyId): KeyText {
    return this.longKeys.get(key) ?? keyText(this.view(key))
  }

  /** The key's byte at `index`, or -1 past the end of the key. */
  byteAt(key: KeyId, index: number): number {
    const { bytes, words } = this.chunkOf(key)
    const unit = key & unitMask
    const length = (words[2 * unit + 2] ?? 0) & lengthMask
    if (length <= inlineMax) return index < length ? (bytes[bytesStartOf(unit) + index] ?? 0) : -1

    const long = this.longText(key)
    return index < long.length ? long.charCodeAt(index) : -1
  }

  /** Whether the key with this ID has exactly the bytes `wanted`. False if the record has been freed. */
  has(key: KeyId, wanted: Uint8Array): boolean {
    const { bytes, words } = this.chunkOf(key)
    const unit = key & unitMask
    const length = (words[2 * unit + 2] ?? 0) & lengthMask
    if (length > inlineMax) return this.longText(key) === keyText(wanted)

    if (length !== wanted.length) return false
    const from = bytesStartOf(unit)
    for (let i = 0; i < length; i++) if (bytes[from + i] !== wanted[i]) return false
    return true
  }

  /** Returns a negative number if the key sorts before `text`, 0 if they are equal, and a positive number otherwise. */
  compare(key: KeyId, text: KeyText): number {
    const { bytes, words } = this.chunkOf(key)
    const unit = key & unitMask
    const length = (words[2 * unit + 2] ?? 0) & lengthMask
    if (length > inlineMax) {
      const long = this.longText(key)
      return long < text ? -1 : Number(long > text)
    }

    const from = bytesStartOf(unit)
    const common = length < text.length ? length : text.length
    for (let i = 0; i < common; i++) {
      const difference = (bytes[from + i] ?? 0) - text.charCodeAt(i)
      if (difference !== 0) return difference
    }
    return length - text.length
  }
}

/** The offset in a chunk's `bytes` at which the key of the record at `unit` begins. */
function bytesStartOf(unit: number): number {
  return 8 * unit + headBytes
}

/** The size of a record for a key of this length, in units of eight bytes. A long key's record has only the head. */
function unitsFor(length: number): number {
  return Math.ceil((headBytes + (length > inlineMax ? 0 : length)) / 8)
}
