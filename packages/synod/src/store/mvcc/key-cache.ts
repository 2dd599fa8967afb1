import type { KeyTable } from './key-table.ts'
import type { KeyId } from '../key.ts'

/*
 * The table is an array of 32-bit words, divided into buckets. A bucket fills one CPU cache line:
 *
 *     words 0 to 13    seven slots, each with a key's ID (0 if the slot is free) and its hash
 *     word 14          a bitmap of the hash classes that the bucket has evicted (see `classBitOf`)
 *     word 15          the number of evictions, which selects the slot to evict next
 */
const wordsPerBucket = 16
const slotsPerBucket = 7
const slotWords = 2 * slotsPerBucket
const evictedClassesWord = slotWords
const evictionCountWord = slotWords + 1

/** The average load at which the cache grows. One bucket in twenty then overflows. A key costs 16 to 32 bytes. */
const keysPerBucket = 4
/** Buckets migrated per insertion while the cache grows. Until all are migrated, it uses 50% more memory. */
const bucketsMovedPerInsertion = 8

/**
 * A hash table from a key's bytes to its ID, which `KeyIndex` tries before the tree. It finds most keys in two memory
 * accesses, where the tree needs dozens.
 *
 * A full bucket evicts an ID, and remembers the class of its hash (the top five bits). From then on, a miss in that
 * bucket and class falls back to the tree. Deliberate hash collisions therefore cost no more than a tree search. The
 * cache never affects the store's results.
 */
export class KeyCache {
  private readonly table: KeyTable
  private words = new Uint32Array(wordsPerBucket)
  /** While the cache grows, the old table of half the size. Its first `moved` buckets are already in `words`. */
  private oldWords: Uint32Array | undefined
  private moved = 0

  constructor(table: KeyTable) {
    this.table = table
  }

  /** Returns the key's ID, 0 if the store does not have the key, or undefined if the tree must be searched. */
  find(key: Uint8Array, hash: number): KeyId | undefined {
    const words = this.wordsFor(hash)
    const bucket = bucketOf(words, hash)
    for (let at = bucket; at < bucket + slotWords; at += 2) {
      if (words[at + 1] !== hash) continue
      const id = words[at] ?? 0
      if (id !== 0 && this.table.has(id, key)) return id
    }

    // The miss proves that the key is absent, unless the bucket has evicted a key of the same class.
    const evictedClasses = words[bucket + evictedClassesWord] ?? 0
    const isCertainlyAbsent = (evictedClasses & classBitOf(hash)) === 0
    return isCertainlyAbsent ? 0 : undefined
  }

  /**
   * Prefetches the bucket for this hash into the CPU cache, by reading its first and last words. It has no branch that
   * would wait for the load. The result means nothing: the caller keeps it only so that V8 cannot remove the reads.
   */
  firstIn(hash: number): number {
    const words = this.wordsFor(hash)
    const bucket = bucketOf(words, hash)
    return (words[bucket] ?? 0) ^ (words[bucket + evictionCountWord] ?? 0)
  }

  /** For prefetching: returns an ID with this hash without comparing the key's bytes, or 0 if there is none. */
  guess(hash: number): KeyId {
    const words = this.wordsFor(hash)
    const bucket = bucketOf(words, hash)
    for (let at = bucket; at < bucket + slotWords; at += 2) if (words[at + 1] === hash) return words[at] ?? 0
    return 0
  }

  /**
   * Adds a key that is new to the store, or that only the tree found. Returns the evicted ID, or 0 if there is none.
   */
  keep(id: KeyId, hash: number): KeyId {
    this.grow()
    const words = this.wordsFor(hash)
    return putInBucket(words, bucketOf(words, hash), id, hash)
  }

  /** Frees the slot that holds this ID, if the cache has it. */
  drop(id: KeyId, hash: number): void {
    const words = this.wordsFor(hash)
    const bucket = bucketOf(words, hash)
    for (let at = bucket; at < bucket + slotWords; at += 2) if (words[at] === id) words[at] = 0
  }

  /** Rehashing everything at once would stall the store, so each insertion migrates a few buckets. */
  private grow(): void {
    const { oldWords } = this
    if (oldWords === undefined) {
      // This is `keys <= buckets * keysPerBucket`, with both sides multiplied by `wordsPerBucket`.
      const hasCapacity = this.table.size * wordsPerBucket <= this.words.length * keysPerBucket
      if (hasCapacity) return

      this.oldWords = this.words
      this.moved = 0
      this.words = new Uint32Array(2 * this.words.length)
      return
    }

    for (let i = 0; i < bucketsMovedPerInsertion && this.oldWords !== undefined; i++) this.moveBucket(oldWords)
  }

  private moveBucket(oldWords: Uint32Array): void {
    const bucket = this.moved * wordsPerBucket

    // The bucket splits into two, and either may be the home of a key that it has evicted.
    const evictedClasses = oldWords[bucket + evictedClassesWord] ?? 0
    this.words[bucket + evictedClassesWord] = evictedClasses
    this.words[bucket + oldWords.length + evictedClassesWord] = evictedClasses

    for (let at = bucket; at < bucket + slotWords; at += 2) {
      const hash = oldWords[at + 1] ?? 0
      if (oldWords[at] !== 0) putInBucket(this.words, bucketOf(this.words, hash), oldWords[at] ?? 0, hash)
    }

    this.moved++
    if (this.moved * wordsPerBucket === oldWords.length) this.oldWords = undefined
  }

  /** The table that has the bucket for this hash: the old one, until that bucket has been migrated. */
  private wordsFor(hash: number): Uint32Array {
    const { oldWords } = this
    return oldWords !== undefined && bucketOf(oldWords, hash) >= this.moved * wordsPerBucket ? oldWords : this.words
  }
}

/** The index of the bucket's first word. */
function bucketOf(words: Uint32Array, hash: number): number {
  return (hash * wordsPerBucket) & (words.length - 1)
}

/** The hash's class, as one of 32 bits. It comes from the highest bits, because the lowest select the bucket. */
function classBitOf(hash: number): number {
  return 1 << (hash >>> 27)
}

/** Puts an ID into a free slot of the bucket, or else evicts the slots in turn. Returns the evicted ID, or 0. */
function putInBucket(words: Uint32Array, bucket: number, id: KeyId, hash: number): KeyId {
  let to = bucket
  while (to < bucket + slotWords && words[to] !== 0) to += 2

  const isFull = to === bucket + slotWords
  if (isFull) {
    const evictions = words[bucket + evictionCountWord] ?? 0
    words[bucket + evictionCountWord] = evictions + 1
    to = bucket + 2 * (evictions % slotsPerBucket)
    words[bucket + evictedClassesWord] = (words[bucket + evictedClassesWord] ?? 0) | classBitOf(words[to + 1] ?? 0)
  }

  const replaced = words[to] ?? 0
  words[to] = id
  words[to + 1] = hash
  return replaced
}

/** FNV-1a with an extra mixing step, because the lowest bits select the bucket. */
export function hashOf(bytes: Uint8Array): number {
  let hash = 0x811c_9dc5
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ (bytes[i] ?? 0), 0x0100_0193)
  return (hash ^ (hash >>> 15)) >>> 0
}
