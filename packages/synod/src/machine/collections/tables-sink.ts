import { decodeUtf8, joinBytes, Malformed, type SnapshotSink } from '../../core/index.ts'
import { explainDamage } from '../values/pieces.ts'
import { hasFields, parseStored } from '../values/stored-json.ts'
import { compareKeys, parseKey, type TableKey } from './keys.ts'
import { lineBreak, pageLengthMax, rowEnd, type Page } from './pages.ts'
import { formatVersion, type TableSummary } from './table-snapshot.ts'

// Reads a snapshot of `collections`. table-snapshot.ts describes the format, and pages.ts its rows.

/** What the sink needs of a `Tree`. A check of a snapshot passes one that keeps no rows. */
export interface GrowingTree {
  readonly size: number
  readonly sum: number
  append(page: Page, count: number): void
}

/**
 * Rebuilds the tables from the bytes of a `TablesSource`, in three phases. Any of them may throw `Malformed`.
 *
 * 1. `write` decodes the whole lines of each chunk into one string, a _block_. A block may span several tables.
 * 2. `prepare` checks the rows of one block, and cuts it into pages for the trees. That is slow, so each call
 *    handles only one block.
 * 3. `finish` passes the complete trees to `done`.
 */
export class TablesSink<Tree extends GrowingTree> implements SnapshotSink {
  private readonly createTree: () => Tree
  private readonly done: (trees: ReadonlyMap<string, Tree>) => void
  private readonly trees = new Map<string, Tree>()
  /** The header's tables that still lack rows. The first is being filled. Undefined until the header is read. */
  private incompleteTables: TableSummary[] | undefined
  /** The blocks that wait for `prepare`. The trees' pages are slices of them, so the state is not held twice. */
  private readonly blocks: string[] = []
  /** The last key that was read in the current table. The next one must be greater. */
  private lastKey: TableKey | undefined
  /** The pieces of a line whose end has not arrived. */
  private unfinishedLine: Uint8Array[] = []

  constructor(createTree: () => Tree, done: (trees: ReadonlyMap<string, Tree>) => void) {
    this.createTree = createTree
    this.done = done
  }

  write(bytes: Uint8Array): void {
    // Only whole lines are decoded, because a chunk may end within a character.
    const end = bytes.lastIndexOf(lineBreak) + 1
    if (end > 0) {
      const lines = joinBytes([...this.unfinishedLine.splice(0), bytes.subarray(0, end)])
      explainDamage('the tables', () => this.decode(lines))
    }

    // Keep a copy, because the caller may reuse its buffer.
    if (end < bytes.length) this.unfinishedLine.push(Uint8Array.from(bytes.subarray(end)))
  }

  /** Adds one more block to the trees. Returns true if others remain. */
  prepare(): boolean {
    explainDamage('the tables', () => this.addNextBlock())
    return this.blocks.length > 0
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
    // `prepare` may be called when no block is waiting.
    const block = this.blocks.shift() ?? ''

    // Each round adds one page to the first table that still lacks rows.
    let at = 0
    while (at < block.length) {
      const table = this.incompleteTables?.[0]
      if (table === undefined) throw new Malformed('it has too many rows')

      const tree = this.trees.get(table.name) ?? this.createTree()
      this.trees.set(table.name, tree)
      const missingRows = table.size - tree.size
      at = this.readPage(block, at, tree, missingRows)

      if (tree.size < table.size) continue

      // The table is complete, and the following rows belong to the next one. The tree's checksum is a signed 32-bit
      // integer, but the header's is unsigned.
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
