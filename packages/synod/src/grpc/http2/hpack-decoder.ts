import { ConnectionError, defaultHeaderTableSize, ErrorCode } from './frames.ts'
import { DynamicTable, Field, firstDynamicIndex, staticTable } from './hpack-tables.ts'
import {
  addedLiteralMask,
  addedLiteralPattern,
  huffmanPattern,
  indexedMask,
  indexedPattern,
  sizeUpdateMask,
  sizeUpdatePattern,
  stringLengthMask,
  unaddedLiteralMask,
} from './hpack.ts'
import { decodeHuffman } from './huffman.ts'

// Decodes HTTP/2's compressed header blocks (HPACK, RFC 7541). A field is either an index into a table, or a literal
// name and value, which may be added to the dynamic table of recent fields. The high bits of a field's first byte (a
// `…Pattern`) give its form, and the remaining bits (a `…Mask`) start an integer.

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

// The cache holds only a few short blocks, because every incoming block is compared with each of them.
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

  /** Reads a literal field (§6.2). Its "never indexed" bit matters only to proxies, and is ignored. */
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
