import { defaultHeaderTableSize } from './frames.ts'
import { DynamicTable, Field, firstDynamicIndex, staticTable } from './hpack-tables.ts'
import {
  addedLiteralMask,
  addedLiteralPattern,
  indexedMask,
  indexedPattern,
  plainStringPattern,
  sizeUpdateMask,
  sizeUpdatePattern,
  stringLengthMask,
  unaddedLiteralMask,
  unaddedLiteralPattern,
} from './hpack.ts'

// Encodes HTTP/2's compressed header blocks (HPACK, RFC 7541). A field is either an index into a table, or a literal
// name and value, which may be added to the dynamic table of recent fields. The high bits of a field's first byte (a
// `…Pattern`) give its form, and the remaining bits (a `…Mask`) start an integer.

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
    // Adding a field that is larger than the table would only empty the table (RFC 7541 §4.4).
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
