import { assert, isInstance } from '../../core/index.ts'
import type { KeyTable } from './key-table.ts'
import type { KeyValue } from '../../wire/requests.ts'
import type { Change, KeyId, Place } from '../key.ts'
import { ValueSlabs } from './value-slabs.ts'

/** The numeric fields of a change, stored as one row. The key ID is 0 once the change has been reclaimed. */
const columns = {
  modRevision: 0,
  createRevision: 1,
  version: 2,
  /** The revision of the next change to the same key, or 0 if there is none yet. */
  next: 3,
  /** Where the value is in the page's `ValueSlabs`, and its length. */
  offset: 4,
  length: 5,
  key: 6,
  /** The position of the change within its revision. */
  position: 7,
} as const
/** The number of columns. */
const width = 8

/** Integers take four bytes each, until one of them needs more. */
type Numbers = Uint32Array | Float64Array

export const changesPerPage = 1024
/** The initial capacity of a log's first page, so that a small store uses little memory. */
const changesAtFirst = 16
/**
 * Up to this size of the log, large slabs of values get their own memory mappings. Linux allows a process only 65,530
 * mappings by default, so a larger log adds no more.
 */
const mappedBytesMax = 4 * 2 ** 30

/** Links to earlier changes of the same key. */
export interface Links {
  readonly older: Place
  /** A skip link further back, so that any earlier change is only a few steps away. */
  readonly jump: Place
}

/** Which changes one pass over the log reclaims. */
export interface ReclaimBounds {
  /** The revision of the compaction, which decides what is obsolete. */
  readonly compacted: number
  /** All changes after this revision are kept. */
  readonly wholeAfter: number
  /** Deletions after this revision are kept. */
  keptFrom: number
}

/**
 * A page of the `RevisionLog`: up to 1,024 consecutive changes, some of which may have been reclaimed.
 *
 * Each change is a row of eight numbers in one typed array (see `columns`). The code refers to a change in three ways:
 *
 * - `place` is its position in the whole log, which never changes.
 * - `index` is the number of its row. This is `place - first`, until `shrink` drops the reclaimed rows.
 * - `row` is the array offset at which the row starts, which is `index * width`.
 */
export class Page {
  /** The page covers the places from `first` (inclusive) to `end` (exclusive). */
  readonly first: Place
  end: Place
  /** The number of rows in use, including reclaimed ones. */
  count = 0
  /** The number of changes that are not reclaimed. */
  live = 0
  private readonly table: KeyTable
  private rows: Numbers
  /** The lease of each row. Allocated when the first change with a lease is added. */
  private leases: BigInt64Array | undefined
  /** `older` and `jump` for each row. Allocated when the first change with a predecessor is added. */
  private links: Numbers | undefined
  private readonly values: ValueSlabs
  /** Each row's distance from `first`. Set only once the page has shrunk. */
  private distances: Uint16Array | undefined

  /**
   * `before` is the previous page, which is used to estimate the size of this page's values. `logBytes` is the size of
   * the whole log so far.
   */
  constructor(table: KeyTable, first: Place, before?: Page, logBytes = 0) {
    this.table = table
    this.first = first
    this.end = first
    this.rows = new Uint32Array((before === undefined ? changesAtFirst : changesPerPage) * width)
    this.values = new ValueSlabs(logBytes < mappedBytesMax, before?.values.used)
  }

  get isFull(): boolean {
    return this.end - this.first === changesPerPage
  }

  append(change: Change, key: KeyId, links: Links): void {
    const row = this.count * width
    if (row === this.rows.length) this.resize(Math.min(changesPerPage, 2 * this.count))

    const { value, modRevision, createRevision, version } = change
    const rows = widened(this.rows, Math.max(modRevision, createRevision, version))
    this.rows = rows
    rows[row + columns.modRevision] = modRevision
    rows[row + columns.createRevision] = createRevision
    rows[row + columns.version] = version
    rows[row + columns.offset] = this.values.add(value)
    rows[row + columns.length] = value.length
    rows[row + columns.key] = key
    rows[row + columns.position] = change.position

    if (change.lease !== 0n) {
      this.leases ??= new BigInt64Array(rows.length / width)
      this.leases[this.count] = change.lease
    }
    if (links.older !== 0) {
      this.links = widened(this.links ?? new Uint32Array((2 * rows.length) / width), links.older)
      this.links[2 * this.count] = links.older
      this.links[2 * this.count + 1] = links.jump
    }

    this.end++
    this.count++
    this.live++
  }

