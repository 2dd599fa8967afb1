import { ConnectionError, defaultHeaderTableSize, ErrorCode } from './frames.ts'
import { decodeHuffman } from './huffman.ts'

/*
 * HPACK (RFC 7541) compresses HTTP/2's header lists. Each `Connection` has one decoder and one encoder.
 *
 * A header block is a sequence of fields. A field is either an index into a table, or a literal name and value. The
 * static table is fixed. The dynamic table holds recent fields, and sender and receiver each keep a copy. The high bits
 * of a field's first byte give its form, and the low bits start an integer:
 *
 *   1xxxxxxx  the index of a field
 *   01xxxxxx  a literal that is added to the dynamic table; x is the index of its name, or 0 if the name follows
 *   001xxxxx  no field, but a new size for the dynamic table
 *   000?xxxx  a literal that is not added
 */

// Each form has a pattern, which is the high bits of its first byte, and a mask, which selects the remaining low bits.
const indexedPattern = 0x80
const indexedMask = 0x7f
const addedLiteralPattern = 0x40
const addedLiteralMask = 0x3f
const sizeUpdatePattern = 0x20
const sizeUpdateMask = 0x1f
const unaddedLiteralPattern = 0x00
const unaddedLiteralMask = 0x0f

// A string starts with a bit that says whether it is Huffman-coded. The other seven bits start its length.
const huffmanPattern = 0x80
const plainStringPattern = 0x00
const stringLengthMask = 0x7f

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
const staticTable: readonly Field[] = [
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

const firstDynamicIndex = staticTable.length + 1

/**
 * The table of recent fields, as a ring buffer. The newest entry has the lowest index, and the oldest entries are
 * dropped when the table is full (RFC 7541 §2.3.2).
 */
class DynamicTable {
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

/** A decoded header block. A repeated block yields the same object, as long as the decoder has it cached. */
export interface HeaderList<Meaning> {
  /** The fields in order. If `tooLarge` is set, those beyond the size limit are missing. */
  readonly fields: readonly Field[]
  /** Whether the list exceeded the size limit. It was still decoded to its end, so the connection can continue. */
  readonly tooLarge: boolean
  /** The decoder's caller may store here what it has parsed from the fields, to reuse it for a repeated block. */
  meaning: Meaning | undefined
}

/** A cached block and its decoded list, valid until the dynamic table changes. */
interface CachedBlock<Meaning> {
  readonly block: Uint8Array
  readonly list: HeaderList<Meaning>
}

const cachedBlocksMax = 4
const cachedBlockBytesMax = 64

/**
 * The receiving side of HPACK. A block that does not change the dynamic table is remembered until the table changes:
 * clients often repeat a block, and comparing ten bytes is cheaper than decoding them.
 */
export class HeaderDecoder<Meaning = unknown> {
  private readonly table = new DynamicTable(defaultHeaderTableSize)
  private readonly listBytesMax: number
  private readonly cache: CachedBlock<Meaning>[] = []
  private nextCacheSlot = 0
  /** The block that is being decoded, and its unread range `[at, end)`. */
  private bytes: Uint8Array = new Uint8Array(0)
  private at = 0
  private end = 0
  /** Whether the block that is being decoded has changed the dynamic table. */
  private tableChanged = false

  constructor(listBytesMax: number) {
    this.listBytesMax = listBytesMax
  }

  /** Decodes the complete header block `bytes[from, to)`. Throws COMPRESSION_ERROR, which ends the connection. */
  decode(bytes: Uint8Array, from: number, to: number): HeaderList<Meaning> {
    for (let i = 0; i < this.cache.length; i++) {
      const cached = this.cache[i]
      if (cached !== undefined && equals(cached.block, bytes, from, to)) return cached.list
    }

    this.bytes = bytes
    this.at = from
    this.end = to
    this.tableChanged = false
    const list = this.readList()

    // After a change to the table, the indexes in the cached blocks may stand for other fields.
    if (this.tableChanged) this.clearCache()
    else if (to - from <= cachedBlockBytesMax) this.addToCache(bytes, from, to, list)
    return list
  }

  /** Caches a block with its list. Once the cache is full, this replaces the oldest entry. */
  private addToCache(bytes: Uint8Array, from: number, to: number, list: HeaderList<Meaning>): void {
    // The caller reuses `bytes`, so the block is copied. A Buffer's own `slice` would not copy.
    this.cache[this.nextCacheSlot] = { block: Uint8Array.prototype.slice.call(bytes, from, to), list }
    this.nextCacheSlot = (this.nextCacheSlot + 1) % cachedBlocksMax
  }

  private clearCache(): void {
    this.cache.length = 0
    this.nextCacheSlot = 0
  }

  private readList(): HeaderList<Meaning> {
    const fields: Field[] = []
    let listBytes = 0
    while (this.at < this.end) {
      const firstByte = this.bytes[this.at] ?? 0
      const isSizeUpdate = (firstByte & ~sizeUpdateMask) === sizeUpdatePattern
      if (isSizeUpdate) {
        // The table's size may only change before the first field (RFC 7541 §4.2).
        if (listBytes > 0) throw compressionError('the table size changes inside a header block')
        this.resize(this.readInteger(sizeUpdateMask))
        continue
      }

      const isIndexed = (firstByte & indexedPattern) !== 0
      const field = isIndexed ? this.fieldAt(this.readInteger(indexedMask)) : this.readLiteral(firstByte)
      listBytes += field.size
      // A list that is too large is still read to its end, because its remaining fields may change the table.
      if (listBytes <= this.listBytesMax) fields.push(field)
    }
    return { fields, tooLarge: listBytes > this.listBytesMax, meaning: undefined }
  }

  /** Reads a literal field (§6.2). The `?` bit of the form `000?xxxx` matters only to proxies, and is ignored. */
  private readLiteral(firstByte: number): Field {
    const isAddedToTable = (firstByte & ~addedLiteralMask) === addedLiteralPattern
    const nameIndex = this.readInteger(isAddedToTable ? addedLiteralMask : unaddedLiteralMask)
    const name = nameIndex === 0 ? this.readString() : this.fieldAt(nameIndex).name
    const field = new Field(name, this.readString())
    if (isAddedToTable) {
      this.table.add(field)
      this.tableChanged = true
    }
    return field
  }

  private fieldAt(index: number): Field {
    const field = index < firstDynamicIndex ? staticTable[index - 1] : this.table.at(index - firstDynamicIndex)
    if (field === undefined) throw compressionError(`there is no header field with index ${index}`)
    return field
  }

  private resize(size: number): void {
    if (size > defaultHeaderTableSize) {
      throw compressionError(`a header table of ${size} bytes, at most ${defaultHeaderTableSize} are allowed`)
    }
    this.table.resize(size)
    this.tableChanged = true
  }

  /** Reads an integer (§5.1) from the low bits in `mask` and the octets that follow. */
  private readInteger(mask: number): number {
    let value = (this.bytes[this.at++] ?? 0) & mask
    if (value < mask) return value

    // A value that fills the mask continues with seven bits in each byte, up to a byte whose high bit is 0.
    for (let shift = 0; ; shift += 7) {
      if (this.at >= this.end) throw compressionError('a header block ends inside a number')
      // At most four such bytes are accepted, so that the value fits into 32 bits.
      if (shift > 21) throw compressionError('a number in a header block is too large')
      const byte = this.bytes[this.at++] ?? 0
      value += (byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
  }

  /** Reads a string (§5.2) as Latin-1. */
  private readString(): string {
    if (this.at >= this.end) throw compressionError('a header block ends where a string begins')

    const isHuffmanCoded = ((this.bytes[this.at] ?? 0) & huffmanPattern) !== 0
    const length = this.readInteger(stringLengthMask)
    const from = this.at
    if (length > this.end - from)
      throw compressionError(`a string of ${length} bytes, ${this.end - from} are left in the header block`)
    this.at = from + length

    if (isHuffmanCoded) return decodeHuffman(this.bytes, from, this.at)
    let text = ''
    for (let i = from; i < this.at; i++) text += String.fromCharCode(this.bytes[i] ?? 0)
    return text
  }
}

function compressionError(message: string): ConnectionError {
  return new ConnectionError(ErrorCode.compressionError, message)
}

function equals(block: Uint8Array, bytes: Uint8Array, from: number, to: number): boolean {
  if (block.length !== to - from) return false
  for (let i = 0; i < block.length; i++) if (block[i] !== bytes[from + i]) return false
  return true
}

/**
 * The sending side of HPACK. It writes repeated fields as indexes, and never uses Huffman coding. To encode a block,
 * call `begin`, and then `indexed` or `literal` for each field. They append the block's bytes to the array `out`.
 *
 * A caller may keep an encoded block and send it again, for as long as `generation` does not change.
 */
export class HeaderEncoder {
  private readonly table = new DynamicTable(defaultHeaderTableSize)
  // Three values for the capacity of the dynamic table, which the RFC calls its size.
  /** The most that the peer's settings allow. */
  private allowedSize = defaultHeaderTableSize
  /** The lowest `allowedSize` since the last block. The peer may have lowered the size and then raised it again. */
  private smallestAllowedSize = defaultHeaderTableSize
  /** The last one that this encoder has announced, and that the peer's decoder is therefore using. */
  private announcedSize = defaultHeaderTableSize

  /** Increases with every change to the dynamic table. */
  generation = 0

  /**
   * Applies the peer's SETTINGS_HEADER_TABLE_SIZE. A smaller size is announced at the start of the next block (RFC 7541
   * §4.2).
   */
  limitTable(size: number): void {
    this.allowedSize = Math.min(size, defaultHeaderTableSize)
    this.smallestAllowedSize = Math.min(this.smallestAllowedSize, this.allowedSize)

    // If the next block has to announce a size, the blocks that callers have kept are no longer valid.
    if (this.allowedSize !== this.announcedSize || this.smallestAllowedSize < this.announcedSize) this.generation++
  }

  /**
   * Starts a block, by announcing any change of the table's size. If the allowed size went down and up again since the
   * last block, RFC 7541 §4.2 requires both announcements: first the lowest size, then the final one.
   */
  begin(out: number[]): void {
    if (this.smallestAllowedSize < this.announcedSize) this.announceSize(out, this.smallestAllowedSize)
    if (this.allowedSize !== this.announcedSize) this.announceSize(out, this.allowedSize)
    this.smallestAllowedSize = this.allowedSize
  }

  private announceSize(out: number[], size: number): void {
    writeInteger(out, sizeUpdatePattern, sizeUpdateMask, size)
    this.table.resize(size)
    this.announcedSize = size
    this.generation++
  }

  /** Writes a field that will be repeated: as an index if a table has it, otherwise as a new entry. */
  indexed(out: number[], name: string, value: string): void {
    const index = this.indexOf(name, value)
    if (index > 0) {
      writeInteger(out, indexedPattern, indexedMask, index)
      return
    }

    const field = new Field(name, value)
    if (field.size > this.announcedSize) {
      this.literal(out, name, value)
      return
    }

    this.writeName(out, addedLiteralPattern, addedLiteralMask, name)
    writeText(out, value)
    this.table.add(field)
    this.generation++
  }

  /** Writes a field that will not be repeated: the table does not change. */
  literal(out: number[], name: string, value: string): void {
    this.writeName(out, unaddedLiteralPattern, unaddedLiteralMask, name)
    writeText(out, value)
  }

  /** Starts a literal field with the index of its name, or with 0 and the name itself. */
  private writeName(out: number[], pattern: number, mask: number, name: string): void {
    const index = this.indexOf(name, undefined)
    writeInteger(out, pattern, mask, index)
    if (index === 0) writeText(out, name)
  }

  /** Returns 0 if neither table has the field. If `value` is undefined, any field with that name matches. */
  private indexOf(name: string, value: string | undefined): number {
    const staticPosition = staticTable.findIndex(
      (field) => field.name === name && (value === undefined || field.value === value),
    )
    if (staticPosition >= 0) return staticPosition + 1

    for (let age = 0; age < this.table.count; age++) {
      const field = this.table.at(age)
      if (field?.name === name && (value === undefined || field.value === value)) return firstDynamicIndex + age
    }
    return 0
  }
}

/** Writes an integer (§5.1). Its first byte has `pattern` in the high bits, and starts the value in those of `mask`. */
function writeInteger(out: number[], pattern: number, mask: number, value: number): void {
  if (value < mask) {
    out.push(pattern | value)
    return
  }

  // The value does not fit into the first byte. Set all bits of the mask, and write the rest with seven bits in each
  // byte, the lowest first. The high bit of a byte says that another byte follows.
  out.push(pattern | mask)
  let rest = value - mask
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) out.push((rest % 0x80) | 0x80)
  out.push(rest)
}

/** Header fields are Latin-1: callers have to encode any other text. */
function writeText(out: number[], text: string): void {
  writeInteger(out, plainStringPattern, stringLengthMask, text.length)
  for (let i = 0; i < text.length; i++) out.push(text.charCodeAt(i) & 0xff)
}
