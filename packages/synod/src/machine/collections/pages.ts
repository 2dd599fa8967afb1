/**
 * The text form in which a table of `collections` keeps its entries.
 *
 * A _row_ is one entry as a line of text: the key as JSON, a tab, the encoded value, and a line break. A _page_ is a
 * string of rows in key order, such as `"a"\t1\n"b"\t2\n`. Pages are the leaves of the table's B+ tree.
 *
 * Strings have two advantages over objects here. They are immutable, so a snapshot can keep the old pages while
 * commands replace them. And a million rows are only some tens of thousands of objects for the garbage collector.
 *
 * @module
 */
import { parseKey, type TableKey } from './keys.ts'

export type Page = string

/** Pages are short, because each write copies one. Only a page that consists of a single row may be longer. */
export const pageLengthMax = 1024

/** The character code of `\n`. */
export const lineBreak = 0x0a

/** Describes a _boundary_, a place between two keys. It returns true for the keys before that place. */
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

function isSingleLongRow(page: Page): boolean {
  return page.length > pageLengthMax
}

/** Where the row with this key begins, or -1. Equal keys have equal texts, so no key has to be parsed. */
export function findRow(page: Page, key: TableKey): number {
  const text = `${JSON.stringify(key)}\t`
  if (page.startsWith(text)) return 0
  // A long page has no other row, so it need not be searched.
  if (isSingleLongRow(page)) return -1

  // Every row but the first follows a line break.
  const lineBreakAt = page.indexOf(`\n${text}`)
  return lineBreakAt < 0 ? -1 : lineBreakAt + 1
}

/** Returns the position of a boundary in the page: the end of the last row whose key is before it. */
export function boundaryIn(page: Page, isBefore: IsBefore): number {
  if (isSingleLongRow(page)) return isBefore(keyAt(page, 0)) ? page.length : 0

  // A binary search over positions. Each step tests the row that contains the middle character.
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

  // Cut before the row that contains the middle character, or after that row if it is the first.
  const middle = rows.length >>> 1
  const middleRowStart = rowStart(rows, middle)
  const cut = middleRowStart > 0 ? middleRowStart : rowEnd(rows, middle)

  const isSingleRow = cut === rows.length
  return isSingleRow ? [rows] : [...paginate(rows.slice(0, cut)), ...paginate(rows.slice(cut))]
}

/**
 * Hashes each row by itself, and returns the sum of the hashes modulo 2³². Being a sum, a table's checksum can be
 * updated for one row at a time. Snapshots store it, so this function must never change.
 */
export function sumOf(rows: string): number {
  let sum = 0
  let hash = 0
  for (let at = 0; at < rows.length; at++) {
    const code = rows.charCodeAt(at)
    // A multiplicative hash, with the usual prime near 2³² divided by the golden ratio.
    hash = Math.imul(hash + code, 0x9e37_79b1)
    hash ^= hash >>> 15
    if (code !== lineBreak) continue

    // The row is complete. `| 0` wraps the sum around to a signed 32-bit integer.
    sum = (sum + hash) | 0
    hash = 0
  }
  return sum
}
