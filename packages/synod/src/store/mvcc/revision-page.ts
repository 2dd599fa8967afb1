import { assert, isInstance } from '../../core/index.ts'
import type { KeyTable } from './key-table.ts'
import type { KeyValue } from '../../wire/requests.ts'
import type { Change, KeyId, Place } from '../key.ts'
import { ValueSlabs } from './value-slabs.ts'

/**
 * The numeric fields of a change, which are stored as one row of numbers. Each value is the field's position in the
 * row.
 */
const columns = {
  modRevision: 0,
  createRevision: 1,
  /** The number of puts since the key was created, or 0 if the change is a deletion. */
  version: 2,
  /** The revision of the next change to the same key, or 0 if there is none yet. */
  supersededAt: 3,
  /** Where the value is in the page's `ValueSlabs`. */
  valueOffset: 4,
  valueLength: 5,
  /** The key's ID, or 0 once the change has been _reclaimed_: freed, because a compaction has made it obsolete. */
  key: 6,
  /** Orders the changes of one revision: 0 for its first change, 1 for the second, and so on. */
  position: 7,
} as const
const columnCount = 8

/**
 * An array of integers. It starts with four bytes for each, and is replaced by a wider one if an integer needs more.
 */
type Numbers = Uint32Array | Float64Array

export const changesPerPage = 1024
/** The initial capacity of a log's first page, so that a small store uses little memory. */
const changesAtFirst = 16
/**
 * A large array of values can get its own memory mapping, which returns to the system when the array is freed. Linux
 * allows a process only 65,530 mappings by default, so no more are made once the log has this size.
 */
const mappedBytesMax = 4 * 2 ** 30

/** Links to earlier changes of the same key. */
export interface Links {
  /** The key's previous change, or 0 if there is none. */
  readonly older: Place
  /** A skip link further back, so that any earlier change is only a few steps away. */
  readonly jump: Place
}

/** Which changes one pass over the log reclaims: the obsolete ones, with two exceptions. */
export interface ReclaimBounds {
  /** The revision of the compaction, which decides what is obsolete (see `Page.obsolete`). */
  readonly compacted: number
  /**
   * Changes after this revision are kept even if they are obsolete. It is usually `compacted - 1`, because a watch may
   * start at the compacted revision, and must then see all of its changes.
   */
  readonly wholeAfter: number
  /** Deletions after this revision are kept too, because the next incremental snapshot needs them. */
  keptFrom: number
}

