import { closeSync, fstatSync, openSync } from 'node:fs'
import {
  branchOffsets,
  bucketBytes,
  bucketRow,
  elementBytes,
  headOffsets,
  leafOffsets,
  pageHeadBytes,
  pageKinds,
} from './bbolt-format.ts'
import type { Row } from './bbolt-format.ts'
import { newestMeta, readBytes, type Meta } from './bbolt-meta.ts'
import { SnapshotUnusable } from '../snapshot-unusable.ts'

/** A row of a leaf page, with the kind that tells whether its value is a bucket. */
interface LeafRow extends Row {
  readonly kind: number
}

interface Page {
  readonly bytes: Buffer
  readonly kind: number
  /** The number of its elements: children for a branch, and rows for a leaf. */
  readonly count: number
}

/** bbolt's trees are shallow, so a greater depth means a cycle. */
const levelsMax = 64

/**
 * Reads a bbolt database, such as a backup or etcd's own file, page by page. A database is a set of named buckets, each
 * a B+ tree of rows. The meta page points to the root bucket, whose rows point to the other buckets. A branch page
 * lists its child pages, each with its first key, and a leaf page has rows. Both begin with a head and one "element" of
 * fixed size for each child or row, which says where in the page its bytes are.
 *
 * Every field of a page is validated before it is used, and damage throws `SnapshotUnusable`.
 */
export class BboltFile {
  readonly path: string
  private readonly descriptor: number
  private readonly meta: Meta
  /** For each bucket, by name, the value that says where its rows are. */
  private readonly buckets = new Map<string, Uint8Array>()

  constructor(path: string) {
    this.path = path
    this.descriptor = openSync(path, 'r')
    try {
      this.meta = newestMeta(this.descriptor, path)

      const { size } = fstatSync(this.descriptor)
      const needed = this.meta.pages * this.meta.pageBytes
      if (size < needed) {
        throw new SnapshotUnusable(
          `${path} is truncated: it has ${size} bytes, but its header says ${needed}. Copy or save it again`,
        )
      }

      for (const { kind, key, value } of this.rowsBelow(this.meta.root, /* level */ 0))
        if (kind === bucketRow) this.buckets.set(Buffer.from(key).toString(), value)
    } catch (error) {
      this.close()
      throw error
    }
  }

  close(): void {
    closeSync(this.descriptor)
  }

  /** The offset at which the database ends in the file. In a backup, a checksum follows. */
  get end(): number {
    return this.meta.pages * this.meta.pageBytes
  }

  has(bucket: string): boolean {
    return this.buckets.has(bucket)
  }

  /** Whether a writer has committed since the file was opened. It may then have reused the pages that were read. */
  hasChanged(): boolean {
    return newestMeta(this.descriptor, this.path).transaction !== this.meta.transaction
  }

  /**
   * Yields a bucket's rows in key order, or nothing if it does not exist. The rows are views into a page's bytes.
   *
   * With `from`, it begins at the page where that key belongs. It yields that page whole, including any smaller keys.
   */
  *rows(bucket: string, from?: Uint8Array): Generator<Row, void> {
    const value = this.buckets.get(bucket)
    if (value === undefined) return
    if (value.length < bucketBytes) throw this.damaged(`the bucket ${bucket} has ${value.length} bytes`)

    const header = Buffer.from(value.buffer, value.byteOffset, value.length)
    const root = Number(header.readBigUInt64LE())
    // The value begins with the ID of the top page of the bucket's tree. A small bucket has 0 there and no tree: its
    // only leaf page is stored in the rest of the value.
    if (root === 0) {
      const inlineLeaf = this.parsePage(header.subarray(bucketBytes), `the bucket ${bucket}`)
      yield* this.rowsInLeaf(inlineLeaf, bucket)
    } else {
      yield* this.rowsBelow(root, /* level */ 0, from)
    }
  }

