import { Malformed } from '../../core/index.ts'
import { hashOf, Pages } from './pages.ts'

/** An event as it is stored. */
export interface LoggedEvent {
  readonly position: string
  readonly text: string
}

/**
 * Why the events after a position cannot be read. `expired`: they are no longer kept. `ahead`: the position is beyond the
 * newest event. `foreign`: it comes from another history, such as the one that a restore has discarded.
 */
export type Unreadable = 'expired' | 'ahead' | 'foreign'

const countDigits = 16
/** A position is the count, a hyphen and eight hexadecimal digits, such as `0000000000000042-9e3779b1`. */
const positionLength = countDigits + 9
const validPage = /^\d{16}-[\da-f]{8}\n(?:\d{16}-[\da-f]{8}\t[^\n]+\n)+$/

export function isPosition(value: unknown): value is string {
  return typeof value === 'string' && /^\d{16}-[\da-f]{8}$/.test(value)
}

/**
 * The newest events that commands have emitted, which `subscribe` reads. An event's _position_ is the count of all
 * events so far and a hash of them and their times. After a restore, a position therefore stays valid exactly if the
 * backup contains its event.
 *
 * Events are stored in _pages_, which are short numbered texts. A page begins with a line that has the position before
 * it. Each further line is a position, a tab and an event.
 */
export class EventLog {
  readonly pages: Pages
  /** The position of the newest event. */
  position: string = positionOf(0, 0)
  /** The running hash of all events so far and their times. */
  sum = 0
  private count = 0
  private firstPage = 0
  private readonly lengthMax: number

  /** `isSaved` is true if the storage has its own files. About `lengthMax` characters of events are kept. */
  constructor(isSaved: boolean, lengthMax: number) {
    this.pages = new Pages(isSaved)
    this.lengthMax = lengthMax
  }

  add(text: string, time: number): void {
    const { pages, position: previous } = this
    this.sum = hashOf(this.sum ^ time, text)
    this.count++
    this.position = positionOf(this.count, this.sum)
    pages.append(`${this.position}\t${text}\n`, `${previous}\n`)

    // Drop the oldest page while the others alone reach the limit.
    while (pages.length - pages.get(this.firstPage).length >= this.lengthMax) {
      pages.set(this.firstPage, '')
      this.firstPage++
    }
  }

  /** Returns the next few events, or none if this is the newest position. */
  after(position: string): LoggedEvent[] | Unreadable {
    if (position === this.position) return []

    const count = countOf(position)
    if (count >= this.count) return count === this.count ? 'foreign' : 'ahead'

    const page = this.pageAfter(count)
    if (count < countOf(page)) return 'expired'

    // The first of these lines has the caller's count. Its hash shows whether the history up to there is the same.
    const [lineAtCount, ...lines] = page.split('\n').slice(count - countOf(page), -1)
    if (lineAtCount?.startsWith(position) !== true) return 'foreign'

    return lines.map((line) => ({ position: line.slice(0, positionLength), text: line.slice(positionLength + 1) }))
  }

  /** Returns the page with the event that follows this many, or else the oldest page. */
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

    if (this.count === 0) this.firstPage = page
    else if (!text.startsWith(this.position)) throw new Malformed('the events before it are missing')

    // The page's last line has the newest position.
    const start = text.lastIndexOf('\n', text.length - 2) + 1
    this.position = text.slice(start, start + positionLength)
    this.count = countOf(this.position)
    this.sum = Number.parseInt(this.position.slice(countDigits + 1), 16) | 0
  }
}

function positionOf(count: number, sum: number): string {
  return `${String(count).padStart(countDigits, '0')}-${hexOf(sum >>> 16)}${hexOf(sum & 0xff_ff)}`
}

/** `toString(16)` is several times slower for a number beyond 31 bits. */
function hexOf(half: number): string {
  return half.toString(16).padStart(4, '0')
}

/** Takes any text that begins with a position. */
function countOf(text: string): number {
  return Number(text.slice(0, countDigits))
}
