import { isUtf8 } from 'node:buffer'
import type { SqlValue } from '../../../sqlite/database.ts'
import { isRawText, type StoredValue } from './literals.ts'
import { usualShareBytes, type DumpReader, type Rows } from './reader.ts'
import type { TableLayout } from './table-layout.ts'

export type StoredRow = readonly StoredValue[]

/** Node.js puts this in place of bytes that are not UTF-8. */
const replacementCharacter = '\uFFFD'

/** A longer text is never made a string, because its copies would stay in two heaps until they are collected. */
const stringBytesMax = 2 ** 18

/** If values are selected as bytes, the first byte tells a text from a blob. */
const textTag = 't'

/** The rows of a page should take this much memory. Later rows may then be larger, and still fit into the share. */
const pageCost = usualShareBytes / 4

/**
 * Reads a table in the order of its key, one page of rows at a time. No statement stays open between two pages, so a
 * slow client keeps no thread.
 */
export class TableScan {
  private readonly layout: TableLayout
  private readonly reader: DumpReader
  private rowsPerPage = 100
  /** The key of the last row so far. It is empty at first. */
  private lastKey: StoredRow = []
  /** Whether texts are selected as bytes. That is slower, and so begins only at a text for which a string will not do. */
  private readsBytes = false

  constructor(layout: TableLayout, reader: DumpReader) {
    this.layout = layout
    this.reader = reader
  }

  /**
   * The parts of a key may have different directions, so no single comparison selects the rows after it. For the key
   * (a, b), this first reads those with the same a and a later b, and then those with a later a.
   */
  async *pages(): AsyncGenerator<Iterable<StoredRow>> {
    const { key } = this.layout

    for (let equalParts = 0; equalParts >= 0;) {
      const { rows, isFull } = await this.nextPage(equalParts)
      equalParts = isFull ? key.length - 1 : equalParts - 1

      if (rows.length === 0) continue

      this.lastKey = key.map(({ at }) => copyOf(this.storedValueOf(rows.at(-1)?.[at] ?? null)))
      yield this.storedRowsOf(rows)
    }
  }

  private *storedRowsOf(rows: Rows): Generator<StoredRow> {
    for (const row of rows) yield row.map((value) => this.storedValueOf(value))
  }

  private storedValueOf(value: SqlValue): StoredValue {
    return this.readsBytes ? withoutTag(value) : value
  }

  private async nextPage(equalParts: number): Promise<{ rows: Rows; isFull: boolean }> {
    const { reader } = this

    for (;;) {
      const limit = this.rowsPerPage
      const bounds = this.lastKey.slice(0, equalParts + 1)
      const sql = this.queryAfter(bounds)
      const values = [...bounds.map((value) => (isRawText(value) ? value.bytes : value)), BigInt(limit)]

      const { rows, cost } = await (limit === 1 ? reader.wholePage(sql, values) : reader.page(sql, values))
      if (rows === undefined) {
        this.rowsPerPage = Math.ceil(limit / 16)
        continue
      }
      if (!this.readsBytes && mayHaveChangedText(rows)) {
        this.readsBytes = true
        continue
      }

      const isFull = rows.length === limit
      if (isFull) this.rowsPerPage = Math.min(4 * limit, Math.ceil((limit * pageCost) / cost))
      return { rows, isFull }
    }
  }

  /** Selects the rows whose key equals these values, except that it comes after the last of them. */
  private queryAfter(bounds: StoredRow): string {
    const { name, columns, key } = this.layout

    const conditions = key.slice(0, bounds.length).map(({ term, isDescending }, at) => {
      const later = isDescending ? '<' : '>'
      // A bare CAST has an affinity, which could convert the column's values.
      const parameter = isRawText(bounds[at] ?? null) ? "(CAST(? AS TEXT) || '')" : '?'
      return `${term} ${at === bounds.length - 1 ? later : '='} ${parameter}`
    })
    const where = conditions.length === 0 ? '' : `WHERE ${conditions.join(' AND ')}`

    // SQLite would sort the rows if the order named a part that is constant.
    const varying = key.slice(Math.max(bounds.length - 1, 0))
    const order = varying.map(({ term, isDescending }) => (isDescending ? `${term} DESC` : term))

    const selected = columns.map((column) => this.selectionOf(column))
    return `SELECT ${selected.join(', ')} FROM main.${name} NOT INDEXED ${where} ORDER BY ${order.join(', ')} LIMIT ?`
  }

  private selectionOf(column: string): string {
    const tagged = (tag: string): string => `CAST('${tag}' || ${column} AS BLOB)`
    if (this.readsBytes)
      return `CASE typeof(${column}) WHEN 'text' THEN ${tagged(textTag)} WHEN 'blob' THEN ${tagged('b')} ELSE ${column} END`

    // Some versions of Node.js end a text at its first NUL.
    const needsBytes = `octet_length(${column}) > ${stringBytesMax} OR instr(${column}, char(0))`
    return `CASE WHEN typeof(${column}) = 'text' AND (${needsBytes}) THEN '${replacementCharacter}' ELSE ${column} END`
  }
}

function mayHaveChangedText(rows: Rows): boolean {
  return rows.some((row) => row.some((value) => typeof value === 'string' && value.includes(replacementCharacter)))
}

function withoutTag(value: SqlValue): StoredValue {
  if (!ArrayBuffer.isView(value)) return value

  const bytes = value.subarray(1)
  if (value[0] !== textTag.charCodeAt(0)) return bytes
  return bytes.length <= stringBytesMax && isUtf8(bytes) ? Buffer.from(bytes).toString() : { bytes }
}

/** A key must outlast its page, whose bytes the reader frees. */
function copyOf(value: StoredValue): StoredValue {
  if (isRawText(value)) return { bytes: value.bytes.slice() }
  return ArrayBuffer.isView(value) ? value.slice() : value
}