  private resize(changes: number): void {
    const { leases } = this
    this.rows = resized(this.rows, changes * width)
    this.links &&= resized(this.links, 2 * changes)

    if (leases === undefined) return
    this.leases = new BigInt64Array(changes)
    this.leases.set(leases.subarray(0, changes))
  }

  /** Records the revision of the next change to the same key. */
  supersede(place: Place, modRevision: number): void {
    this.rows = widened(this.rows, modRevision)
    this.rows[this.rowOf(place) + columns.next] = modRevision
  }

  /** Whether the change is in this page and has not been reclaimed. */
  has(place: Place): boolean {
    const index = this.indexOf(place)
    return index < this.count && this.placeAt(index) === place && this.keyAt(index) !== 0
  }

  key(place: Place): KeyId {
    return this.keyAt(this.indexOf(place))
  }

  /** The key's bytes, as a view that is valid only until the store changes. */
  keyView(place: Place): Uint8Array {
    return this.table.view(this.key(place))
  }

  modRevision(place: Place): number {
    return this.number(place, columns.modRevision)
  }

  createRevision(place: Place): number {
    return this.number(place, columns.createRevision)
  }

  version(place: Place): number {
    return this.number(place, columns.version)
  }

  /** The previous change to the same key, which may have been reclaimed, or 0 if there was none. */
  older(place: Place): Place {
    return this.links?.[2 * this.indexOf(place)] ?? 0
  }

  jump(place: Place): Place {
    return this.links?.[2 * this.indexOf(place) + 1] ?? 0
  }

  position(place: Place): number {
    return this.number(place, columns.position)
  }

  lease(place: Place): bigint {
    return this.leases?.[this.indexOf(place)] ?? 0n
  }

  valueLength(place: Place): number {
    return this.number(place, columns.length)
  }

  /** Returns a view, whose bytes are never overwritten. */
  value(place: Place): Uint8Array {
    const row = this.rowOf(place)
    return this.values.read(this.rows[row + columns.offset] ?? 0, this.rows[row + columns.length] ?? 0)
  }

  /** The key-value pair that a client gets. */
  keyValue(place: Place, withValue: boolean): KeyValue {
    const row = this.rowOf(place)
    return {
      key: this.keyView(place).slice(),
      createRevision: this.rows[row + columns.createRevision] ?? 0,
      modRevision: this.rows[row + columns.modRevision] ?? 0,
      version: this.rows[row + columns.version] ?? 0,
      value: withValue ? this.value(place) : noBytes,
      lease: this.lease(place),
    }
  }

  /**
   * Whether a compaction at `compacted` leaves no readable revision that contains this change. A key's newest change up
   * to the compacted revision is kept, unless it is a deletion.
   */
  obsolete(place: Place, compacted: number): boolean {
    return this.isRowObsolete(this.rowOf(place), compacted)
  }

  private isRowObsolete(row: number, compacted: number): boolean {
    if ((this.rows[row + columns.modRevision] ?? 0) > compacted) return false

    const next = this.rows[row + columns.next] ?? 0
    const isSuperseded = next !== 0 && next <= compacted
    return this.rows[row + columns.version] === 0 || isSuperseded
  }

  private number(place: Place, column: number): number {
    return this.rows[this.rowOf(place) + column] ?? 0
  }

  private rowOf(place: Place): number {
    return this.indexOf(place) * width
  }

