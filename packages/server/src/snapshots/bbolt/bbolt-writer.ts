import { Chunk, freeListPage, pageBytes, rootPage } from './bbolt-pages.ts'
import type { SizedRow } from './bbolt-pages.ts'
import { bucketBytes, bucketRow, pageKinds } from './bbolt-format.ts'
import type { Row } from './bbolt-format.ts'
import { leafBytes, sized, Tree } from './bbolt-tree.ts'

/** A named table of the database. */
export interface Bucket {
  readonly name: string
  /**
   * Yields the rows in the order of their keys. It is called twice, and must yield the same rows both times. A `Row`
   * holds its bytes. A `SizedRow` has only their lengths, and produces the bytes when its page is written.
   */
  readonly rows: () => Iterable<Row | SizedRow>
}

/** Pages are encoded into shared buffers of this size, because allocating each would cost more than filling it. */
const chunkBytes = 64 * 1024

/**
 * Writes a bbolt database, the file format of etcd's data, as a stream. The file has two meta pages, an empty list of
 * free pages, the _root page_, and then one B+ tree for each bucket. The root page lists the buckets, each with the ID
 * of the _top page_ of its tree.
 *
 * The first pages must say how long the file is and where each tree has its top, and a stream cannot go back to fill
 * that in. So the rows are read twice: first run `layOut` to its end, and then `chunks`.
 */
export class BboltWriter {
  private readonly buckets: readonly Bucket[]
  /** The rows of the root page: for each bucket, its name and the ID of its top page. */
  private readonly bucketRows: SizedRow[] = []
  /** The ID of the first unused page. After `layOut`, this is the number of pages in the file. */
  private nextPageId = rootPage + 1

  /** `buckets` must be sorted by name. */
  constructor(buckets: readonly Bucket[]) {
    this.buckets = buckets
  }

  /** The size of the file. Valid after `layOut` has finished. */
  get size(): number {
    return this.nextPageId * pageBytes
  }

  /**
   * The first pass: finds the top page of each bucket, and the file's size. It yields after each page, so that the
   * caller can pause for other work.
   */
  *layOut(): Generator<undefined, void> {
    for (const { name, rows } of this.buckets) {
      const tree = new Tree(this.nextPageId)
      for (const _ of tree.pages(rows())) yield undefined
      this.bucketRows.push(sized({ key: new TextEncoder().encode(name), value: bucketValue(tree.topPageId) }))
      this.nextPageId = tree.nextPageId
    }
  }

  /**
   * The second pass: yields the file in chunks of whole pages. Each chunk has its own buffer, so the caller may keep
   * it.
   */
  *chunks(): Generator<Uint8Array, void> {
    let chunk = new Chunk(chunkBytes)
    const pageCount = this.nextPageId
    chunk.addMeta(0, pageCount)
    chunk.addMeta(1, pageCount)
    chunk.addPage(freeListPage, pageKinds.freeList, /* count */ 0, pageBytes)
    // The last argument is a flag that marks each of these rows as a bucket.
    chunk.addLeaf(rootPage, this.bucketRows, leafBytes(this.bucketRows), bucketRow)

    let nextPageId = rootPage + 1
    for (const { rows } of this.buckets) {
      const tree = new Tree(nextPageId)
      for (const page of tree.pages(rows())) {
        if (!chunk.hasSpaceFor(page.bytes)) {
          yield chunk.written
          chunk = new Chunk(Math.max(chunkBytes, page.bytes))
        }
        if ('rows' in page) chunk.addLeaf(page.id, page.rows, page.bytes)
        else chunk.addBranch(page.id, page.children, page.bytes)
      }
      nextPageId = tree.nextPageId
    }

    yield chunk.written
  }
}

/** The value of a bucket's row in the root page: the ID of the top page of its tree, followed by zeros. */
function bucketValue(topPageId: number): Uint8Array {
  const value = Buffer.alloc(bucketBytes)
  value.writeBigUInt64LE(BigInt(topPageId))
  return value
}
