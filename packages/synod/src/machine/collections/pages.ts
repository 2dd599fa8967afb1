import { parseKey, type TableKey } from './keys.ts'

/**
 * The leaves of the B+ tree that holds a table of `collections`.
 *
 * A row is a line of text: the key as JSON, a tab, the encoded value, and a line break. A page is a string of rows in key
 * order. Strings are immutable, so a snapshot can keep pages while commands replace them. A million rows are only some
 * tens of thousands of objects for the garbage collector.
 */
export type Page = string

/** Maximum length of a page with more than one row. A write copies one page. */
export const pageLengthMax = 1024

export const lineBreak = 0x0a

/** Splits the keys in two: it is true for all keys up to some point, and false for the rest. */
export type IsBefore = (key: TableKey) => boolean

export function rowOf(key: TableKey, encodedValue: string): string {
  return `${JSON.stringify(key)}\t${encodedValue}\n`
}

/** The key of the row that begins at `start`. */
export function keyAt(page: Page, start: number): TableKey {
  return parseKey(page.slice(start, page.indexOf('\t', start)))
}

export function encodedValueOf(row: string): string {
  return row.slice(row.indexOf('\t') + 1, -1)
}

/** Where the row that contains this position begins. */
export function rowStart(page: Page, position: number): number {
  return position === 0 ? 0 : page.lastIndexOf('\n', position - 1) + 1
}

/** Where the row that contains this position ends, which is where the next one begins. */
export function rowEnd(page: Page, position: number): number {
  return page.indexOf('\n', position) + 1
}

/** Where the row with this key begins, or -1. Equal keys have equal texts, so no key has to be parsed. */
export function findRow(page: Page, key: TableKey): number {
  const text = `${JSON.stringify(key)}\t`
  if (page.startsWith(text)) return 0

  // A page beyond the limit has only one row, so there is no other to search for.
  const lineBreakAt = page.length > pageLengthMax ? -1 : page.indexOf(`\n${text}`)
  return lineBreakAt < 0 ? -1 : lineBreakAt + 1
}

/** The position after the last row whose key `isBefore` accepts. */
export function boundaryIn(page: Page, isBefore: IsBefore): number {
  // A page beyond the limit has only one row. Otherwise, do a binary search over the page's characters.
  if (page.length > pageLengthMax) return isBefore(keyAt(page, 0)) ? page.length : 0

  let low = 0
  let high = page.length
  while (low < high) {
    const start = rowStart(page, (low + high) >>> 1)
    if (isBefore(keyAt(page, start))) low = rowEnd(page, start)
    else high = start
  }
  return low
}

/** Splits rows into pages that are short enough. */
export function paginate(rows: string): Page[] {
  if (rows.length <= pageLengthMax) return [rows]

  // Cut before the middle row, or after it if it is the first. A single row stays whole.
  const middle = rows.length >>> 1
  const at = rowStart(rows, middle) || rowEnd(rows, middle)
  return at === rows.length ? [rows] : [...paginate(rows.slice(0, at)), ...paginate(rows.slice(at))]
}

/** The sum of the rows' hashes, modulo 2³². Snapshots store it, so it must never change. */
export function sumOf(rows: string): number {
  let sum = 0
  let hash = 0
  for (let at = 0; at < rows.length; at++) {
    const code = rows.charCodeAt(at)
    hash = Math.imul(hash + code, 0x9e37_79b1)
    hash ^= hash >>> 15
    if (code !== lineBreak) continue

    sum = (sum + hash) | 0
    hash = 0
  }
  return sum
}
