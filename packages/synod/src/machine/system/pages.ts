/**
 * Synod keeps some state of its own beside the user's: timers, idempotency keys, events and the outcomes of clients'
 * calls. That state is divided into _pages_, which are short texts with numeric IDs. Each line of a page is a _row_.
 * Snapshots and storages contain the pages as they are.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'

/**
 * The longest page, chosen so that two pages fit into one database page of SQLite. A row that is longer than this gets
 * a page of its own.
 */
const pageLengthMax = 1950

/**
 * A part of the state that can be saved as pages.
 */
export interface Paged {
  /** Returns all pages, in the same order on every member. `texts[i]` is the text of the page `ids[i]`. */
  all(): { readonly ids: readonly number[]; readonly texts: readonly string[] }
  /**
   * Returns the ID and text of each page that has changed since the last call. The text of a deleted page is undefined.
   */
  takeUnsaved(): (readonly [number, string | undefined])[]
}

/**
 * Stores rows in numbered pages. A row includes its final line break.
 *
 * Keeping each page as a string, instead of each row as an object, has two advantages. Strings are immutable, so a
 * snapshot can keep the old pages while commands replace them. And a million rows are only some tens of thousands of
 * objects for the garbage collector.
 */
export class Pages implements Paged {
  /** The total length of all pages. */
  length = 0
  /** The number of the page that receives new rows. */
  last = 0
  private readonly texts = new Map<number, string>()
  /** The pages that have changed since the last save. Only a storage with its own files tracks them. */
  private readonly unsaved: Set<number> | undefined

  /** Set `tracksChanges` if a storage saves the changed pages in its own files, and so calls `takeUnsaved`. */
  constructor(tracksChanges: boolean) {
    this.unsaved = tracksChanges ? new Set() : undefined
  }

  get(page: number): string {
    return this.texts.get(page) ?? ''
  }

  /**
   * Replaces a page's text. An empty page is deleted, except the last, which is kept so that no number is used twice.
   */
  set(page: number, text: string): void {
    this.length += text.length - this.get(page).length
    if (text === '' && page !== this.last) this.texts.delete(page)
    else this.texts.set(page, text)
    this.unsaved?.add(page)
  }

  /** Adds a row to the last page, or to a new one, and returns the page's number. A new page begins with `header`. */
  append(row: string, header = ''): number {
    const text = this.get(this.last)
    const isFull = text !== '' && text.length + row.length > pageLengthMax
    if (isFull) this.last++

    const isNewPage = isFull || text === ''
    // Unlike `+`, `join` returns a flat string, which does not keep its parts in memory.
    this.set(this.last, [isNewPage ? header : text, row].join(''))
    return this.last
  }

  /** Adds a stored page, and returns its number. Pages must be loaded in ascending order. Throws `Malformed`. */
  load(id: string, text: string): number {
    const page = Number(id)
    const isNext = Number.isSafeInteger(page) && page >= this.last && !this.texts.has(page)
    const isComplete = text === '' || text.endsWith('\n')
    if (!isNext || !isComplete) throw new Malformed('it is misplaced or truncated')

    this.texts.set(page, text)
    this.length += text.length
    this.last = page
    return page
  }

  all(): ReturnType<Paged['all']> {
    return { ids: [...this.texts.keys()], texts: [...this.texts.values()] }
  }

  takeUnsaved(): ReturnType<Paged['takeUnsaved']> {
    const changes = [...(this.unsaved ?? [])].map((page) => [page, this.texts.get(page)] as const)
    this.unsaved?.clear()
    return changes
  }
}

/**
 * A 32-bit hash of the text from `start` to `end`. Event positions and state digests depend on it, so it must never
 * change.
 */
export function hashOf(seed: number, text: string, start = 0, end: number = text.length): number {
  let hash = seed
  for (let at = start; at < end; at++) {
    // The multiplier is the usual prime near 2^32 divided by the golden ratio.
    hash = Math.imul(hash + text.charCodeAt(at), 0x9e37_79b1)
    hash ^= hash >>> 15
  }
  return hash
}
