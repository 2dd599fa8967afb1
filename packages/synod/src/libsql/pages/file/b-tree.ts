/**
 * Finds the pages of a table or an index. See https://sqlite.org/fileformat2.html#b_tree_pages. SQL can point the schema
 * at any page, so no content makes this throw.
 *
 * @module
 */
import { Queue } from '../../../core/index.ts'

/** The first byte of a page of a tree. */
const pageType = { indexInterior: 2, tableInterior: 5, indexLeaf: 10, tableLeaf: 13 }
const pageTypes = new Set(Object.values(pageType))

/** The pages of one state of a database. */
export interface PageSource {
  readonly pageCount: number
  /** The size of a page, less the bytes that are reserved at its end. */
  readonly usableBytes: number
  /** The result is valid until the next call. */
  read(page: number): Uint8Array
}

/** Reads the pages of a tree, and yields after each. It ends early once it knows of more than `pagesMax`. */
export function* readTree(source: PageSource, root: number, pagesMax: number): Generator<void, void> {
  // The upper levels come first, so a tree that is too large is given up after a few pages.
  const treePages = new Queue<number>()
  const overflowPages = new Queue<number>()
  let knownPages = 0

  const add = (queue: Queue<number>, page: number): void => {
    // Page 1 belongs to the schema, and 0 ends a chain of overflow pages.
    if (page < 2 || page > source.pageCount) return

    queue.push(page)
    knownPages++
  }
  add(treePages, root)

  for (let page = treePages.shift(); page !== undefined && knownPages <= pagesMax; page = treePages.shift()) {
    const { children, overflows } = linksIn(source.read(page), source.usableBytes)
    for (const child of children) add(treePages, child)
    for (const overflow of overflows) add(overflowPages, overflow)
    yield
  }

  for (let page = overflowPages.shift(); page !== undefined && knownPages <= pagesMax; page = overflowPages.shift()) {
    add(overflowPages, integerAt(source.read(page), 0, 4))
    yield
  }
}

/** Returns the pages below a page of a tree, and the first overflow page of each of its cells that has any. */
function linksIn(image: Uint8Array, usableBytes: number): { children: number[]; overflows: number[] } {
  const links = { children: [] as number[], overflows: [] as number[] }
  const type = integerAt(image, 0, 1)
  if (!pageTypes.has(type)) return links

  const isInterior = type === pageType.indexInterior || type === pageType.tableInterior
  const headerBytes = isInterior ? 12 : 8
  const cellCount = integerAt(image, 3, 2)

  for (let cell = 0; cell < cellCount; cell++) {
    const start = integerAt(image, headerBytes + 2 * cell, 2)
    if (isInterior) links.children.push(integerAt(image, start, 4))
    if (type === pageType.tableInterior) continue

    const overflow = overflowOf(image, isInterior ? start + 4 : start, type === pageType.tableLeaf, usableBytes)
    if (overflow !== undefined) links.overflows.push(overflow)
  }

  if (isInterior) links.children.push(integerAt(image, 8, 4))
  return links
}

/** At `start`, a cell has the size of its payload, in a table a rowid, a part of the payload, and the overflow page. */
function overflowOf(image: Uint8Array, start: number, isTable: boolean, usableBytes: number): number | undefined {
  const sizeEnd = endOfVarint(image, start)
  let payloadBytes = 0
  for (let at = start; at < sizeEnd; at++) payloadBytes = 128 * payloadBytes + (integerAt(image, at, 1) & 0x7f)

  const localMax = isTable ? usableBytes - 35 : Math.floor(((usableBytes - 12) * 64) / 255) - 23
  if (payloadBytes <= localMax) return undefined

  // The cell keeps as much as lets the last overflow page be full, if that is possible.
  const localMin = Math.floor(((usableBytes - 12) * 32) / 255) - 23
  const remainder = localMin + ((payloadBytes - localMin) % (usableBytes - 4))
  const localBytes = remainder <= localMax ? remainder : localMin

  const payloadStart = isTable ? endOfVarint(image, sizeEnd) : sizeEnd
  return integerAt(image, payloadStart + localBytes, 4)
}

/** A varint has up to nine bytes. The highest bit of each says whether another follows. */
function endOfVarint(image: Uint8Array, start: number): number {
  let at = start
  while (at < start + 8 && integerAt(image, at, 1) >= 0x80) at++
  return at + 1
}

/** Reads an unsigned big-endian integer. Bytes beyond the page count as zeros. */
function integerAt(image: Uint8Array, start: number, length: number): number {
  let value = 0
  for (let at = start; at < start + length; at++) value = 256 * value + (image[at] ?? 0)
  return value
}