  /** The row of a change. For a reclaimed change, this is its former row or that of a later change. */
  private indexOf(place: Place): number {
    const distance = place - this.first
    const distances = this.distances
    if (distances === undefined) return distance

    let low = 0
    let high = distances.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((distances[middle] ?? 0) < distance) low = middle + 1
      else high = middle
    }
    return low
  }

  placeAt(index: number): Place {
    return this.first + (this.distances === undefined ? index : (this.distances[index] ?? 0))
  }

  /** The key of the change in this row, or 0 if the change was reclaimed. */
  keyAt(index: number): KeyId {
    return this.rows[index * width + columns.key] ?? 0
  }

  /**
   * Prefetches the memory that the next change to this key reads. The result means nothing: `prefetch.ts` keeps it only
   * so that V8 cannot remove the reads.
   */
  prefetch(place: Place): number {
    const index = this.indexOf(place)
    return (this.rows[index * width] ?? 0) ^ (this.links?.[2 * index] ?? 0)
  }

  /** Prefetches all key records, for a reader that scans the whole page. */
  prefetchKeys(): void {
    for (let index = 0; index < this.count; index++) this.table.prefetch(this.keyAt(index))
  }

  /** The first row at or after `from` that has not been reclaimed, or `count` if there is none. */
  nextIndex(from: number): number {
    let index = from
    while (index < this.count && this.keyAt(index) === 0) index++
    return index
  }

  /** Visits the changes that are obsolete after a compaction but not yet reclaimed. */
  eachObsolete(compacted: number, visit: (key: KeyId, valueLength: number) => void): void {
    for (let index = this.nextIndex(0); index < this.count; index = this.nextIndex(index + 1))
      if (this.isRowObsolete(index * width, compacted))
        visit(this.keyAt(index), this.rows[index * width + columns.length] ?? 0)
  }

  /** Removes the changes that are obsolete after a compaction, except for those that the bounds keep. */
  reclaim(
    { compacted, wholeAfter, keptFrom }: ReclaimBounds,
    forgotten: (key: KeyId, place: Place, valueLength: number) => void,
  ): void {
    for (let index = this.nextIndex(0); index < this.count; index = this.nextIndex(index + 1)) {
      const row = index * width
      const modRevision = this.rows[row + columns.modRevision] ?? 0
      if (!this.isRowObsolete(row, compacted) || modRevision > wholeAfter) continue
      const isDeletion = this.rows[row + columns.version] === 0
      if (isDeletion && modRevision > keptFrom) continue

      const key = this.keyAt(index)
      const length = this.rows[row + columns.length] ?? 0
      this.values.remove(this.rows[row + columns.offset] ?? 0, length)
      this.rows[row + columns.key] = 0
      this.live--
      forgotten(key, this.placeAt(index), length)
    }
  }

  /** Moves the remaining data to smaller arrays if much of the space is unused. No changes may be appended afterward. */
  shrink(): void {
    if (this.live === 0) return

    const areMostRowsUnused = this.live * 2 < this.count
    if (areMostRowsUnused) this.shrinkRows()

    const isThirdOfSlabsUnused = this.values.used * 3 < this.values.allocated * 2
    if (isThirdOfSlabsUnused) this.shrinkValues()
  }

  private shrinkRows(): void {
    const distances = new Uint16Array(this.live)
    let kept = 0
    for (let index = this.nextIndex(0); index < this.count; index = this.nextIndex(index + 1)) {
      distances[kept] = this.placeAt(index) - this.first
      this.rows.copyWithin(kept * width, index * width, (index + 1) * width)
      this.leases?.copyWithin(kept, index, index + 1)
      this.links?.copyWithin(2 * kept, 2 * index, 2 * index + 2)
      kept++
    }
    assert(kept === this.live, 'a page has as many changes as it counts')

    this.resize(kept)
    this.distances = distances
    this.count = kept
  }

  private shrinkValues(): void {
    const { rows } = this
    this.values.rewrite((move) => {
      for (let index = this.nextIndex(0); index < this.count; index = this.nextIndex(index + 1)) {
        const row = index * width
        rows[row + columns.offset] = move(rows[row + columns.offset] ?? 0, rows[row + columns.length] ?? 0)
      }
    })
  }
}

const noBytes = new Uint8Array(0)

/** Returns the numbers in an array that can also hold `largest`. */
function widened(numbers: Numbers, largest: number): Numbers {
  return largest <= 0xffff_ffff || isInstance(numbers, Float64Array) ? numbers : new Float64Array(numbers)
}

/** Copies the numbers into a new array of the given length. */
function resized(numbers: Numbers, length: number): Numbers {
  const next = isInstance(numbers, Float64Array) ? new Float64Array(length) : new Uint32Array(length)
  next.set(numbers.subarray(0, length))
  return next
}
