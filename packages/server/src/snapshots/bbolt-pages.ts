import { elementBytes, magic, metaBytes, metaChecksum, pageHeadBytes, pageKinds, version } from './bbolt-format.ts'

// Encodes the pages of a bbolt database, the file format of etcd's data and of our backups. A page has a head, and then
// an element of fixed size for each row (in a leaf) or child page (in a branch). The keys and values follow the
// elements.

/** A key and value whose lengths are known, but whose bytes are produced only when their page is written. */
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
/** The ID of the page that lists the free pages. Pages 0 and 1 are the meta pages. */
export const freeListPage = 2
/** The ID of the page that lists the buckets. */
export const rootPage = 3

/** The number of pages that this many bytes occupy. All after the first are overflow pages. */
export function pagesFor(bytes: number): number {
  return Math.ceil(bytes / pageBytes)
}

/**
 * A buffer that is filled with consecutive pages. In the methods that add a page, `usedBytes` is the length of the
 * page's contents, including its head. Contents that are longer than `pageBytes` continue in overflow pages, and the
 * rest of the last page stays empty.
 */
export class Chunk {
  private readonly buffer: Buffer
  private readonly view: DataView
  private length = 0

  constructor(capacity: number) {
    this.buffer = Buffer.alloc(pagesFor(capacity) * pageBytes)
    this.view = new DataView(this.buffer.buffer, this.buffer.byteOffset, this.buffer.length)
  }

  /** The pages that were added so far. */
  get written(): Uint8Array {
    return this.buffer.subarray(0, this.length)
  }

  hasSpaceFor(usedBytes: number): boolean {
    return this.length + usedBytes <= this.buffer.length
  }

  /** Appends a page with `count` elements, and writes its head. Returns the offset of its first element. */
  addPage(id: number, pageKind: number, count: number, usedBytes: number): number {
    const { view, length: at } = this
    const overflowPages = pagesFor(usedBytes) - 1
    view.setBigUint64(at, BigInt(id), true)
    view.setUint16(at + 8, pageKind, true)
    view.setUint16(at + 10, count, true)
    view.setUint32(at + 12, overflowPages, true)

    this.length += pagesFor(usedBytes) * pageBytes
    return at + pageHeadBytes
  }

  /**
   * Appends a leaf page. Each element has the row's kind, the distance from the element to the key, and the lengths of
   * key and value. `rowKind` is 0 for ordinary rows, and `bucketRow` for the rows that describe buckets.
   */
  addLeaf(id: number, rows: readonly SizedRow[], usedBytes: number, rowKind = 0): void {
    const { buffer, view } = this
    let elementAt = this.addPage(id, pageKinds.leaf, rows.length, usedBytes)
    let dataAt = elementAt + rows.length * elementBytes
    for (const row of rows) {
      view.setUint32(elementAt, rowKind, true)
      view.setUint32(elementAt + 4, dataAt - elementAt, true)
      view.setUint32(elementAt + 8, row.keyLength, true)
      view.setUint32(elementAt + 12, row.valueLength, true)

      row.writeKey(buffer, dataAt)
      row.writeValue(buffer, dataAt + row.keyLength)

      elementAt += elementBytes
      dataAt += row.keyLength + row.valueLength
    }
  }

  /**
   * Appends a branch page. Each element has the distance from the element to the child's first key, the length of that
   * key, and the child's page ID.
   */
  addBranch(id: number, children: readonly Child[], usedBytes: number): void {
    const { buffer, view } = this
    let elementAt = this.addPage(id, pageKinds.branch, children.length, usedBytes)
    let dataAt = elementAt + children.length * elementBytes
    for (const { id: child, first } of children) {
      view.setUint32(elementAt, dataAt - elementAt, true)
      view.setUint32(elementAt + 4, first.keyLength, true)
      view.setBigUint64(elementAt + 8, BigInt(child), true)

      first.writeKey(buffer, dataAt)

      elementAt += elementBytes
      dataAt += first.keyLength
    }
  }

  /** Writes one of the two meta pages. `pages` is the number of pages in the file. */
  addMeta(id: 0 | 1, pages: number): void {
    const at = this.addPage(id, pageKinds.meta, 0, pageBytes)
    const meta = this.buffer.subarray(at, at + metaBytes)
    // The fields at the offsets 12 and 24 stay 0.
    meta.writeUInt32LE(magic, 0)
    meta.writeUInt32LE(version, 4)
    meta.writeUInt32LE(pageBytes, 8)
    meta.writeBigUInt64LE(BigInt(rootPage), 16)
    meta.writeBigUInt64LE(BigInt(freeListPage), 32)
    meta.writeBigUInt64LE(BigInt(pages), 40)
    // The transaction number only has to differ between the two meta pages.
    meta.writeBigUInt64LE(BigInt(id), 48)
    // The last field is the checksum of all that precede it.
    meta.writeBigUInt64LE(metaChecksum(meta.subarray(0, 56)), 56)
  }
}
