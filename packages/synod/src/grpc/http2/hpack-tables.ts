// The two tables of HPACK (RFC 7541), HTTP/2's header compression. A header block can refer to a field by its index in
// them. The static table is fixed. The dynamic table holds recent fields, and sender and receiver each keep a copy.

/** A header field. All header lists that refer to an entry of the dynamic table share its object. */
export class Field {
  readonly name: string
  readonly value: string
  constructor(name: string, value: string) {
    this.name = name
    this.value = value
  }

  /** The size that counts toward the limits of tables and lists (RFC 7541 §4.1). */
  get size(): number {
    return this.name.length + this.value.length + fieldOverhead
  }
}

/** RFC 7541's estimate of the bytes that a field needs besides its name and value. */
const fieldOverhead = 32

/** The static table from RFC 7541, Appendix A. Its first entry has index 1. */
export const staticTable: readonly Field[] = [
  [':authority'],
  [':method', 'GET'],
  [':method', 'POST'],
  [':path', '/'],
  [':path', '/index.html'],
  [':scheme', 'http'],
  [':scheme', 'https'],
  [':status', '200'],
  [':status', '204'],
  [':status', '206'],
  [':status', '304'],
  [':status', '400'],
  [':status', '404'],
  [':status', '500'],
  ['accept-charset'],
  ['accept-encoding', 'gzip, deflate'],
  ['accept-language'],
  ['accept-ranges'],
  ['accept'],
  ['access-control-allow-origin'],
  ['age'],
  ['allow'],
  ['authorization'],
  ['cache-control'],
  ['content-disposition'],
  ['content-encoding'],
  ['content-language'],
  ['content-length'],
  ['content-location'],
  ['content-range'],
  ['content-type'],
  ['cookie'],
  ['date'],
  ['etag'],
  ['expect'],
  ['expires'],
  ['from'],
  ['host'],
  ['if-match'],
  ['if-modified-since'],
  ['if-none-match'],
  ['if-range'],
  ['if-unmodified-since'],
  ['last-modified'],
  ['link'],
  ['location'],
  ['max-forwards'],
  ['proxy-authenticate'],
  ['proxy-authorization'],
  ['range'],
  ['referer'],
  ['refresh'],
  ['retry-after'],
  ['server'],
  ['set-cookie'],
  ['strict-transport-security'],
  ['transfer-encoding'],
  ['user-agent'],
  ['vary'],
  ['via'],
  ['www-authenticate'],
].map(([name = '', value = '']) => new Field(name, value))

/** The dynamic table's indexes follow those of the static table. */
export const firstDynamicIndex: number = staticTable.length + 1

/**
 * The table of recent fields, as a ring buffer. The newest entry has the lowest index, and the oldest entries are
 * dropped when the table is full (RFC 7541 §2.3.2).
 */
export class DynamicTable {
  private readonly ring: (Field | undefined)[]
  /** The ring's length is a power of two, so `& mask` wraps a slot number around. */
  private readonly mask: number
  /** The slot of the newest entry in the ring. */
  private newest = 0
  /** The number of entries. */
  count = 0
  /** The sum of the entries' sizes, in bytes. */
  private size = 0
  /** The most that `size` may be. */
  private capacity: number

  /** The ring is sized for this capacity in bytes, so no later `resize` may exceed it. */
  constructor(capacity: number) {
    // Every field takes at least `fieldOverhead` bytes, which bounds the number of entries.
    let slots = 1
    while (slots < capacity / fieldOverhead) slots *= 2

    this.ring = Array.from({ length: slots }, () => undefined)
    this.mask = slots - 1
    this.capacity = capacity
  }

  /** Returns the entry after which `age` others were added, so 0 gives the newest. */
  at(age: number): Field | undefined {
    return age < this.count ? this.ring[(this.newest - age) & this.mask] : undefined
  }

  /** A field larger than the table empties it, and is not an error (RFC 7541 §4.4). */
  add(field: Field): void {
    const size = field.size
    this.evict(this.capacity - size)
    if (size > this.capacity) return

    this.newest = (this.newest + 1) & this.mask
    this.ring[this.newest] = field
    this.count++
    this.size += size
  }

  resize(capacity: number): void {
    this.capacity = capacity
    this.evict(capacity)
  }

  /** Drops the oldest entries until the table's size is at most `target`. */
  private evict(target: number): void {
    while (this.size > target && this.count > 0) {
      const oldest = (this.newest - this.count + 1) & this.mask
      this.size -= this.ring[oldest]?.size ?? 0
      this.ring[oldest] = undefined
      this.count--
    }
  }
}
