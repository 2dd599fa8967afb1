/**
 * A `TimedTable` keeps its rows in numbered groups called _pages_. This index tells it on which page a row is, given
 * the 32-bit hash of the row's name. Several rows may have the same hash.
 *
 * It is a hash table with linear probing, kept in typed arrays outside the JavaScript heap. A hash table grows by
 * copying all its entries, so it is divided into many small _shards_ to avoid a long pause. The top bits of a hash
 * select a shard, and the low bits select the slot where probing starts.
 *
 * @module
 */

const shardBits = 8
const initialSlotsPerShard = 4

interface Shard {
  /**
   * Each slot is two adjacent numbers: a hash at the even index, and then a page number plus one. Adding one leaves 0
   * free to mark an empty slot. The array's length is a power of two.
   */
  slots: Float64Array
  /** The number of slots that are taken. */
  count: number
}

export class PageIndex {
  /** A shard is created when it is first needed. */
  private readonly shards: (Shard | undefined)[] = []

  add(hash: number, page: number): void {
    const shard = this.shardOf(hash)
    shard.count++

    // A shard grows once more than three quarters of its slots are taken.
    const capacity = shard.slots.length / 2
    if (shard.count > 0.75 * capacity) shard.slots = doubled(shard.slots)

    insert(shard.slots, hash, page)
  }

  /** Calls `search` for each page that has a row with this hash, and returns its first result that is not undefined. */
  find<Found>(hash: number, search: (page: number) => Found | undefined): Found | undefined {
    const { slots } = this.shardOf(hash)
    for (let at = firstSlot(slots, hash); isTaken(slots, at); at = nextSlot(slots, at)) {
      const found = hashAt(slots, at) === hash ? search(pageAt(slots, at)) : undefined
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Removes an entry, which must exist. */
  delete(hash: number, page: number): void {
    const shard = this.shardOf(hash)
    const { slots } = shard

    let at = firstSlot(slots, hash)
    while (hashAt(slots, at) !== hash || pageAt(slots, at) !== page) at = nextSlot(slots, at)
    clear(slots, at)
    shard.count--

    // A search stops at an empty slot, so the gap could hide the entries that follow it. They are inserted again.
    for (at = nextSlot(slots, at); isTaken(slots, at); at = nextSlot(slots, at)) {
      const movedHash = hashAt(slots, at)
      const movedPage = pageAt(slots, at)
      clear(slots, at)
      insert(slots, movedHash, movedPage)
    }
  }

  private shardOf(hash: number): Shard {
    const topBits = hash >>> (32 - shardBits)
    this.shards[topBits] ??= { slots: new Float64Array(2 * initialSlotsPerShard), count: 0 }
    return this.shards[topBits]
  }
}

// In these functions, `at` is the even array index at which a slot begins.

function isTaken(slots: Float64Array, at: number): boolean {
  return slots[at + 1] !== 0
}

function hashAt(slots: Float64Array, at: number): number {
  return slots[at] ?? 0
}

function pageAt(slots: Float64Array, at: number): number {
  return (slots[at + 1] ?? 0) - 1
}

function clear(slots: Float64Array, at: number): void {
  slots[at + 1] = 0
}

/** The slot at which probing for this hash starts. The shift makes the index even. */
function firstSlot(slots: Float64Array, hash: number): number {
  return (hash << 1) & (slots.length - 1)
}

/** The following slot. It wraps around at the end. */
function nextSlot(slots: Float64Array, at: number): number {
  return (at + 2) & (slots.length - 1)
}

function insert(slots: Float64Array, hash: number, page: number): void {
  let at = firstSlot(slots, hash)
  while (isTaken(slots, at)) at = nextSlot(slots, at)
  slots[at] = hash
  slots[at + 1] = page + 1
}

function doubled(slots: Float64Array): Float64Array {
  const larger = new Float64Array(2 * slots.length)
  for (let at = 0; at < slots.length; at += 2)
    if (isTaken(slots, at)) insert(larger, hashAt(slots, at), pageAt(slots, at))
  return larger
}
