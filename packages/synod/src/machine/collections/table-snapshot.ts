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
import {
  decodeUtf8,
  encodeUtf8,
  joinBytes,
  Malformed,
  type SnapshotSink,
  type SnapshotSource,
} from '../../core/index.ts'
import { chunkBytesMax, explainDamage } from '../pieces.ts'
import { hasFields, parseStored } from '../stored-json.ts'
import { compareKeys, parseKey, type TableKey } from './keys.ts'
import { lineBreak, pageLengthMax, rowEnd, type Page } from './pages.ts'
import { Tree } from './tree.ts'

/** The tables by name. A `Tree` holds the rows of one table in _pages_, which are strings of a few rows each. */
export type Trees = ReadonlyMap<string, Tree>

/** What the header says about one table. */
interface TableSummary {
  readonly name: string
  /** The number of rows. */
  readonly size: number
  /** The checksum of the rows, as an unsigned integer. A tree's `sum` is signed, and `>>> 0` converts it. */
  readonly sum: number
}

const formatVersion = 1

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

/**
 * Rebuilds the tables from the bytes of a `TablesSource`, in three phases. Any of them may throw `Malformed`.
 *
 * 1. `write` decodes the whole lines of each chunk into one string, a _block_. A block may span several tables.
 * 2. `prepare` checks the rows of one block, and cuts it into pages for the trees. That is slow, so each call
 *    handles only one block.
 * 3. `finish` passes the complete trees to `done`.
 */
export class TablesSink implements SnapshotSink {
  private readonly done: (trees: Trees) => void
  private readonly trees = new Map<string, Tree>()
  /** The header's tables that still lack rows. The first is being filled. Undefined until the header is read. */
  private incompleteTables: TableSummary[] | undefined
  /** The blocks that have arrived. The trees' pages are slices of these strings, so the state is not held twice. */
  private readonly blocks: string[] = []
  /** How many of those blocks `prepare` has added to the trees. */
  private blocksAdded = 0
  /** The last key that was read in the current table. The next one must be greater. */
  private lastKey: TableKey | undefined
  /** The pieces of a line whose end has not arrived. */
  private unfinishedLine: Uint8Array[] = []

  constructor(done: (trees: Trees) => void) {
    this.done = done
  }

  write(bytes: Uint8Array): void {
    // Only whole lines are decoded, because a chunk may end within a character.
    const end = bytes.lastIndexOf(lineBreak) + 1
    if (end > 0) {
      const lines = joinBytes([...this.unfinishedLine.splice(0), bytes.subarray(0, end)])
      explainDamage('the tables', () => this.decode(lines))
    }

    if (end < bytes.length) this.unfinishedLine.push(Uint8Array.from(bytes.subarray(end)))
  }

  /** Adds one more block to the trees. Returns true if others remain. */
  prepare(): boolean {
    explainDamage('the tables', () => this.addNextBlock())
    return this.blocksAdded < this.blocks.length
  }

  private decode(lines: Uint8Array): void {
    let rowsStart = 0
    if (this.incompleteTables === undefined) {
      // The snapshot's first line is the header.
      rowsStart = lines.indexOf(lineBreak) + 1
      this.incompleteTables = readHeader(lines.subarray(0, rowsStart))
    }

    this.blocks.push(decodeUtf8(lines.subarray(rowsStart)))
  }

  private addNextBlock(): void {
    const block = this.blocks[this.blocksAdded] ?? ''
    this.blocksAdded++

    // Each round adds one page to the first table that still lacks rows.
    let at = 0
    while (at < block.length) {
      const table = this.incompleteTables?.[0]
      if (table === undefined) throw new Malformed('it has too many rows')

      const tree = this.trees.get(table.name) ?? new Tree()
      this.trees.set(table.name, tree)
      const missingRows = table.size - tree.size
      at = this.readPage(block, at, tree, missingRows)

      if (tree.size < table.size) continue

      // The table is complete. The following rows belong to the next one.
      if (tree.sum >>> 0 !== table.sum) throw new Malformed(`table ${table.name} has the wrong checksum`)
      this.incompleteTables?.shift()
      this.lastKey = undefined
    }
  }

  /**
   * Checks as many rows from `start` on as fit into one page, up to `countMax`, and appends them to the tree as a page.
   * Returns the position after them.
   */
  private readPage(block: string, start: number, tree: Tree, countMax: number): number {
    let at = start
    let count = 0
    for (; at < block.length && count < countMax; count++) {
      const tab = block.indexOf('\t', at)
      const end = rowEnd(block, at)
      // The first row is always taken, even if it is longer than a page.
      if (count > 0 && end - start > pageLengthMax) break

      if (tab < 0 || tab > end) throw new Malformed('a row has no value')
      const key = parseKey(block.slice(at, tab))
      if (this.lastKey !== undefined && compareKeys(this.lastKey, key) >= 0)
        throw new Malformed('keys are not in order')

      this.lastKey = key
      at = end
    }

    tree.append(block.slice(start, at), count)
    return at
  }

  finish(): void {
    let hasMoreBlocks = true
    while (hasMoreBlocks) hasMoreBlocks = this.prepare()

    const hasAllTables = this.incompleteTables?.length === 0
    if (!hasAllTables || this.unfinishedLine.length > 0) throw new Malformed('the snapshot of the tables is incomplete')
    this.done(this.trees)
  }
}

function readHeader(bytes: Uint8Array): TableSummary[] {
  const header = parseStored(bytes)
  if (!hasFields(header, { v: 'number' }) || header['v'] !== formatVersion)
    throw new Malformed(`its header does not have version ${formatVersion}`)

  const { tables } = header
  if (!Array.isArray(tables) || !tables.every(isSummary) || hasDuplicateName(tables))
    throw new Malformed('its header is invalid')
  return tables
}

function hasDuplicateName(tables: readonly TableSummary[]): boolean {
  return new Set(tables.map(({ name }) => name)).size < tables.length
}

function isSummary(value: unknown): value is TableSummary {
  if (!hasFields(value, { name: 'string', size: 'number', sum: 'number' })) return false
  return Number.isSafeInteger(value['size']) && Number(value['size']) > 0
}
