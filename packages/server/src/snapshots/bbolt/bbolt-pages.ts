import {
  branchOffsets,
  elementBytes,
  headOffsets,
  leafOffsets,
  magic,
  metaBytes,
  metaChecksum,
  metaOffsets,
  pageHeadBytes,
  pageKinds,
  version,
} from './bbolt-format.ts'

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

const littleEndian = true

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
    view.setBigUint64(at + headOffsets.id, BigInt(id), littleEndian)
    view.setUint16(at + headOffsets.kind, pageKind, littleEndian)
    view.setUint16(at + headOffsets.count, count, littleEndian)
    view.setUint32(at + headOffsets.overflow, overflowPages, littleEndian)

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
      view.setUint32(elementAt + leafOffsets.kind, rowKind, littleEndian)
      view.setUint32(elementAt + leafOffsets.keyPosition, dataAt - elementAt, littleEndian)
      view.setUint32(elementAt + leafOffsets.keyLength, row.keyLength, littleEndian)
      view.setUint32(elementAt + leafOffsets.valueLength, row.valueLength, littleEndian)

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
      view.setUint32(elementAt + branchOffsets.keyPosition, dataAt - elementAt, littleEndian)
      view.setUint32(elementAt + branchOffsets.keyLength, first.keyLength, littleEndian)
      view.setBigUint64(elementAt + branchOffsets.child, BigInt(child), littleEndian)

      first.writeKey(buffer, dataAt)

      elementAt += elementBytes
      dataAt += first.keyLength
    }
  }

  /** Writes one of the two meta pages. `pages` is the number of pages in the file. */
  addMeta(id: 0 | 1, pages: number): void {
    const at = this.addPage(id, pageKinds.meta, /* count */ 0, pageBytes)
    const meta = this.buffer.subarray(at, at + metaBytes)
    // The fields that are not written here stay 0.
    meta.writeUInt32LE(magic, metaOffsets.magic)
    meta.writeUInt32LE(version, metaOffsets.version)
    meta.writeUInt32LE(pageBytes, metaOffsets.pageBytes)
    meta.writeBigUInt64LE(BigInt(rootPage), metaOffsets.root)
    meta.writeBigUInt64LE(BigInt(freeListPage), metaOffsets.freeList)
    meta.writeBigUInt64LE(BigInt(pages), metaOffsets.pages)
    // The transaction number only has to differ between the two meta pages.
    meta.writeBigUInt64LE(BigInt(id), metaOffsets.transaction)
    // The last field is the checksum of all that precede it.
    meta.writeBigUInt64LE(metaChecksum(meta.subarray(0, metaOffsets.checksum)), metaOffsets.checksum)
  }
}