  /** Yields the rows of the subtree whose top is the page `id`. `level` is that page's depth, 0 for the whole tree. */
  private *rowsBelow(id: number, level: number, from?: Uint8Array): Generator<LeafRow, void> {
    const page = this.readPage(id)
    const name = `page ${id}`
    if (level > levelsMax) throw this.damaged(`${name} is ${level} levels deep`)
    if (page.kind === pageKinds.leaf) return yield* this.rowsInLeaf(page, name)
    if (page.kind !== pageKinds.branch) throw this.damaged(`${name} has the unexpected type ${page.kind}`)

    for (let i = 0; i < page.count; i++) {
      const elementAt = pageHeadBytes + i * elementBytes
      if (elementAt + elementBytes > page.bytes.length) throw this.damaged(`${name} ends before its element ${i}`)

      // All keys of a child are below the next child's first key. So skip the child if that key is not above `from`.
      const hasNext = i + 1 < page.count
      if (from !== undefined && hasNext && branchKey(page, elementAt + elementBytes).compare(from) <= 0) continue

      const child = Number(page.bytes.readBigUInt64LE(elementAt + branchOffsets.child))
      yield* this.rowsBelow(child, level + 1, from)
    }
  }

  /** Yields the rows of a leaf page. `name` describes the page in error messages. */
  private *rowsInLeaf({ bytes, count }: Page, name: string): Generator<LeafRow, void> {
    for (let i = 0; i < count; i++) {
      const elementAt = pageHeadBytes + i * elementBytes
      if (elementAt + elementBytes > bytes.length) throw this.damaged(`${name} ends before its element ${i}`)

      const keyStart = elementAt + bytes.readUInt32LE(elementAt + leafOffsets.keyPosition)
      const valueStart = keyStart + bytes.readUInt32LE(elementAt + leafOffsets.keyLength)
      const end = valueStart + bytes.readUInt32LE(elementAt + leafOffsets.valueLength)
      if (end > bytes.length) throw this.damaged(`${name} ends before its row ${i}`)
      yield {
        kind: bytes.readUInt32LE(elementAt + leafOffsets.kind),
        key: bytes.subarray(keyStart, valueStart),
        value: bytes.subarray(valueStart, end),
      }
    }
  }

  private readPage(id: number): Page {
    const { pages, pageBytes } = this.meta
    // Pages 0 and 1 are the meta pages.
    if (!(id > 1 && id < pages)) throw this.damaged(`it refers to page ${id} of ${pages}`)

    const head = readBytes(this.descriptor, id * pageBytes, pageHeadBytes)
    const storedId = Number(head.readBigUInt64LE(headOffsets.id))
    if (storedId !== id) throw this.damaged(`page ${id} has the ID ${storedId}`)

    // Overflow pages follow the page directly, and hold the contents that did not fit.
    const overflow = head.readUInt32LE(headOffsets.overflow)
    if (id + overflow >= pages)
      throw this.damaged(`page ${id} has ${overflow} overflow pages, which extend past the end`)

    return this.parsePage(readBytes(this.descriptor, id * pageBytes, (1 + overflow) * pageBytes), `page ${id}`)
  }

  private parsePage(bytes: Buffer, name: string): Page {
    if (bytes.length < pageHeadBytes) throw this.damaged(`${name} has ${bytes.length} bytes`)
    return { bytes, kind: bytes.readUInt16LE(headOffsets.kind), count: bytes.readUInt16LE(headOffsets.count) }
  }

  private damaged(what: string): SnapshotUnusable {
    return new SnapshotUnusable(`${this.path} is damaged: ${what}. Copy or save it again`)
  }
}

/** The first key of the child that a branch element points to. Empty if the page ends before the element. */
function branchKey({ bytes }: Page, elementAt: number): Buffer {
  if (elementAt + elementBytes > bytes.length) return Buffer.alloc(0)
  const at = elementAt + bytes.readUInt32LE(elementAt + branchOffsets.keyPosition)
  return bytes.subarray(at, at + bytes.readUInt32LE(elementAt + branchOffsets.keyLength))
}
