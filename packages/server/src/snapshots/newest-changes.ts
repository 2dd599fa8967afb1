import { randomInt } from 'node:crypto'

/**
 * Maps each key to the number of its newest change so far, while a snapshot file is read. Changes are numbered from 1
 * in the file's order.
 *
 * A `Map` would not do: it holds at most 2²⁴ keys, and would fill V8's heap even earlier. So this is a hash table in
 * typed arrays. Each key has an "entry", a number from 1 that is its index in those arrays. The entries whose keys have
 * the same hash form a linked list, a "chain". The entry 0 stands for none.
 */
export class NewestChanges {
  /** By hash, the first entry of its chain. */
  private readonly chains: Uint32Array
  /** By entry, the next entry in its chain. */
  private readonly next: Uint32Array
  /** By entry, the number of the key's newest change. */
  private readonly changes: Uint32Array
  /** By entry, the offset in `keys` at which its key ends. It begins where the previous entry's key ends. */
  private readonly keyEnds: Float64Array
  /** The bytes of all keys, one after the other. */
  private keys = Buffer.alloc(1024)
  private entryCount = 0
  /** A random seed, so that clients cannot choose keys whose hashes collide. */
  private readonly seed = randomInt(2 ** 32)

  constructor(keysMax: number) {
    this.chains = new Uint32Array(keysMax + 1)
    this.next = new Uint32Array(keysMax + 1)
    this.changes = new Uint32Array(keysMax + 1)
    this.keyEnds = new Float64Array(keysMax + 1)
  }

  /** Records the key's newest change. Returns the number of its previous change, or 0 if it had none. */
  replace(key: Uint8Array, change: number): number {
    const chain = this.hashOf(key) % this.chains.length
    let entry = this.chains[chain] ?? 0
    while (entry !== 0 && !this.hasKey(entry, key)) entry = this.next[entry] ?? 0
    if (entry === 0) entry = this.add(chain, key)

    const before = this.changes[entry] ?? 0
    this.changes[entry] = change
    return before
  }

  private hasKey(entry: number, key: Uint8Array): boolean {
    return Buffer.compare(this.keys.subarray(this.keyEnds[entry - 1], this.keyEnds[entry]), key) === 0
  }

  /** Adds an entry for a new key at the front of its chain, and returns it. */
  private add(chain: number, key: Uint8Array): number {
    const from = this.keyEnds[this.entryCount] ?? 0
    const end = from + key.length
    if (end > this.keys.length) {
      const larger = Buffer.alloc(2 * end)
      larger.set(this.keys.subarray(0, from))
      this.keys = larger
    }
    this.keys.set(key, from)

    const entry = ++this.entryCount
    this.keyEnds[entry] = end
    this.next[entry] = this.chains[chain] ?? 0
    this.chains[chain] = entry
    return entry
  }

  /** A simple multiplicative hash. The constant is 2³² divided by the golden ratio, which mixes the bits well. */
  private hashOf(key: Uint8Array): number {
    let hash = this.seed
    for (const byte of key) {
      hash = Math.imul(hash ^ byte, 0x9e3779b1)
      hash ^= hash >>> 15
    }
    return hash >>> 0
  }
}
