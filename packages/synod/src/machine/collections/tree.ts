import { present } from '../../core/index.ts'
import { compareKeys, type TableKey } from './keys.ts'
import { boundaryIn, findRow, keyAt, pageLengthMax, paginate, rowEnd, sumOf } from './pages.ts'
import type { IsBefore, Page } from './pages.ts'

/** An inner node of the tree. It has one more child than keys. */
interface Branch {
  /** `keys[i]` separates two children: all keys in `children[i]` are smaller, and none in `children[i + 1]` is. */
  readonly keys: TableKey[]
  readonly children: Node[]
}
/** A page is a string, so `typeof node === 'string'` tests for a leaf. */
type Node = Branch | Page

const childrenMax = 64

/**
 * The entries of one table of `collections`, as a B+ tree. Each entry is a _row_: a line of text with its key and
 * value. A leaf is a _page_: an immutable string with a few rows in key order. A write replaces one page, so a snapshot
 * can keep the old pages while commands continue.
 *
 * A _boundary_ is a place between two keys. It is given as an `IsBefore` function, which accepts the keys before it.
 */
export class Tree {
  /** Number of rows. */
  size = 0
  /** The table's checksum: the sum of the rows' hashes, as a signed 32-bit integer. */
  sum = 0
  /** Counts the writes, so that an iterator can tell when its page may be stale. */
  writes = 0
  /** An empty tree has one empty page. */
  private root: Branch = { keys: [], children: [''] }

  /** Returns the row with this key, or an empty string. */
  get(key: TableKey): string {
    let node: Node = this.root
    while (typeof node !== 'string') node = childAt(node, indexOfKey(node, key))

    const start = findRow(node, key)
    return start < 0 ? '' : node.slice(start, rowEnd(node, start))
  }

  /** Replaces the row with this key, and returns the previous one. An empty string stands for no row. */
  put(key: TableKey, row: string): string {
    const old = putIn(this.root, key, row)
    this.rebalanceRoot()

    if (row !== '') this.size++
    if (old !== '') this.size--
    this.sum = (this.sum + sumOf(row) - sumOf(old)) | 0
    this.writes++
    return old
  }

  /** Returns some rows directly after the boundary, or directly before it. The result is empty if there are none. */
  rowsAt(isBefore: IsBefore, side: 'before' | 'after'): string {
    return rowsIn(this.root, isBefore, side)
  }

  /** The current pages, in order. Later writes do not affect them. */
  pages(): Page[] {
    const pages: Page[] = []
    const visit = (node: Node): void => {
      if (typeof node !== 'string') for (const child of node.children) visit(child)
      else if (node !== '') pages.push(node)
    }

    visit(this.root)
    return pages
  }

  /** Returns an independent tree that shares the pages. */
  copy(): Tree {
    const copy = new Tree()
    copy.root = copyBranch(this.root)
    copy.size = this.size
    copy.sum = this.sum
    return copy
  }

  /** Adds a page of `count` rows, whose keys are greater than all others. */
  append(page: Page, count: number): void {
    appendTo(this.root, page)
    this.rebalanceRoot()
    this.size += count
    this.sum = (this.sum + sumOf(page)) | 0
  }

  private rebalanceRoot(): void {
    // Deleting the last row has removed the last page.
    if (this.root.children.length === 0) this.root.children.push('')
    if (this.root.children.length <= childrenMax) return

    // The tree grows by one level: the old root becomes the only child of a new one, and is split.
    this.root = { keys: [], children: [this.root] }
    rebalance(this.root, 0)
  }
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

/** Replaces a row below this branch, and returns the previous one. */
function putIn(branch: Branch, key: TableKey, row: string): string {
  const index = indexOfKey(branch, key)
  const child = childAt(branch, index)

  let old: string
  if (typeof child === 'string') {
    // The new row takes the place of the old one, which is `start` to `end`. If the key is new, that stretch is empty,
    // and lies where the key belongs in the order.
    const found = findRow(child, key)
    const start = found < 0 ? boundaryIn(child, (other) => compareKeys(other, key) < 0) : found
    const end = found < 0 ? start : rowEnd(child, start)
    old = child.slice(start, end)

    // Unlike `+`, `join` copies, so the new page does not keep the old one in memory.
    branch.children[index] = [child.slice(0, start), row, child.slice(end)].join('')
  } else {
    old = putIn(child, key, row)
  }

  rebalance(branch, index)
  return old
}

/**
 * Splits this child if it is too large, and removes it if it is empty. A page that is less than a quarter full is
 * merged with its neighbor, but a branch never is.
 */
function rebalance(parent: Branch, index: number): void {
  const child = present(parent.children[index], 'the child exists')
  const length = typeof child === 'string' ? child.length : child.children.length

  if (length === 0) {
    removeChild(parent, index)
  } else if (typeof child === 'string') {
    if (length > pageLengthMax) splitPage(parent, index, child)
    else if (length < pageLengthMax / 4) mergePageIntoLeft(parent, index, child)
  } else if (length > childrenMax) {
    splitBranch(parent, index, child)
  }
}

/** Removes a child together with the key on its left. The first child has none, and takes the key on its right. */
function removeChild({ keys, children }: Branch, index: number): void {
  children.splice(index, 1)
  keys.splice(Math.max(0, index - 1), 1)
}

/** Replaces the page at `index` with shorter ones. Each is separated from the one before by its first key. */
function splitPage({ keys, children }: Branch, index: number, child: Page): void {
  const pages = paginate(child)
  children.splice(index, 1, ...pages)
  keys.splice(index, 0, ...pages.slice(1).map((page) => keyAt(page, 0)))
}

/** Merges the page at `index` into its left neighbor, if it has one and they fit together. */
function mergePageIntoLeft({ keys, children }: Branch, index: number, child: Page): void {
  const left = children[index - 1]
  if (typeof left !== 'string' || left.length + child.length > pageLengthMax) return

  children.splice(index - 1, 2, [left, child].join(''))
  keys.splice(index - 1, 1)
}

/** Splits the branch at `index` in half. The key between the halves moves up into the parent. */
function splitBranch({ keys, children }: Branch, index: number, child: Branch): void {
  const half = child.children.length >>> 1
  const right = { keys: child.keys.splice(half), children: child.children.splice(half) }
  // The left half now has as many keys as children. Its last key is the one between the halves.
  const separator = child.keys.splice(-1)

  children.splice(index + 1, 0, right)
  keys.splice(index, 0, ...separator)
}

/** Adds a page after the last one below this branch. In an empty tree, it replaces the empty page. */
function appendTo(branch: Branch, page: Page): void {
  const last = branch.children.length - 1
  const child = childAt(branch, last)

  if (child === '') branch.children[last] = page
  else if (typeof child === 'string') {
    branch.keys.push(keyAt(page, 0))
    branch.children.push(page)
  } else {
    appendTo(child, page)
    rebalance(branch, last)
  }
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

function copyBranch({ keys, children }: Branch): Branch {
  return { keys: [...keys], children: children.map((child) => (typeof child === 'string' ? child : copyBranch(child))) }
}
