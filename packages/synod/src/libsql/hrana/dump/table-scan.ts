import { isUtf8 } from 'node:buffer'
import type { SqlValue } from '../../../sqlite/database.ts'
import { isRawText, type StoredValue } from './literals.ts'
import { usualShareBytes, type DumpReader, type Rows } from './reader.ts'
import type { TableLayout } from './table-layout.ts'

export type StoredRow = readonly StoredValue[]

/** Node.js puts this in place of bytes that are not UTF-8. */
const replacementCharacter = '\uFFFD'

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
  /** Whether texts are selected in hexadecimal. That is slower, and so waits for a text that a string may not keep. */
  private readsHex = false

  constructor(layout: TableLayout, reader: DumpReader) {
    this.layout = layout
    this.reader = reader
  }

  /**
   * The parts of a key may have different directions, so no single comparison selects the rows after it. For the key
   * (a, b), this first reads those with the same a and a later b, and then those with a later a.
   */
  async *pages(): AsyncGenerator<readonly StoredRow[]> {
    const { key } = this.layout

    for (let equalParts = 0; equalParts >= 0;) {
      const { rows, isFull } = await this.nextPage(equalParts)
      equalParts = isFull ? key.length - 1 : equalParts - 1

      const last = rows.at(-1)
      if (last === undefined) continue

      this.lastKey = key.map(({ at }) => last[at] ?? null)
      yield rows
    }
  }

  private async nextPage(equalParts: number): Promise<{ rows: readonly StoredRow[]; isFull: boolean }> {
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
      if (!this.readsHex && mayHaveChangedText(rows)) {
        this.readsHex = true
        continue
      }

      const isFull = rows.length === limit
      if (isFull) this.rowsPerPage = Math.min(4 * limit, Math.ceil((limit * pageCost) / cost))
      return { rows: this.readsHex ? rows.map((row) => row.map(fromHex)) : rows, isFull }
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
    const isText = `typeof(${column}) = 'text'`
    if (this.readsHex) return `CASE WHEN ${isText} THEN hex(${column}) ELSE ${column} END`

    // Some versions of Node.js end a text at its first NUL.
    return `CASE WHEN ${isText} AND instr(${column}, char(0)) THEN '${replacementCharacter}' ELSE ${column} END`
  }
}

function mayHaveChangedText(rows: Rows): boolean {
  return rows.some((row) => row.some((value) => typeof value === 'string' && value.includes(replacementCharacter)))
}

function fromHex(value: SqlValue): StoredValue {
  if (typeof value !== 'string') return value

  const bytes = Buffer.from(value, 'hex')
  return isUtf8(bytes) ? bytes.toString() : { bytes: new Uint8Array(bytes) }
}
