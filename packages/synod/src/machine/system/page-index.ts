/** A hash table grows by copying all its entries, so many small ones avoid a long pause. */
const shardBits = 8

interface Shard {
  /**
   * Each slot is two numbers: a hash, and a page number plus one. The second is 0 in an empty slot. The array's length is
   * a power of two.
   */
  slots: Float64Array
  count: number
}

/**
 * Tells a `TimedTable` on which page a row is, given the hash of its name. Several rows may have the same hash.
 *
 * It is a hash table with open addressing, kept in typed arrays outside the JavaScript heap. The top bits of a hash
 * select a shard, and the low bits select the slot where probing starts. A slot is two numbers, so indexes move in
 * steps of two.
 */
export class PageIndex {
  private readonly shards: (Shard | undefined)[] = []

  add(hash: number, page: number): void {
    const shard = this.shardOf(hash)

    // A shard grows once more than three quarters of its slots are taken. The array has two numbers for each slot.
    shard.count++
    if (shard.count * 8 > shard.slots.length * 3) shard.slots = doubled(shard.slots)

    insert(shard.slots, hash, page + 1)
  }

  /** Calls `search` for each page that has a row with this hash, and returns its first result that is not undefined. */
  find<Found>(hash: number, search: (page: number) => Found | undefined): Found | undefined {
    const { slots } = this.shardOf(hash)
    for (let at = firstSlot(slots, hash); slots[at + 1] !== 0; at = nextSlot(slots, at)) {
      const found = slots[at] === hash ? search((slots[at + 1] ?? 0) - 1) : undefined
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Removes an entry, which must exist. */
  delete(hash: number, page: number): void {
    const shard = this.shardOf(hash)
    const { slots } = shard

    let at = firstSlot(slots, hash)
    while (slots[at] !== hash || slots[at + 1] !== page + 1) at = nextSlot(slots, at)
    slots[at + 1] = 0
    shard.count--

    // The gap would hide the entries that had to probe past this one, so they are inserted again.
    for (at = nextSlot(slots, at); slots[at + 1] !== 0; at = nextSlot(slots, at)) {
      const value = slots[at + 1] ?? 0
      slots[at + 1] = 0
      insert(slots, slots[at] ?? 0, value)
    }
  }

  private shardOf(hash: number): Shard {
    const number = hash >>> (32 - shardBits)
    return (this.shards[number] ??= { slots: new Float64Array(8), count: 0 })
  }
}

/** The array index of the slot at which probing for this hash starts. */
function firstSlot(slots: Float64Array, hash: number): number {
  return (hash << 1) & (slots.length - 1)
}

/** The array index of the following slot. It wraps around at the end. */
function nextSlot(slots: Float64Array, at: number): number {
  return (at + 2) & (slots.length - 1)
}

function insert(slots: Float64Array, hash: number, value: number): void {
  let at = firstSlot(slots, hash)
  while (slots[at + 1] !== 0) at = nextSlot(slots, at)
  slots[at] = hash
  slots[at + 1] = value
}

function doubled(slots: Float64Array): Float64Array {
  const larger = new Float64Array(2 * slots.length)
  for (let at = 0; at < slots.length; at += 2)
    if (slots[at + 1] !== 0) insert(larger, slots[at] ?? 0, slots[at + 1] ?? 0)
  return larger
}
