import { pageBytes, pagesFor } from './bbolt-pages.ts'
import type { Child, SizedRow } from './bbolt-pages.ts'
import { elementBytes, pageHeadBytes } from './bbolt-format.ts'
import type { Row } from './bbolt-format.ts'

// Divides the rows of one bucket of a bbolt database into the pages of a B+ tree. A `Row` holds its bytes, and a
// `SizedRow` has only their lengths, and produces the bytes when its page is written.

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

/** Stands for the first row of an empty leaf. */
const noRow = sized({ key: new Uint8Array(0), value: new Uint8Array(0) })

/**
 * Lays out one bucket's B+ tree from the bottom up. Each leaf becomes a child of the open branch above it. When a
 * branch is full, it is emitted as a page and becomes a child of the next level. So only one branch per level is in
 * memory.
 */
export class Tree {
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
    const branch = this.branches[level] ?? { children: [], bytes: pageHeadBytes }
    this.branches[level] = branch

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

/** Presents a row that holds its bytes as a `SizedRow`. */
export function sized({ key, value }: Row): SizedRow {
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

/** The used length of a leaf page with these rows, including its head. */
export function leafBytes(rows: readonly SizedRow[]): number {
  return rows.reduce((sum, row) => sum + elementBytes + row.keyLength + row.valueLength, pageHeadBytes)
}
