import { Malformed } from '../../core/index.ts'

/** Maximum length of a page with more than one row. It lets two of these pages fit into one database page of SQLite. */
const pageLengthMax = 1950

/**
 * A part of the system state (timers, idempotency keys, events or clients), divided into _pages_: texts with numeric
 * IDs. Snapshots and saved records contain these texts as they are.
 */
export interface Paged {
  /** Returns the current IDs and texts, in the same order on every member. */
  all(): { readonly ids: readonly number[]; readonly texts: readonly string[] }
  /**
   * Returns the ID and text of each page that has changed since the last call. The text of a deleted page is undefined.
   */
  takeUnsaved(): (readonly [number, string | undefined])[]
}

/**
 * Lines of text in numbered pages. Strings are immutable, so a snapshot can keep pages while commands replace them, and
 * a million rows are only some tens of thousands of objects for the garbage collector.
 */
export class Pages implements Paged {
  /** The total length of all pages. */
  length = 0
  /** The page that receives new rows. It is kept even if it is empty, so that no number is used twice. */
  last = 0
  private readonly texts = new Map<number, string>()
  /** The pages that have changed since the last save. Only a storage with its own files tracks them. */
  private readonly unsaved: Set<number> | undefined

  /** `isSaved` says that a storage saves the changed pages in its own files, so that `takeUnsaved` must track them. */
  constructor(isSaved: boolean) {
    this.unsaved = isSaved ? new Set() : undefined
  }

  get(page: number): string {
    return this.texts.get(page) ?? ''
  }

  set(page: number, text: string): void {
    this.length += text.length - this.get(page).length
    if (text === '' && page !== this.last) this.texts.delete(page)
    else this.texts.set(page, text)
    this.unsaved?.add(page)
  }

  /** Adds a row, and returns its page. A new page begins with `header`. */
  append(row: string, header = ''): number {
    const text = this.get(this.last)
    const isFull = text !== '' && text.length + row.length > pageLengthMax
    if (isFull) this.last++

    // Unlike `+`, `join` returns a flat string, which does not keep its parts in memory.
    const isNewPage = isFull || text === ''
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
