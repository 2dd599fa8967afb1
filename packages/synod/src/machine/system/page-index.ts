/** A hash table grows by copying all its entries, so many small ones avoid a long pause. */
const shardBits = 8

interface Shard {
  /** Pairs of a hash and a page number plus one, with linear probing. The second is 0 in an empty slot. */
  slots: Float64Array
  count: number
}

/** Maps the hash of a row's name to its page, outside the JavaScript heap. Several rows may have the same hash. */
export class PageIndex {
  private readonly shards: (Shard | undefined)[] = []

  add(hash: number, page: number): void {
    const shard = this.shardOf(hash)
    if (++shard.count * 8 > shard.slots.length * 3) shard.slots = doubled(shard.slots)
    insert(shard.slots, hash, page + 1)
  }

  /** Returns the first result of `search` for a page that has a row with this hash. */
  find<Found>(hash: number, search: (page: number) => Found | undefined): Found | undefined {
    const { slots } = this.shardOf(hash)
    for (let at = homeOf(slots, hash); slots[at + 1] !== 0; at = after(slots, at)) {
      const found = slots[at] === hash ? search((slots[at + 1] ?? 0) - 1) : undefined
      if (found !== undefined) return found
    }
    return undefined
  }

  /** The entry must exist. */
  delete(hash: number, page: number): void {
    const shard = this.shardOf(hash)
    const { slots } = shard
    let at = homeOf(slots, hash)
    while (slots[at] !== hash || slots[at + 1] !== page + 1) at = after(slots, at)
    slots[at + 1] = 0
    shard.count--
    // The gap would hide the entries that had to probe past this one.
    for (at = after(slots, at); slots[at + 1] !== 0; at = after(slots, at)) {
      const value = slots[at + 1] ?? 0
      slots[at + 1] = 0
      insert(slots, slots[at] ?? 0, value)
    }
  }

  private shardOf(hash: number): Shard {
    return (this.shards[hash >>> (32 - shardBits)] ??= { slots: new Float64Array(8), count: 0 })
  }
}

function homeOf(slots: Float64Array, hash: number): number {
  return (hash << 1) & (slots.length - 1)
}

function after(slots: Float64Array, at: number): number {
  return (at + 2) & (slots.length - 1)
}

function insert(slots: Float64Array, hash: number, value: number): void {
  let at = homeOf(slots, hash)
  while (slots[at + 1] !== 0) at = after(slots, at)
  slots[at] = hash
  slots[at + 1] = value
}

function doubled(slots: Float64Array): Float64Array {
  const larger = new Float64Array(2 * slots.length)
  for (let at = 0; at < slots.length; at += 2)
    if (slots[at + 1] !== 0) insert(larger, slots[at] ?? 0, slots[at + 1] ?? 0)
  return larger
}
