import { Malformed } from '../../core/index.ts'
import { PageHeap } from './page-heap.ts'
import { PageIndex } from './page-index.ts'
import { hashOf, Pages } from './pages.ts'
import { earliestTimeIn, endOf, rowIn, timeAt, validRows, type TimedRow } from './row-text.ts'

/** Called with the value of each row that is added or loaded (1), or removed (-1). */
type CountValue = (value: string, sign: 1 | -1) => void

/** Where a row begins: the number of its page, and the position in that page's text. */
interface Place {
  readonly page: number
  readonly start: number
}

/**
 * The table behind timers and idempotency keys. Its rows have unique names, and are ordered by their time and then by
 * insertion. A `PageIndex` finds a row by name, and a `PageHeap` finds the earliest one.
 *
 * Rows are stored as lines in short numbered texts called _pages_. A line has the time, the name as JSON, `value` and
 * `unchecked` (a second value, which the checksum omits), separated by tabs. New rows go to the last page, so saving
 * the changed pages writes little more than those rows.
 *
 * With → for a tab, two pages may look like this. Rows stay where they were inserted, so no page is sorted by time.
 *
 * ```text
 * page 0:  900→"report"→["send"]→       page 1:  700→"cleanup"→["purge"]→
 *          500→"retry"→["ping"]→
 * ```
 *
 * The heap has page 0 at time 500, and page 1 at 700. So `first` scans page 0 for the row with the time 500. The index
 * maps the hash of `"cleanup"` to page 1, so `get('cleanup')` scans only that page.
 */
export class TimedTable {
  readonly pages: Pages
  size = 0
  /** The table's checksum: the sum of the rows' hashes. It does not depend on how they are divided into pages. */
  sum = 0
  /** Maps the hash of a name to the pages that may have its row. */
  private readonly index = new PageIndex()
  /** The pages, ordered by the time of each page's earliest row. */
  private readonly heap = new PageHeap()
  private readonly seed: number
  private readonly countValue: CountValue | undefined

  /**
   * Set `tracksChanges` if the storage saves the changed pages in its own files. `seed` is for hashing names in the
   * index. If callers cannot guess it, they cannot choose names that collide.
   */
  constructor(tracksChanges: boolean, seed: number, countValue?: CountValue) {
    this.pages = new Pages(tracksChanges)
    this.seed = seed
    this.countValue = countValue
  }

  /** The earliest time, or Infinity if the table is empty. */
  get firstTime(): number {
    return this.heap.first?.time ?? Infinity
  }

  first(): TimedRow | undefined {
    return this.rowAt(this.firstPlace())
  }

  get(name: string): TimedRow | undefined {
    if (this.size === 0) return undefined
    return this.rowAt(this.placeOf(JSON.stringify(name)))
  }

  /**
   * Returns up to `limit` rows that `matches` accepts, in the order of their insertion. To speed up the search, pass a
   * `substring` that every such row contains. Pages without it are then skipped unparsed.
   */
  find(limit: number, substring = '', matches: (row: TimedRow) => boolean = () => true): TimedRow[] {
    const rows: TimedRow[] = []
    for (const text of this.pages.all().texts) {
      if (!text.includes(substring)) continue

      for (let at = 0; at < text.length; at = endOf(text, at)) {
        const row = rowIn(text, at)
        if (matches(row)) rows.push(row)
        if (rows.length === limit) return rows
      }
    }
    return rows
  }

  /** Counts the rows whose time is at most `time`, up to `limit`. */
  countThrough(time: number, limit: number): number {
    let count = 0
    for (const page of this.heap.through(time)) {
      const text = this.pages.get(page)
      for (let at = 0; at < text.length; at = endOf(text, at)) if (timeAt(text, at) <= time) count++
      if (count >= limit) return limit
    }
    return count
  }

