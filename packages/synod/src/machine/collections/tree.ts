import { present } from '../../core/index.ts'
import { compareKeys, type TableKey } from './keys.ts'
import { boundaryIn, findRow, keyAt, pageLengthMax, paginate, rowEnd, sumOf } from './pages.ts'
import type { IsBefore, Page } from './pages.ts'

/** An inner node of the tree. It has one more child than keys, and is never modified. */
interface Branch {
  /** `keys[i]` separates two children: all keys in `children[i]` are smaller, and none in `children[i + 1]` is. */
  readonly keys: readonly TableKey[]
  readonly children: readonly Node[]
}
/** A page is a string, so `typeof node === 'string'` tests for a leaf. */
type Node = Branch | Page

/** All rows of a tree at one moment. It is immutable, and shares most of its nodes with the states before it. */
export interface TreeState {
  /** An empty tree has one empty page. */
  readonly root: Branch
  /** Number of rows. */
  readonly size: number
  /** The table's checksum: the sum of the rows' hashes, as a signed 32-bit integer. */
  readonly sum: number
}

/** A write that is computed, but has not taken effect. */
export interface PreparedWrite {
  /** The row that it replaces, or an empty string. */
  readonly old: string
  /** The state after the write. */
  readonly next: TreeState
}

/** Branches are small, because each write copies one on every level. */
const childrenMax = 32

/**
 * The entries of one table of `collections`, as a B+ tree. Each entry is a _row_: a line of text with its key and
 * value. A leaf is a _page_: an immutable string with a few rows in key order.
 *
 * A command can throw at any function call, because the stack may overflow there. So a write modifies no node. It
 * copies one page and the branches above it, and takes effect when the new state is assigned to `current`. Undoing any
 * number of writes is one assignment too, and a snapshot can keep the old pages while commands continue.
 *
 * A _boundary_ is a place between two keys. It is given as an `IsBefore` function, which accepts the keys before it.
 */
export class Tree {
  /** The state with the writes of the running command. */
  current: TreeState
  /** The state to which a rollback returns. */
  committed: TreeState

  constructor(state: TreeState = { root: { keys: [], children: [''] }, size: 0, sum: 0 }) {
    this.current = state
    this.committed = state
  }

  get size(): number {
    return this.current.size
  }

  get sum(): number {
    return this.current.sum
  }

  /** Returns the row with this key, or an empty string. */
  get(key: TableKey): string {
    let node: Node = this.current.root
    while (typeof node !== 'string') node = childAt(node, indexOfKey(node, key))

    const start = findRow(node, key)
    return start < 0 ? '' : node.slice(start, rowEnd(node, start))
  }

  /** Computes the replacement of the row with this key, and changes nothing. An empty string stands for no row. */
  prepare(key: TableKey, row: string): PreparedWrite {
    const { current } = this
    const { branch, old } = putIn(current.root, key, row)
    if (old === row) return { old, next: current }

    const size = current.size + (row === '' ? 0 : 1) - (old === '' ? 0 : 1)
    const sum = (current.sum + sumOf(row) - sumOf(old)) | 0
    return { old, next: { root: asRoot(branch), size, sum } }
  }

  /** Returns some rows directly after the boundary, or directly before it. The result is empty if there are none. */
  rowsAt(isBefore: IsBefore, side: 'before' | 'after'): string {
    return rowsIn(this.current.root, isBefore, side)
  }

  /** The current pages, in order. Later writes do not affect them. */
  pages(): Page[] {
    const pages: Page[] = []
    const visit = (node: Node): void => {
      if (typeof node !== 'string') for (const child of node.children) visit(child)
      else if (node !== '') pages.push(node)
    }

    visit(this.current.root)
    return pages
  }

  /** Adds a page of `count` rows, whose keys are greater than all others. This cannot be rolled back. */
  append(page: Page, count: number): void {
    const { root, size, sum } = this.current

    this.current = { root: asRoot(appendTo(root, page)), size: size + count, sum: (sum + sumOf(page)) | 0 }
    this.committed = this.current
  }
}

/** Returns a valid root for a tree whose top branch may have become empty or too large. */
function asRoot(branch: Branch): Branch {
  // Deleting the last row has removed the last page.
  if (branch.children.length === 0) return { keys: [], children: [''] }
  if (branch.children.length <= childrenMax) return branch

  // The tree grows by one level: the branch becomes the only child of a new one, and is split.
  return splitBranch({ keys: [], children: [branch] }, 0, branch)
}

function childAt(branch: Branch, index: number): Node {
  return present(branch.children[index], 'a branch has one more child than keys')
}

/** The index of the child that contains the boundary. */
function indexOfBoundary({ keys }: Branch, isBefore: IsBefore): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (isBefore(present(keys[middle], 'the index is in range'))) low = middle + 1
    else high = middle
  }
  return low
}

