/**
 * The snapshot format of `collections`. It is UTF-8 text: a header line, and then the rows of each table in key order.
 * The header says how many rows each table has, so nothing separates the tables. With → for a tab:
 *
 * ```text
 * {"v":1,"tables":[{"name":"hits","size":2,"sum":…}]}
 * "/about"→3
 * "/home"→7
 * ```
 *
 * @module
 */
import { encodeUtf8, joinBytes, type SnapshotSource } from '../../core/index.ts'
import { chunkBytesMax } from '../values/pieces.ts'
import { compareKeys } from './keys.ts'
import type { Page } from './pages.ts'
import type { Tree } from './tree.ts'

/** The tables by name. */
export type Trees = ReadonlyMap<string, Tree>

/** What the header says about one table. */
export interface TableSummary {
  readonly name: string
  /** The number of rows. */
  readonly size: number
  /** The checksum of the rows, as an unsigned integer. A tree's `sum` is signed, and `>>> 0` converts it. */
  readonly sum: number
}

export const formatVersion = 1

/**
 * Empty tables are omitted, and the others are sorted, so the order of a schema and its unused tables do not matter.
 */
function nonEmptyTables(trees: Trees): [string, Tree][] {
  return [...trees].filter(([, tree]) => tree.size > 0).toSorted(([a], [b]) => compareKeys(a, b))
}

/**
 * The first line of a snapshot. It has the size and checksum of each table, so it also serves as the state's digest.
 */
export function headerOf(trees: Trees): string {
  const tables = nonEmptyTables(trees).map(([name, { size, sum }]): TableSummary => ({ name, size, sum: sum >>> 0 }))
  return `${JSON.stringify({ v: formatVersion, tables })}\n`
}

/** Writes the header and then the rows of each table, as UTF-8. The bytes do not depend on where pages were split. */
export class TablesSource implements SnapshotSource {
  /** The header and the pages that are still to be written. The order is reversed, so that `pop` takes the next. */
  private unwritten: Page[]
  /** Encoded bytes that did not fit into the previous chunk. */
  private pending: Uint8Array = new Uint8Array(0)

  constructor(trees: Trees) {
    const pages = nonEmptyTables(trees).map(([, tree]) => tree.pages())
    this.unwritten = [headerOf(trees)].concat(...pages).toReversed()
  }

  /** Returns the next chunk, or undefined at the end of the snapshot. */
  next(): Uint8Array | undefined {
    // A character may need several bytes, so the encoded text can be longer than a chunk. The rest stays `pending`.
    let text = ''
    while (this.pending.length + text.length < chunkBytesMax && this.unwritten.length > 0) text += this.unwritten.pop()

    const bytes = text === '' ? this.pending : joinBytes([this.pending, encodeUtf8(text)])
    this.pending = bytes.subarray(chunkBytesMax)
    return bytes.length === 0 ? undefined : bytes.subarray(0, chunkBytesMax)
  }

  close(): void {
    this.unwritten = []
  }
}
