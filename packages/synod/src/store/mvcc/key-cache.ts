import type { KeyTable } from './key-table.ts'
import type { KeyId } from '../key.ts'

/*
 * The cache is an array of 32-bit words, divided into buckets that each fill one CPU cache line. The lowest bits of a
 * key's hash select its bucket. The highest five bits put the hash into one of 32 _classes_. A bucket has these words:
 *
 *     words 0 to 13    seven slots of two words: a key's ID (0 if the slot is free), and then its hash
 *     word 14          one bit for each class, which is set once the bucket has evicted a key of that class
 *     word 15          the number of evictions, which selects the slot to evict next
 *
 * A variable named `bucket` or `slot` holds the array index of the first word of that bucket or slot.
 *
 * For example, in a cache of four buckets, the hash 0x18000006 selects bucket number 2, so `bucket` is 32, and its
 * slots begin at the indexes 32, 34, ..., 44. The hash has class 3. If no slot holds the key, bit 3 of word 46 decides
 * what the miss means: if it is clear, the store lacks the key, and if it is set, the key may have been evicted.
 */
const wordsPerBucket = 16
const slotsPerBucket = 7
const slotWords = 2 * slotsPerBucket
const evictedClassesWord = slotWords
const evictionCountWord = slotWords + 1

/**
 * The cache doubles when it has more than this many keys per bucket on average. At that load, one bucket in twenty
 * overflows. A key costs between 16 and 32 bytes.
 */
const keysPerBucket = 4
/** While the cache grows, each insertion moves this many buckets. Until all are moved, both arrays take up memory. */
const bucketsMovedPerInsertion = 8

/**
 * A hash table from a key's bytes to its ID. The store keeps all keys in a search tree, and tries this cache first. The
 * cache finds most keys in two memory accesses, where the tree needs dozens.
 *
 * A full bucket evicts a key to make room, so a miss does not always mean that the store lacks the key. If the bucket
 * has ever evicted a key of the same class, `find` tells the caller to search the tree. Keys that were chosen to
 * collide therefore cost no more than a tree search, and the cache never affects the store's results.
 */
export class KeyCache {
  /** The records of the keys, which have their bytes. */
  private readonly table: KeyTable
  private words = new Uint32Array(wordsPerBucket)
  /** While the cache grows, the previous array, which has half the size of `words`. */
  private oldWords: Uint32Array | undefined
  /** How many buckets of `oldWords`, counted from the first, have been moved to `words`. */
  private bucketsMoved = 0

  constructor(table: KeyTable) {
    this.table = table
  }

  /** Returns the key's ID, 0 if the store does not have the key, or undefined if the tree must be searched. */
  find(key: Uint8Array, hash: number): KeyId | undefined {
    const words = this.wordsFor(hash)
    const bucket = bucketOf(words, hash)
    for (let slot = bucket; slot < bucket + slotWords; slot += 2) {
      if (words[slot + 1] !== hash) continue
      const id = words[slot] ?? 0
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
    for (let slot = bucket; slot < bucket + slotWords; slot += 2) if (words[slot + 1] === hash) return words[slot] ?? 0
    return 0
  }

  /**
   * Adds a key that is new to the store, or that only the tree found. Returns the evicted ID, or 0 if there is none.
   */
  keep(id: KeyId, hash: number): KeyId {
    this.growStep()
    const words = this.wordsFor(hash)
    return putInBucket(words, bucketOf(words, hash), id, hash)
  }

  /** Frees the slot that holds this ID, if the cache has it. */
  drop(id: KeyId, hash: number): void {
    const words = this.wordsFor(hash)
    const bucket = bucketOf(words, hash)
    for (let slot = bucket; slot < bucket + slotWords; slot += 2) if (words[slot] === id) words[slot] = 0
  }

  /**
   * Starts to grow the cache if it is too full, or continues to do so. Moving all keys at once would stall the store,
   * so each call moves only a few buckets.
   */
  private growStep(): void {
    const { oldWords } = this
    if (oldWords === undefined) {
      const buckets = this.words.length / wordsPerBucket
      const hasCapacity = this.table.size <= buckets * keysPerBucket
      if (hasCapacity) return

      this.oldWords = this.words
      this.bucketsMoved = 0
      this.words = new Uint32Array(2 * this.words.length)
      return
    }

    for (let i = 0; i < bucketsMovedPerInsertion && this.oldWords !== undefined; i++) this.moveBucket(oldWords)
  }

  private moveBucket(oldWords: Uint32Array): void {
    const bucket = this.bucketsMoved * wordsPerBucket

    // In the larger array, the bucket splits into two: one at the same index, and one in the new upper half. A key that
    // was evicted may belong to either, so both inherit the evicted classes.
    const evictedClasses = oldWords[bucket + evictedClassesWord] ?? 0
    this.words[bucket + evictedClassesWord] = evictedClasses
    this.words[bucket + oldWords.length + evictedClassesWord] = evictedClasses

    for (let slot = bucket; slot < bucket + slotWords; slot += 2) {
      const hash = oldWords[slot + 1] ?? 0
      if (oldWords[slot] !== 0) putInBucket(this.words, bucketOf(this.words, hash), oldWords[slot] ?? 0, hash)
    }

    this.bucketsMoved++
    if (this.bucketsMoved * wordsPerBucket === oldWords.length) this.oldWords = undefined
  }

  /** The array that has the bucket for this hash: the old one, until that bucket has been moved. */
  private wordsFor(hash: number): Uint32Array {
    const { oldWords } = this
    return oldWords !== undefined && bucketOf(oldWords, hash) >= this.bucketsMoved * wordsPerBucket
      ? oldWords
      : this.words
  }
}

/** The index of the first word of this hash's bucket. The array's length is a power of two. */
function bucketOf(words: Uint32Array, hash: number): number {
  return (hash * wordsPerBucket) & (words.length - 1)
}

/** The bit that stands for this hash's class in a bucket's word of evicted classes. */
function classBitOf(hash: number): number {
  return 1 << (hash >>> 27)
}

/** Puts an ID into a free slot of the bucket, or else evicts the slots in turn. Returns the evicted ID, or 0. */
function putInBucket(words: Uint32Array, bucket: number, id: KeyId, hash: number): KeyId {
  let slot = bucket
  while (slot < bucket + slotWords && words[slot] !== 0) slot += 2

  const isFull = slot === bucket + slotWords
  if (isFull) {
    const evictions = words[bucket + evictionCountWord] ?? 0
    words[bucket + evictionCountWord] = evictions + 1
    slot = bucket + 2 * (evictions % slotsPerBucket)
    words[bucket + evictedClassesWord] = (words[bucket + evictedClassesWord] ?? 0) | classBitOf(words[slot + 1] ?? 0)
  }

  const replaced = words[slot] ?? 0
  words[slot] = id
  words[slot + 1] = hash
  return replaced
}

/** The FNV-1a hash, with the high bits mixed into the low ones at the end, because those select the bucket. */
export function hashOf(bytes: Uint8Array): number {
  let hash = 0x811c_9dc5
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ (bytes[i] ?? 0), 0x0100_0193)
  return (hash ^ (hash >>> 15)) >>> 0
}
