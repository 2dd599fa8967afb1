import { present } from '../core/index.ts'
import { keyBytes, keyText } from './key-text.ts'
import type { KeyText } from './key-text.ts'
import type { KeyId, Place } from './key.ts'

/*
 * A record: the place of the newest change (f64), how many changes the key had (u32), its length (u31) and whether it
 * exists (the highest bit), its bytes.
 */
const headUnits = 2
const existsBit = 0x8000_0000
/** A longer key is kept as a string. */
const inlineMax = 1024

const chunkBits = 17
const unitsPerChunk = 2 ** chunkBits
const inChunk = unitsPerChunk - 1
const unitsAtFirst = 64

/** A part of the memory, as three views of the same bytes. */
class Chunk {
  readonly bytes: Uint8Array
  readonly words: Uint32Array
  readonly numbers: Float64Array

  constructor(units: number) {
    this.numbers = new Float64Array(units)
    this.words = new Uint32Array(this.numbers.buffer)
    this.bytes = new Uint8Array(this.numbers.buffer)
  }
}

/**
 * The records of all keys, outside of V8's heap: as objects, a million keys would hold up every collection of it. The
 * memory of a removed key goes to the next one that takes as much.
 */
export class KeyTable {
  private readonly chunks: Chunk[] = [new Chunk(unitsAtFirst)]
  /** The first unit of the last chunk that no record has had. No key has the id 0. */
  private used = 1
  /** By their size in units, the last record that was removed; each begins with the id of the one before. */
  private readonly removed: KeyId[] = []
  private readonly long = new Map<KeyId, KeyText>()
  /** How many keys are in it. */
  size = 0
  /** The lengths of the keys that are kept as strings, together. */
  longBytes = 0

  get longCount(): number {
    return this.long.size
  }

  private chunkOf(key: KeyId): Chunk {
    return present(this.chunks[key >>> chunkBits], 'a key has a record')
  }

  /** Adds a key that is not in the table, without changes. */
  add(key: Uint8Array): KeyId {
    const units = unitsFor(key.length)
    const reused = this.removed[units] ?? 0
    const id = reused === 0 ? this.allocate(units) : reused
    const chunk = this.chunkOf(id)
    const at = id & inChunk
    if (reused !== 0) this.removed[units] = chunk.numbers[at] ?? 0
    chunk.numbers[at] = 0
    chunk.words[2 * at + 2] = 0
    chunk.words[2 * at + 3] = key.length
    if (key.length > inlineMax) this.long.set(id, keyText(key))
    else for (let i = 0, to = 8 * (at + headUnits); i < key.length; i++) chunk.bytes[to + i] = key[i] ?? 0
    if (key.length > inlineMax) this.longBytes += key.length
    this.size++
    return id
  }

  private allocate(units: number): KeyId {
    let last = this.chunks.length - 1
    const { numbers } = present(this.chunks[last], 'a table has a last chunk')
    if (this.used + units > numbers.length) {
      if (numbers.length < unitsPerChunk) {
        const larger = new Chunk(Math.min(unitsPerChunk, Math.max(2 * numbers.length, this.used + units)))
        larger.numbers.set(numbers)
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

  /** The key's id and record may be another's from now on. */
  remove(key: KeyId): void {
    const chunk = this.chunkOf(key)
    const at = key & inChunk
    const units = unitsFor(this.length(key))
    if (this.long.delete(key)) this.longBytes -= this.length(key)
    chunk.numbers[at] = this.removed[units] ?? 0
    // No key is empty, so no key has this record.
    chunk.words[2 * at + 3] = 0
    while (this.removed.length < units) this.removed.push(0)
    this.removed[units] = key
    this.size--
  }

  /** A change has its place; `exists`: it did not delete the key. Returns how many changes there were before. */
  push(key: KeyId, place: Place, exists: boolean): number {
    const { numbers, words } = this.chunkOf(key)
    const at = key & inChunk
    const changes = words[2 * at + 2] ?? 0
    numbers[at] = place
    words[2 * at + 2] = changes + 1
    const length = (words[2 * at + 3] ?? 0) & ~existsBit
    words[2 * at + 3] = exists ? length | existsBit : length
    return changes
  }

  /** The newest change; 0: there is none yet. */
  newest(key: KeyId): Place {
    return this.chunkOf(key).numbers[key & inChunk] ?? 0
  }

  /** Whether the key exists now: its newest change did not delete it. */
  exists(key: KeyId): boolean {
    return ((this.chunkOf(key).words[2 * (key & inChunk) + 3] ?? 0) & existsBit) !== 0
  }

  /** The change with the key's present value; 0: the key does not exist. */
  current(key: KeyId): Place {
    return key !== 0 && this.exists(key) ? this.newest(key) : 0
  }

  /** In bytes. */
  length(key: KeyId): number {
    return (this.chunkOf(key).words[2 * (key & inChunk) + 3] ?? 0) & ~existsBit
  }

  /** A view, which is valid only until the store changes. */
  view(key: KeyId): Uint8Array {
    const length = this.length(key)
    if (length > inlineMax) return keyBytes(present(this.long.get(key), 'a long key has a string'))
    const from = 8 * ((key & inChunk) + headUnits)
    return this.chunkOf(key).bytes.subarray(from, from + length)
  }

  text(key: KeyId): KeyText {
    return this.long.get(key) ?? keyText(this.view(key))
  }

  /** -1: the key has ended before. */
  byteAt(key: KeyId, index: number): number {
    const { bytes, words } = this.chunkOf(key)
    const at = key & inChunk
    const length = (words[2 * at + 3] ?? 0) & ~existsBit
    if (index >= length) return -1
    if (length > inlineMax) return present(this.long.get(key), 'a long key has a string').charCodeAt(index)
    return bytes[8 * (at + headUnits) + index] ?? 0
  }

  /** Whether the id is that of this key. It may be free. */
  has(key: KeyId, wanted: Uint8Array): boolean {
    const { bytes, words } = this.chunkOf(key)
    const at = key & inChunk
    const length = (words[2 * at + 3] ?? 0) & ~existsBit
    if (length !== wanted.length) return false
    if (length > inlineMax) return this.long.get(key) === keyText(wanted)
    const from = 8 * (at + headUnits)
    for (let i = 0; i < length; i++) if (bytes[from + i] !== wanted[i]) return false
    return true
  }

  /** Negative: the key comes before `text`; 0: it is this key. */
  compare(key: KeyId, text: KeyText): number {
    const { bytes, words } = this.chunkOf(key)
    const at = key & inChunk
    const length = (words[2 * at + 3] ?? 0) & ~existsBit
    if (length > inlineMax) {
      const long = present(this.long.get(key), 'a long key has a string')
      return long < text ? -1 : Number(long > text)
    }
    const from = 8 * (at + headUnits)
    const common = length < text.length ? length : text.length
    for (let i = 0; i < common; i++) {
      const difference = (bytes[from + i] ?? 0) - text.charCodeAt(i)
      if (difference !== 0) return difference
    }
    return length - text.length
  }
}

function unitsFor(length: number): number {
  return headUnits + (length > inlineMax ? 0 : Math.ceil(length / 8))
}