/**
 * A page of the `RevisionLog`: up to 1,024 consecutive changes (puts and deletions), some of which may have been
 * reclaimed.
 *
 * Each change is a row of numbers in one typed array (see `columns`). The code refers to a change in three ways:
 *
 * - `place` numbers the changes of the whole log, and stays the same for as long as the change exists.
 * - `index` is the number of its row. This is `place - first`, until `shrink` drops the reclaimed rows.
 * - `row` is the array offset at which the row starts, which is `index * columnCount`.
 *
 * A change is freed in two steps. `reclaim` marks its row by setting the key to 0, and `shrink` later drops such rows.
 * For example, take a page whose `first` is 1025, with five changes of which three are reclaimed:
 *
 *     place                    1025    1026    1027    1028    1029
 *     is reclaimed             yes     yes     no      yes     no
 *     index before `shrink`    0       1       2       3       4       count 5, live 2
 *     index after `shrink`                     0               1       count 2, live 2, distances [2, 4]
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
  /** Two numbers for each row: its `older` and `jump` links. Allocated when the first change with links is added. */
  private links: Numbers | undefined
  private readonly values: ValueSlabs
  /** Once `shrink` has dropped rows: `place - first` for each remaining row, in ascending order. */
  private distances: Uint16Array | undefined

  /**
   * `previous` is the page before this one, if there is one. This page expects its values to be as large as those of
   * that page. `logBytes` is the size of the whole log so far.
   */
  constructor(table: KeyTable, first: Place, previous?: Page, logBytes = 0) {
    this.table = table
    this.first = first
    this.end = first
    this.rows = new Uint32Array((previous === undefined ? changesAtFirst : changesPerPage) * columnCount)
    this.values = new ValueSlabs(logBytes < mappedBytesMax, previous?.values.used)
  }

  get isFull(): boolean {
    return this.end - this.first === changesPerPage
  }

  append(change: Change, key: KeyId, links: Links): void {
    const row = this.count * columnCount
    if (row === this.rows.length) this.resize(Math.min(changesPerPage, 2 * this.count))

    const { value, modRevision, createRevision, version } = change
    const rows = widened(this.rows, Math.max(modRevision, createRevision, version))
    this.rows = rows
    rows[row + columns.modRevision] = modRevision
    rows[row + columns.createRevision] = createRevision
    rows[row + columns.version] = version
    rows[row + columns.valueOffset] = this.values.add(value)
    rows[row + columns.valueLength] = value.length
    rows[row + columns.key] = key
    rows[row + columns.position] = change.position

    // Most changes have no lease, and many have no links, so those arrays exist only if they are needed.
    if (change.lease !== 0n) {
      this.leases ??= new BigInt64Array(rows.length / columnCount)
      this.leases[this.count] = change.lease
    }
    if (links.older !== 0) {
      this.links = widened(this.links ?? new Uint32Array((2 * rows.length) / columnCount), links.older)
      this.links[2 * this.count] = links.older
      this.links[2 * this.count + 1] = links.jump
    }

    this.end++
    this.count++
    this.live++
  }

  /** Changes the capacity of all arrays that have an entry for each change. */
  private resize(changes: number): void {
    const { leases } = this
    this.rows = resized(this.rows, changes * columnCount)
    this.links &&= resized(this.links, 2 * changes)

    if (leases === undefined) return
    this.leases = new BigInt64Array(changes)
    this.leases.set(leases.subarray(0, changes))
  }

  /** Records the revision of the next change to the same key. */
  supersede(place: Place, modRevision: number): void {
    this.rows = widened(this.rows, modRevision)
    this.rows[this.rowOf(place) + columns.supersededAt] = modRevision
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
    return this.field(place, columns.modRevision)
  }

  createRevision(place: Place): number {
    return this.field(place, columns.createRevision)
  }

  version(place: Place): number {
    return this.field(place, columns.version)
  }

  /** The previous change to the same key, which may have been reclaimed, or 0 if there was none. */
  older(place: Place): Place {
    return this.links?.[2 * this.indexOf(place)] ?? 0
  }

  /** An earlier change to the same key, possibly far back. See `Links`. */
  jump(place: Place): Place {
    return this.links?.[2 * this.indexOf(place) + 1] ?? 0
  }

  position(place: Place): number {
    return this.field(place, columns.position)
  }

  lease(place: Place): bigint {
    return this.leases?.[this.indexOf(place)] ?? 0n
  }

  valueLength(place: Place): number {
    return this.field(place, columns.valueLength)
  }

  /** Returns a view, whose bytes are never overwritten. */
  value(place: Place): Uint8Array {
    const row = this.rowOf(place)
    return this.values.read(this.rows[row + columns.valueOffset] ?? 0, this.rows[row + columns.valueLength] ?? 0)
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
   * Whether a compaction at the revision `compacted` has made this change obsolete. Reads at that revision or later
   * need only each key's newest change up to it, and not even that if it is a deletion.
   */
  obsolete(place: Place, compacted: number): boolean {
    return this.isRowObsolete(this.rowOf(place), compacted)
  }

  private isRowObsolete(row: number, compacted: number): boolean {
    if ((this.rows[row + columns.modRevision] ?? 0) > compacted) return false

    const supersededAt = this.rows[row + columns.supersededAt] ?? 0
    const isSuperseded = supersededAt !== 0 && supersededAt <= compacted
    const isDeletion = this.rows[row + columns.version] === 0
    return isDeletion || isSuperseded
  }

  private field(place: Place, column: number): number {
    return this.rows[this.rowOf(place) + column] ?? 0
  }

  private rowOf(place: Place): number {
    return this.indexOf(place) * columnCount
  }

  /** The index of a change's row. If `shrink` has dropped that row, returns the index of the next one that is left. */
  private indexOf(place: Place): number {
    const distance = place - this.first
    const distances = this.distances
    if (distances === undefined) return distance

    // Rows have been dropped, so find the distance by binary search.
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
    return this.rows[index * columnCount + columns.key] ?? 0
  }

  /**
   * Loads the change's row and links into the CPU caches, because the next change to its key will read them. The result
   * means nothing: the caller keeps it only so that V8 cannot remove the reads.
   */
  prefetch(place: Place): number {
    const index = this.indexOf(place)
    return (this.rows[index * columnCount] ?? 0) ^ (this.links?.[2 * index] ?? 0)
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
      if (this.isRowObsolete(index * columnCount, compacted))
        visit(this.keyAt(index), this.rows[index * columnCount + columns.valueLength] ?? 0)
  }

  /** Frees the obsolete changes, except for those that the bounds keep, and calls `forgotten` for each. */
  reclaim(
    { compacted, wholeAfter, keptFrom }: ReclaimBounds,
    forgotten: (key: KeyId, place: Place, valueLength: number) => void,
  ): void {
    for (let index = this.nextIndex(0); index < this.count; index = this.nextIndex(index + 1)) {
      const row = index * columnCount
      const modRevision = this.rows[row + columns.modRevision] ?? 0
      if (!this.isRowObsolete(row, compacted) || modRevision > wholeAfter) continue
      const isDeletion = this.rows[row + columns.version] === 0
      if (isDeletion && modRevision > keptFrom) continue

      const key = this.keyAt(index)
      const length = this.rows[row + columns.valueLength] ?? 0
      this.values.remove(this.rows[row + columns.valueOffset] ?? 0, length)
      this.rows[row + columns.key] = 0
      this.live--
      forgotten(key, this.placeAt(index), length)
    }
  }

  /**
   * Moves the remaining data to smaller arrays if much of the space is unused. No changes may be appended afterward.
   */
  shrink(): void {
    if (this.live === 0) return

    const areMostRowsUnused = this.live * 2 < this.count
    if (areMostRowsUnused) this.shrinkRows()

    const isThirdOfSlabsUnused = this.values.used * 3 < this.values.allocated * 2
    if (isThirdOfSlabsUnused) this.shrinkValues()
  }

  /** Drops the rows of reclaimed changes, by moving the other rows to the front. */
  private shrinkRows(): void {
    const distances = new Uint16Array(this.live)
    let kept = 0
    for (let index = this.nextIndex(0); index < this.count; index = this.nextIndex(index + 1)) {
      distances[kept] = this.placeAt(index) - this.first
      this.rows.copyWithin(kept * columnCount, index * columnCount, (index + 1) * columnCount)
      this.leases?.copyWithin(kept, index, index + 1)
      this.links?.copyWithin(2 * kept, 2 * index, 2 * index + 2)
      kept++
    }
    assert(kept === this.live, 'a page has as many changes as it counts')

    this.resize(kept)
    this.distances = distances
    this.count = kept
  }

  /** Copies the remaining values to new slabs, and records their new offsets. */
  private shrinkValues(): void {
    const { rows } = this
    this.values.rewrite((move) => {
      for (let index = this.nextIndex(0); index < this.count; index = this.nextIndex(index + 1)) {
        const row = index * columnCount
        rows[row + columns.valueOffset] = move(
          rows[row + columns.valueOffset] ?? 0,
          rows[row + columns.valueLength] ?? 0,
        )
      }
    })
  }
}

const noBytes = new Uint8Array(0)

/** Returns an array that can also hold `largest`: the same one if it is wide enough, and otherwise a wider copy. */
function widened(numbers: Numbers, largest: number): Numbers {
  return largest <= 0xffff_ffff || isInstance(numbers, Float64Array) ? numbers : new Float64Array(numbers)
}

/** Copies the numbers into a new array of the given length. */
function resized(numbers: Numbers, length: number): Numbers {
  const next = isInstance(numbers, Float64Array) ? new Float64Array(length) : new Uint32Array(length)
  next.set(numbers.subarray(0, length))
  return next
}