/** The index of the child that has this key, or would get it. */
function indexOfKey(branch: Branch, key: TableKey): number {
  return indexOfBoundary(branch, (other) => compareKeys(other, key) <= 0)
}

/** Returns a copy of the branch in which the row with this key is replaced, and the previous row. */
function putIn(branch: Branch, key: TableKey, row: string): { readonly branch: Branch; readonly old: string } {
  const index = indexOfKey(branch, key)
  const child = childAt(branch, index)

  if (typeof child !== 'string') {
    const below = putIn(child, key, row)
    return { branch: withChild(branch, index, below.branch), old: below.old }
  }

  // The new row takes the place of the old one, which is `start` to `end`. If the key is new, that stretch is empty,
  // and lies where the key belongs in the order.
  const found = findRow(child, key)
  const start = found < 0 ? boundaryIn(child, (other) => compareKeys(other, key) < 0) : found
  const end = found < 0 ? start : rowEnd(child, start)

  // Unlike `+`, `join` copies, so the new page does not keep the old one in memory.
  const page = [child.slice(0, start), row, child.slice(end)].join('')
  return { branch: withChild(branch, index, page), old: child.slice(start, end) }
}

/**
 * Returns a copy of the parent with `child` at `index`. The child is split if it is too large, and left out if it is
 * empty. A page that is less than a quarter full is merged with its left neighbor, but a branch never is.
 */
function withChild(parent: Branch, index: number, child: Node): Branch {
  const length = typeof child === 'string' ? child.length : child.children.length
  if (length === 0) return withoutChild(parent, index)

  if (typeof child === 'string') {
    if (length > pageLengthMax) return splitPage(parent, index, child)

    const left = length < pageLengthMax / 4 && index > 0 ? parent.children[index - 1] : undefined
    if (typeof left === 'string' && left.length + length <= pageLengthMax) return mergePages(parent, index, left, child)
  } else if (length > childrenMax) {
    return splitBranch(parent, index, child)
  }

  const children = parent.children.slice()
  children[index] = child
  return { keys: parent.keys, children }
}

/** Leaves out a child together with the key on its left. The first child has none, and takes the key on its right. */
function withoutChild({ keys, children }: Branch, index: number): Branch {
  return { keys: keys.toSpliced(Math.max(0, index - 1), 1), children: children.toSpliced(index, 1) }
}

/** Puts `child` at `index` as several shorter pages. Each is separated from the one before by its first key. */
function splitPage({ keys, children }: Branch, index: number, child: Page): Branch {
  const pages = paginate(child)
  const separators = pages.slice(1).map((page) => keyAt(page, 0))
  return { keys: keys.toSpliced(index, 0, ...separators), children: children.toSpliced(index, 1, ...pages) }
}

/** Replaces the page at `index` and its left neighbor with one page. */
function mergePages({ keys, children }: Branch, index: number, left: Page, right: Page): Branch {
  const merged = [left, right].join('')
  return { keys: keys.toSpliced(index - 1, 1), children: children.toSpliced(index - 1, 2, merged) }
}

/** Puts `child` at `index` as two halves. The key between the halves moves up into the parent. */
function splitBranch({ keys, children }: Branch, index: number, child: Branch): Branch {
  const half = child.children.length >>> 1
  const left = { keys: child.keys.slice(0, half - 1), children: child.children.slice(0, half) }
  const right = { keys: child.keys.slice(half), children: child.children.slice(half) }
  const separator = present(child.keys[half - 1], 'a key separates the halves')

  return { keys: keys.toSpliced(index, 0, separator), children: children.toSpliced(index, 1, left, right) }
}

/** Returns a copy of the branch with a page after its last one. In an empty tree, it replaces the empty page. */
function appendTo(branch: Branch, page: Page): Branch {
  const last = branch.children.length - 1
  const child = childAt(branch, last)

  if (child === '') return { keys: [], children: [page] }
  if (typeof child !== 'string') return withChild(branch, last, appendTo(child, page))
  return { keys: [...branch.keys, keyAt(page, 0)], children: [...branch.children, page] }
}

/** Implements `Tree.rowsAt` for the part of the tree below `node`. The rows come from a single page. */
function rowsIn(node: Node, isBefore: IsBefore, side: 'before' | 'after'): string {
  if (typeof node === 'string') {
    const boundary = boundaryIn(node, isBefore)
    return side === 'after' ? node.slice(boundary) : node.slice(0, boundary)
  }

  // The child with the boundary may have no rows on that side, so continue with its neighbors.
  const step = side === 'after' ? 1 : -1
  for (let i = indexOfBoundary(node, isBefore); i >= 0 && i < node.children.length; i += step) {
    const rows = rowsIn(childAt(node, i), isBefore, side)
    if (rows !== '') return rows
  }
  return ''
}