  /** Returns up to `limit` of the earliest rows whose time is at most `time`, in order. */
  earliest(time: number, limit: number): TimedRow[] {
    // Only the first `limit` pages of the heap are needed. Each has a row that comes before all rows of later pages.
    const places: (Place & { readonly time: number })[] = []
    for (const page of this.heap.earliest(time, limit)) {
      const text = this.pages.get(page)
      for (let start = 0; start < text.length; start = endOf(text, start))
        places.push({ page, start, time: timeAt(text, start) })
    }

    const due = places.filter((place) => place.time <= time)
    due.sort((a, b) => a.time - b.time || a.page - b.page || a.start - b.start)
    return due.slice(0, limit).map(({ page, start }) => rowIn(this.pages.get(page), start))
  }

  /** Replaces the field `unchecked` of a row, which keeps its place in the order. */
  setUnchecked(name: string, unchecked: string): void {
    const place = this.placeOf(JSON.stringify(name))
    if (place === undefined) return

    const text = this.pages.get(place.page)
    const lineBreak = endOf(text, place.start) - 1
    const start = text.lastIndexOf('\t', lineBreak) + 1
    this.pages.set(place.page, [text.slice(0, start), unchecked, text.slice(lineBreak)].join(''))
  }

  /** Replaces any row with the same name. */
  put({ name, time, value, unchecked }: TimedRow): void {
    const quoted = JSON.stringify(name)
    this.remove(this.placeOf(quoted))

    const row = `${time}\t${quoted}\t${value}\t${unchecked}\n`
    const page = this.pages.append(row)

    const text = this.pages.get(page)
    this.registerRow(page, text, text.length - row.length, 1)
    if (time < this.heap.timeOf(page)) this.heap.set(page, time)
  }

  delete(name: string): void {
    if (this.size > 0) this.remove(this.placeOf(JSON.stringify(name)))
  }

  deleteFirst(): void {
    this.remove(this.firstPlace())
  }

  /** Adds the next stored page. Throws `Malformed`. */
  load(id: string, text: string): void {
    const page = this.pages.load(id, text)
    if (!validRows.test(text)) throw new Malformed('it has an invalid row')

    for (let at = 0; at < text.length; at = endOf(text, at)) this.registerRow(page, text, at, 1)
    this.heap.set(page, earliestTimeIn(text))
  }

  private firstPlace(): Place | undefined {
    const { first } = this.heap
    if (first === undefined) return undefined

    const text = this.pages.get(first.page)
    let start = 0
    while (timeAt(text, start) !== first.time) start = endOf(text, start)
    return { page: first.page, start }
  }

  /** Finds the row whose name, as JSON, is `quoted`. */
  private placeOf(quoted: string): Place | undefined {
    return this.index.find(hashOf(this.seed, quoted), (page) => {
      const text = this.pages.get(page)
      for (let start = 0; start < text.length; start = endOf(text, start)) {
        const nameStart = text.indexOf('\t', start) + 1
        if (text.startsWith(quoted, nameStart)) return { page, start }
      }
      return undefined
    })
  }

  private rowAt(place: Place | undefined): TimedRow | undefined {
    return place && rowIn(this.pages.get(place.page), place.start)
  }

  private remove(place: Place | undefined): void {
    if (place === undefined) return

    const { page, start } = place
    const text = this.pages.get(page)
    const rest = [text.slice(0, start), text.slice(endOf(text, start))].join('')

    this.registerRow(page, text, start, -1)
    this.pages.set(page, rest)

    // If the row was the earliest in its page, the page's place in the heap changes.
    if (timeAt(text, start) === this.heap.timeOf(page)) this.heap.set(page, earliestTimeIn(rest))
  }

  /**
   * Updates the index, `size` and `sum` for the row at `start` in a page's `text`, which is added (1) or removed (-1).
   */
  private registerRow(page: number, text: string, start: number, sign: 1 | -1): void {
    const nameStart = text.indexOf('\t', start) + 1
    const nameEnd = text.indexOf('\t', nameStart)
    const hash = hashOf(this.seed, text, nameStart, nameEnd)
    if (sign === 1) this.index.add(hash, page)
    else this.index.delete(hash, page)
    this.size += sign

    // The row's hash ends before its last field, `unchecked`.
    const valueEnd = text.indexOf('\t', nameEnd + 1)
    this.sum = (this.sum + sign * hashOf(0, text, start, valueEnd)) | 0
    this.countValue?.(text.slice(nameEnd + 1, valueEnd), sign)
  }
}
