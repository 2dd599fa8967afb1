import { elementBytes, magic, metaBytes, metaChecksum, pageHeadBytes, pageKinds, version } from './bbolt-format.ts'

/** A row that is encoded only when its page is written, because the layout needs only its lengths. */
export interface SizedRow {
  readonly keyLength: number
  readonly valueLength: number
  writeKey(page: Buffer, at: number): void
  writeValue(page: Buffer, at: number): void
}

/** A child of a branch page: its page, and the first row in it. */
export interface Child {
  readonly id: number
  readonly first: SizedRow
}

export const pageBytes = 4096
export const freeListPage = 2
/** Follows the two meta pages and the free list. */
export const rootPage = 3

/** The number of pages that this many bytes occupy. All after the first are overflow pages. */
export function pagesFor(bytes: number): number {
  return Math.ceil(bytes / pageBytes)
}

/**
 * Encodes consecutive bbolt pages into one buffer, for `BboltWriter`. The byte layout is in bbolt-format.ts. The
 * parameter `bytes` is always the used length of a page, including its head.
 */
export class Chunk {
  private readonly buffer: Buffer
  private readonly view: DataView
  private length = 0

  constructor(bytes: number) {
    this.buffer = Buffer.alloc(pagesFor(bytes) * pageBytes)
    this.view = new DataView(this.buffer.buffer, this.buffer.byteOffset, this.buffer.length)
  }

  get written(): Uint8Array {
    return this.buffer.subarray(0, this.length)
  }

  hasSpaceFor(bytes: number): boolean {
    return this.length + bytes <= this.buffer.length
  }

  /** Appends a page with `count` elements, and writes its head. Returns the offset of its first element. */
  addPage(id: number, kind: number, count: number, bytes: number): number {
    const { view, length: at } = this
    view.setBigUint64(at, BigInt(id), true)
    view.setUint16(at + 8, kind, true)
    view.setUint16(at + 10, count, true)
    view.setUint32(at + 12, pagesFor(bytes) - 1, true)

    this.length += pagesFor(bytes) * pageBytes
    return at + pageHeadBytes
  }

  /** Writes an element of fixed size for each row, followed by all keys and values. `kind` is 0 for ordinary rows. */
  addLeaf(id: number, rows: readonly SizedRow[], bytes: number, kind = 0): void {
    const { buffer, view } = this
    let element = this.addPage(id, pageKinds.leaf, rows.length, bytes)
    let at = element + rows.length * elementBytes
    for (const row of rows) {
      view.setUint32(element, kind, true)
      view.setUint32(element + 4, at - element, true)
      view.setUint32(element + 8, row.keyLength, true)
      view.setUint32(element + 12, row.valueLength, true)

      row.writeKey(buffer, at)
      row.writeValue(buffer, at + row.keyLength)

      element += elementBytes
      at += row.keyLength + row.valueLength
    }
  }

  /** Writes an element of fixed size for each child, followed by the first key of each. */
  addBranch(id: number, children: readonly Child[], bytes: number): void {
    const { buffer, view } = this
    let element = this.addPage(id, pageKinds.branch, children.length, bytes)
    let at = element + children.length * elementBytes
    for (const { id: child, first } of children) {
      view.setUint32(element, at - element, true)
      view.setUint32(element + 4, first.keyLength, true)
      view.setBigUint64(element + 8, BigInt(child), true)

      first.writeKey(buffer, at)

      element += elementBytes
      at += first.keyLength
    }
  }

  /** Writes one of the two meta pages. `pages` is the number of pages in the file. */
  addMeta(id: 0 | 1, pages: number): void {
    const at = this.addPage(id, pageKinds.meta, 0, pageBytes)
    const meta = this.buffer.subarray(at, at + metaBytes)
    meta.writeUInt32LE(magic, 0)
    meta.writeUInt32LE(version, 4)
    meta.writeUInt32LE(pageBytes, 8)
    meta.writeBigUInt64LE(BigInt(rootPage), 16)
    meta.writeBigUInt64LE(BigInt(freeListPage), 32)
    meta.writeBigUInt64LE(BigInt(pages), 40)
    // The transaction number only has to differ between the two meta pages.
    meta.writeBigUInt64LE(BigInt(id), 48)
    meta.writeBigUInt64LE(metaChecksum(meta.subarray(0, 56)), 56)
  }
}
