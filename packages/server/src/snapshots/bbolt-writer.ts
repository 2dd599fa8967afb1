import { Chunk, freeListPage, pageBytes, pagesFor, rootPage } from './bbolt-pages.ts'
import type { Child, SizedRow } from './bbolt-pages.ts'
import { bucketBytes, bucketRow, elementBytes, pageHeadBytes, pageKinds } from './bbolt-format.ts'
import type { Row } from './bbolt-format.ts'

/** A named table of the database. */
export interface Bucket {
  readonly name: string
  /**
   * Yields the rows in the order of their keys. It is called twice, and must yield the same rows both times. A `Row`
   * holds its bytes. A `SizedRow` has only their lengths, and produces the bytes when its page is written.
   */
  readonly rows: () => Iterable<Row | SizedRow>
}

/** A leaf or branch page that has been assigned its ID. `bytes` is its used length, including its head. */
type Page = { readonly id: number; readonly bytes: number } & (
  | { readonly rows: readonly SizedRow[] }
  | { readonly children: readonly Child[] }
)

/** A branch page that is still collecting children. */
interface OpenBranch {
  readonly children: Child[]
  /** Its used length so far. */
  bytes: number
}

/** Pages are encoded into shared buffers of this size, because allocating each would cost more than filling it. */
const chunkBytes = 64 * 1024
/** Stands for the first row of an empty leaf. */
const noRow = sized({ key: new Uint8Array(0), value: new Uint8Array(0) })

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
    chunk.addPage(freeListPage, pageKinds.freeList, 0, pageBytes)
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

/**
 * Lays out one bucket's B+ tree from the bottom up. Each leaf becomes a child of the open branch above it. When a
 * branch is full, it is emitted as a page and becomes a child of the next level. So only one branch per level is in
 * memory.
 */
class Tree {
  /** The ID of the first unused page. */
  nextPageId: number
  /** The ID of the page that was laid out last. When the tree is complete, that is its top page. */
  topPageId = 0
  /** The unfinished branch of each level. Level 0 is just above the leaves. */
  private readonly branches: OpenBranch[] = []

  constructor(firstPageId: number) {
    this.nextPageId = firstPageId
  }

  /** Yields the tree's pages in file order: every child comes before its branch. */
  *pages(allRows: Iterable<Row | SizedRow>): Generator<Page, void> {
    for (const rows of leavesOf(allRows)) {
      const bytes = leafBytes(rows)
      const id = this.allocate(bytes)
      yield { id, bytes, rows }
      yield* this.addChild(0, { id, first: rows[0] ?? noRow })
    }

    // Emit the branches that are still open, from the bottom up. That may add a level, which this loop visits too. A
    // top branch with only one child is not needed, because that child can be the top page itself.
    for (const [level, branch] of this.branches.entries()) {
      const isTop = branch === this.branches.at(-1)
      if (!isTop || branch.children.length > 1) yield* this.emitBranch(level, branch)
    }
  }

  /**
   * Adds a child to the branch of this level, after emitting that branch if it is full. A branch gets at least two
   * children even if they overflow a page. Otherwise, with very long keys, the levels would never narrow down to one
   * top page.
   */
  private *addChild(level: number, child: Child): Generator<Page, void> {
    const branch = (this.branches[level] ??= { children: [], bytes: pageHeadBytes })
    const size = elementBytes + child.first.keyLength
    if (branch.children.length > 1 && branch.bytes + size > pageBytes) yield* this.emitBranch(level, branch)
    branch.children.push(child)
    branch.bytes += size
  }

  /** Emits the branch as a page, makes that a child of the level above, and empties the branch for reuse. */
  private *emitBranch(level: number, branch: OpenBranch): Generator<Page, void> {
    const { bytes } = branch
    const id = this.allocate(bytes)
    const children = branch.children.splice(0)
    branch.bytes = pageHeadBytes

    yield { id, bytes, children }
    yield* this.addChild(level + 1, { id, first: children[0]?.first ?? noRow })
  }

  /** Reserves enough consecutive pages for `bytes`, and returns the ID of the first. */
  private allocate(bytes: number): number {
    const id = this.nextPageId
    this.nextPageId += pagesFor(bytes)
    this.topPageId = id
    return id
  }
}

function sized({ key, value }: Row): SizedRow {
  return {
    keyLength: key.length,
    valueLength: value.length,
    writeKey: (page, at) => page.set(key, at),
    writeValue: (page, at) => page.set(value, at),
  }
}

/** Groups rows into leaves: as many as fit in a page, or one oversized row. An empty bucket has one empty leaf. */
function* leavesOf(rows: Iterable<Row | SizedRow>): Generator<SizedRow[]> {
  let leaf: SizedRow[] = []
  let bytes = pageHeadBytes
  for (const given of rows) {
    const row = 'keyLength' in given ? given : sized(given)
    const size = elementBytes + row.keyLength + row.valueLength
    if (leaf.length > 0 && bytes + size > pageBytes) {
      yield leaf
      leaf = []
      bytes = pageHeadBytes
    }
    leaf.push(row)
    bytes += size
  }
  yield leaf
}

function leafBytes(rows: readonly SizedRow[]): number {
  return rows.reduce((sum, row) => sum + elementBytes + row.keyLength + row.valueLength, pageHeadBytes)
}

/** The value of a bucket's row in the root page: the ID of the top page of its tree, followed by zeros. */
function bucketValue(topPageId: number): Uint8Array {
  const value = Buffer.alloc(bucketBytes)
  value.writeBigUInt64LE(BigInt(topPageId))
  return value
}
