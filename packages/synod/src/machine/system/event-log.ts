import { Malformed } from '../../core/index.ts'
import { hashOf, Pages } from './pages.ts'

/** An event as it is stored. */
export interface LoggedEvent {
  readonly position: string
  readonly text: string
}

/**
 * Why the events after a position cannot be read. `expired`: they are no longer kept. `ahead`: the position is beyond
 * the newest event. `foreign`: it comes from another history, such as the one that a restore has discarded.
 */
export type Unreadable = 'expired' | 'ahead' | 'foreign'

const countDigits = 16
/** A position is the count, a hyphen and eight hexadecimal digits, such as `0000000000000042-9e3779b1`. */
const positionLength = countDigits + 9
/** A line with only a position, and then at least one line with a position, a tab and an event. */
const validPage = /^\d{16}-[\da-f]{8}\n(?:\d{16}-[\da-f]{8}\t[^\n]+\n)+$/

export function isPosition(value: unknown): value is string {
  return typeof value === 'string' && /^\d{16}-[\da-f]{8}$/.test(value)
}

/**
 * Keeps the newest events that commands have emitted, for `subscribe` to read.
 *
 * Each event has a _position_, from which a subscriber can resume. It consists of the count of all events up to this
 * one, and a hash of those events and their times. The hash matters after a restore from a backup, when new events
 * reuse the counts of lost ones: a position stays valid exactly if the backup contains its event.
 *
 * Events are stored in _pages_, which are short numbered texts. A page's first line is the position of the event before
 * the page. Each further line has an event's position, a tab and the event.
 */
export class EventLog {
  readonly pages: Pages
  /** The position of the newest event. */
  position: string = positionOf(0, 0)
  /** The running hash of all events so far and their times. It is the second part of `position`. */
  sum = 0
  /** The number of all events so far, including those that are no longer kept. */
  private count = 0
  /** The number of the oldest page that is kept. */
  private firstPage = 0
  private readonly lengthMax: number

  /**
   * `isSaved` is true if the storage saves changed pages in its own files, so that changes must be tracked. About
   * `lengthMax` characters of events are kept.
   */
  constructor(isSaved: boolean, lengthMax: number) {
    this.pages = new Pages(isSaved)
    this.lengthMax = lengthMax
  }

  add(text: string, time: number): void {
    const { pages, position: previous } = this
    this.sum = hashOf(this.sum ^ time, text)
    this.count++
    this.position = positionOf(this.count, this.sum)
    // The second argument is the first line of a new page, in case this event begins one.
    pages.append(`${this.position}\t${text}\n`, `${previous}\n`)

    // Drop the oldest page while the others alone reach the limit.
    while (pages.length - pages.get(this.firstPage).length >= this.lengthMax) {
      pages.set(this.firstPage, '')
      this.firstPage++
    }
  }

  /** Returns the next few events after this position, or none if it is the newest. */
  after(position: string): LoggedEvent[] | Unreadable {
    if (position === this.position) return []

    const count = countOf(position)
    if (count > this.count) return 'ahead'
    // The count is that of the newest position, so the hash must be what differs.
    if (count === this.count) return 'foreign'

    const page = this.pageAfter(count)
    const countBeforePage = countOf(page)
    if (count < countBeforePage) return 'expired'

    // Skip to the line with the caller's count. Its hash shows whether the history up to there is the same. The -1
    // drops the empty string after the last line break.
    const [lineAtCount, ...lines] = page.split('\n').slice(count - countBeforePage, -1)
    if (lineAtCount?.startsWith(position) !== true) return 'foreign'

    return lines.map((line) => ({ position: line.slice(0, positionLength), text: line.slice(positionLength + 1) }))
  }

  /** Finds the page with event number `count + 1` by binary search. Returns the oldest page if that event is gone. */
  private pageAfter(count: number): string {
    let low = this.firstPage
    let high = this.pages.last
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (countOf(this.pages.get(middle)) <= count) low = middle
      else high = middle - 1
    }
    return this.pages.get(low)
  }

  /** Adds the next stored page. Throws `Malformed`. */
  load(id: string, text: string): void {
    const page = this.pages.load(id, text)
    if (!validPage.test(text)) throw new Malformed('it has an invalid row')

    const isFirstLoaded = this.count === 0
    if (isFirstLoaded) this.firstPage = page
    else if (!text.startsWith(this.position)) throw new Malformed('the events before it are missing')

    // The page's last line has the newest position.
    const start = text.lastIndexOf('\n', text.length - 2) + 1
    this.position = text.slice(start, start + positionLength)
    this.count = countOf(this.position)
    const hashDigits = this.position.slice(countDigits + 1)
    // `| 0` makes it a signed 32-bit integer, as `hashOf` returns.
    this.sum = Number.parseInt(hashDigits, 16) | 0
  }
}

function positionOf(count: number, sum: number): string {
  return `${String(count).padStart(countDigits, '0')}-${hexOf(sum >>> 16)}${hexOf(sum & 0xff_ff)}`
}

/** Formats 16 bits. A hash is formatted in two halves, because `toString(16)` is much slower beyond 31 bits. */
function hexOf(half: number): string {
  return half.toString(16).padStart(4, '0')
}

/** Returns the count of the position at the start of a text, such as a page. */
function countOf(text: string): number {
  return Number(text.slice(0, countDigits))
}
