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

/** The rows of each table, by name. */
export type Trees = ReadonlyMap<string, Tree>

interface TableSummary {
  readonly name: string
  readonly size: number
  readonly sum: number
}

const formatVersion = 1

/** Empty tables are omitted, and the others are sorted, so the order of a schema and its unused tables do not matter. */
function nonEmptyTables(trees: Trees): [string, Tree][] {
  return [...trees].filter(([, tree]) => tree.size > 0).toSorted(([a], [b]) => compareKeys(a, b))
}

/** The first line of a snapshot. It has the size and checksum of each table, so it also serves as the state's digest. */
export function headerOf(trees: Trees): string {
  const tables = nonEmptyTables(trees).map(([name, { size, sum }]): TableSummary => ({ name, size, sum: sum >>> 0 }))
  return `${JSON.stringify({ v: formatVersion, tables })}\n`
}

/** Writes the header and then the rows of each table, as UTF-8. The bytes do not depend on where pages were split. */
export class TablesSource implements SnapshotSource {
  /** The texts that remain, last first. A page is released once it is written. */
  private texts: Page[]
  /** Encoded bytes that did not fit into the previous chunk. */
  private pending: Uint8Array = new Uint8Array(0)

  constructor(trees: Trees) {
    const pages = nonEmptyTables(trees).map(([, tree]) => tree.pages())
    this.texts = [headerOf(trees)].concat(...pages).toReversed()
  }

  /** Returns the next chunk, or undefined at the end of the snapshot. */
  next(): Uint8Array | undefined {
    let text = ''
    while (this.pending.length + text.length < chunkBytesMax && this.texts.length > 0) text += this.texts.pop()

    const bytes = text === '' ? this.pending : joinBytes([this.pending, encodeUtf8(text)])
    this.pending = bytes.subarray(chunkBytesMax)
    return bytes.length === 0 ? undefined : bytes.subarray(0, chunkBytesMax)
  }

  close(): void {
    this.texts = []
  }
}

/**
 * Takes the bytes of a `TablesSource`. Checking and indexing the rows is slower than reading them, so `prepare` does it
 * one chunk at a time. `done` gets the trees once they are complete. Any call may throw `Malformed`.
 */
export class TablesSink implements SnapshotSink {
  private readonly done: (trees: Trees) => void
  private readonly trees = new Map<string, Tree>()
  /** The tables that are not complete yet. It is undefined until the header is read. */
  private expected: TableSummary[] | undefined
  /** The rows that have arrived. The pages are slices of these texts, so the state is not held twice. */
  private readonly texts: string[] = []
  /** How many of those texts are in the trees. */
  private indexed = 0
  /** The last key that was read in the current table. The next one must be greater. */
  private lastKey: TableKey | undefined
  /** The beginning of a line whose end has not arrived. */
  private partial: Uint8Array[] = []

  constructor(done: (trees: Trees) => void) {
    this.done = done
  }

  write(bytes: Uint8Array): void {
    // Only whole lines are decoded, because a chunk may end within a character.
    const end = bytes.lastIndexOf(lineBreak) + 1
    if (end > 0) {
      const lines = joinBytes([...this.partial.splice(0), bytes.subarray(0, end)])
      explainDamage('the tables', () => this.decode(lines))
    }

    if (end < bytes.length) this.partial.push(Uint8Array.from(bytes.subarray(end)))
  }

  /** Indexes one more text. Returns true if others remain. */
  prepare(): boolean {
    explainDamage('the tables', () => this.index())
    return this.indexed < this.texts.length
  }

  private decode(lines: Uint8Array): void {
    // The snapshot's first line is the header. `start` is where the rows begin.
    const start = this.expected === undefined ? lines.indexOf(lineBreak) + 1 : 0
    this.expected ??= readHeader(lines.subarray(0, start))
    this.texts.push(decodeUtf8(lines.subarray(start)))
  }

  /** Adds the rows of the next text to the trees. */
  private index(): void {
    const rows = this.texts[this.indexed] ?? ''
    this.indexed++

    for (let at = 0; at < rows.length;) {
      const table = this.expected?.[0]
      if (table === undefined) throw new Malformed('it has too many rows')

      const tree = this.trees.get(table.name) ?? new Tree()
      this.trees.set(table.name, tree)
      at = this.readPage(rows, at, tree, table.size - tree.size)

      if (tree.size < table.size) continue

      // The table is complete.
      if (tree.sum >>> 0 !== table.sum) throw new Malformed(`table ${table.name} has the wrong checksum`)
      this.expected?.shift()
      this.lastKey = undefined
    }
  }

  /** Appends one page of at most `countMax` rows to the tree, and returns where it ends. */
  private readPage(rows: string, start: number, tree: Tree, countMax: number): number {
    let at = start
    let count = 0
    for (; at < rows.length && count < countMax; count++) {
      const tab = rows.indexOf('\t', at)
      const end = rowEnd(rows, at)
      if (count > 0 && end - start > pageLengthMax) break

      if (tab < 0 || tab > end) throw new Malformed('a row has no value')
      const key = parseKey(rows.slice(at, tab))
      if (this.lastKey !== undefined && compareKeys(this.lastKey, key) >= 0)
        throw new Malformed('keys are not in order')

      this.lastKey = key
      at = end
    }

    tree.append(rows.slice(start, at), count)
    return at
  }

  finish(): void {
    while (this.prepare());

    if (this.expected?.length !== 0 || this.partial.length > 0)
      throw new Malformed('the snapshot of the tables is incomplete')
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
