import { assert, finish, present, type Steps } from '../../core/index.ts'
import type { KeyTable } from './key-table.ts'
import type { Change, KeyId, Place } from '../key.ts'
import { changesPerPage, Page } from './revision-page.ts'
import type { Links, ReclaimBounds } from './revision-page.ts'

/** The approximate bytes that a change uses in addition to its key and value. */
export const changeOverhead = 128

/** How many pages `measure` reads before it yields. */
const pagesPerStep = 32

/**
 * The store's history: every _change_ (a put or deletion of a key), in order. The changes are numbered from 1, and a
 * change's number is called its _place_. The place 0 means "no change".
 *
 * The `KeyTable` has the place of each key's newest change. Each change links to the previous change of its key
 * (`older`), and to one further back (`jump`). A read at a past revision follows these links.
 *
 * Changes are stored in pages of large arrays, because half a million objects or small arrays would slow down every
 * garbage collection. Each change is one _row_ of its page.
 *
 * New changes are only appended, so writes do not disturb a reader that stops at the revision at which it started.
 *
 * A compaction gives up the revisions before a given one, which is called `compacted` throughout. The revisions from
 * `compacted` on remain _readable_. Changes that no read of those can return are _obsolete_, and are later _reclaimed_
 * (freed) in the background. For example:
 *
 *     place    revision    change      older    after a compaction at revision 5
 *     1        2           put a       0        obsolete, because place 3 has replaced it
 *     2        3           put b       0        obsolete, because place 4 has replaced it
 *     3        4           put a       1        needed by a read of a at revision 5
 *     4        5           delete b    2        obsolete, because a read finds no b without it either
 *     5        6           put a       3        needed by a read of a at revision 6
 *
 * Two things can delay the reclaiming. An open `LogReader` stops all of it. A `hold` stops it only for the compactions
 * after a given revision.
 */
export class RevisionLog {
  private readonly table: KeyTable
  /** The pages in order. Except while reclaiming, every page but the last has at least one change. */
  private pages: Page[]
  /** The pages by page number, which can be computed from a place. Unlike an index in `pages`, it never changes. */
  private readonly byNumber = new Map<number, Page>()
  /** The size of all changes in bytes. */
  size = 0
  /** The number of changes. */
  count = 0
  /**
   * Reclaiming spares even the obsolete changes of the revisions after this one. The store normally sets it to
   * `compacted - 1`, because a watch may still start at `compacted`. In the example above it is 4, so the deletion at
   * revision 5 stays for such a watch.
   */
  wholeAfter = 0
  /** The size of all changes that were ever reclaimed. With `size`, it adds up to everything that was ever appended. */
  private reclaimedSize = 0
  /** The result of the last `measure`: the size of all changes, reclaimed or not, that were obsolete at `compacted`. */
  private measured = { compacted: 0, size: 0 }
  private nextPlace: Place = 1
  /** The number of open readers. Each one "pins" the log, which stops all reclaiming. */
  private pins = 0
  /** The holds in force. Each is an object, so that two holds of the same revision stay distinct. */
  private readonly holds = new Set<{ readonly compacted: number }>()
  private readonly releaseListeners: (() => void)[] = []
  /**
   * A cache in front of `byNumber`, because lookups in a large `Map` miss the CPU caches. Its length is a power of two,
   * and the low bits of a page's number are its index here.
   */
  private recent: (Page | undefined)[] = [undefined]

  constructor(table: KeyTable) {
    this.table = table
    const page = new Page(table, 1)
    this.pages = [page]
    this.byNumber.set(0, page)
  }

  /** Whether there are open readers. If so, nothing is reclaimed. */
  get pinned(): boolean {
    return this.pins > 0
  }

  /** The place of the next change. */
  get end(): Place {
    return this.nextPlace
  }

  /** The first place after the changes of a readable revision. */
  endOf(revision: number): Place {
    const { pageIndex, rowIndex } = positionAfter(this, revision)
    const page = present(this.pages[pageIndex], 'a page within its log')
    if (rowIndex < page.count) return page.placeAt(rowIndex)

    // The revision ends with this page.
    return this.pages[pageIndex + 1]?.first ?? this.nextPlace
  }

  /**
   * Keeps the revisions from `compacted` on readable, until the returned function is called. Unlike a reader, such a
   * hold lets earlier compactions free their memory, so overlapping reads cannot postpone that forever.
   */
  hold(compacted: number): () => void {
    const held = { compacted }
    this.holds.add(held)
    return () => {
      if (this.holds.delete(held)) this.notifyRelease()
    }
  }

  /**
   * Calls `listener` once, when the next reader or hold ends.
   *
   * @internal
   */
  onNextRelease(listener: () => void): void {
    this.releaseListeners.push(listener)
  }

  private notifyRelease(): void {
    for (const listener of this.releaseListeners.splice(0)) listener()
  }

  /** Whether the changes that a compaction at this revision made obsolete may be reclaimed now. */
  mayReclaim(compacted: number): boolean {
    for (const held of this.holds) if (held.compacted < compacted) return false
    return !this.pinned
  }

  private get lastPage(): Page {
    return present(this.pages.at(-1), 'a log has a last page')
  }

  /** Appends a change, and returns its place. Copies the value, and marks the key's previous change as superseded. */
  append(change: Change, key: KeyId): Place {
    const { lastPage } = this
    const page = lastPage.isFull ? this.addPage() : lastPage

    // Make this the key's newest change, and link it to the one that was newest so far. Version 0 is a deletion.
    const place = this.nextPlace++
    const older = this.table.newest(key)
    const earlierChanges = this.table.push(key, place, change.version > 0)
    const links = older === 0 ? noLinks : { older, jump: this.jumpFrom(older, earlierChanges) }
    page.append(change, key, links)
    if (older !== 0) this.pageOf(older).supersede(older, change.modRevision)

    this.size += changeOverhead + change.bytes.length + change.value.length
    this.count++
    return place
  }

  private addPage(): Page {
    // The previous page and the log's size only tell the new page how to allocate its memory.
    const page = new Page(this.table, this.nextPlace, this.lastPage, this.size)
    this.pages.push(page)
    this.byNumber.set(pageNumberOf(this.nextPlace), page)

    // Doubling the cache with a copy of itself keeps each cached page at the right index.
    if (this.pages.length > this.recent.length) this.recent = this.recent.concat(this.recent)
    return page
  }

  /**
   * Computes the `jump` link for a key's next change. `newest` is the place of the key's newest change so far, and
   * `changeCount` is how many changes the key has had.
   *
   * If a key's changes are numbered from 1, change n jumps to the number that results from clearing the lowest set bit
   * of n. For example, change 12 (binary 1100) jumps to change 8 (1000). Any change is then about log² n steps away.
   * The target is found by starting at change n - 1, and following one jump for each of its trailing 1 bits: 11, 10, 8.
   */
  private jumpFrom(newest: Place, changeCount: number): Place {
    let place = newest
    for (let bits = changeCount; bits % 2 === 1; bits = (bits - 1) / 2) {
      const page = this.find(place)
      // If the chain has ended or was reclaimed, the link goes no further.
      if (page === undefined) return place
      place = page.jump(place)
    }
    return place
  }

  /** The page with this change, which must not have been reclaimed. */
  pageOf(place: Place): Page {
    return present(this.pageAround(place), 'a change that was not reclaimed has its page')
  }

  /** The page that covers this place, even if the change itself was reclaimed. Undefined if there is no such page. */
  private pageAround(place: Place): Page | undefined {
    const number = pageNumberOf(place)
    const slot = number & (this.recent.length - 1)
    const recent = this.recent[slot]
    if (recent !== undefined && recent.first <= place && place < recent.end) return recent

    const page = this.byNumber.get(number)
    this.recent[slot] = page
    return page
  }

  /** The page with this change, or undefined if the change does not exist or was reclaimed. */
  find(place: Place): Page | undefined {
    const page = place === 0 ? undefined : this.pageAround(place)
    return page?.has(place) === true ? page : undefined
  }

  page(index: number): Page | undefined {
    return this.pages[index]
  }

  modRevision(place: Place): number {
    return this.pageOf(place).modRevision(place)
  }

  /** The key's newest change as of a readable revision, or 0 if the key did not exist then. */
  at(key: KeyId, revision: number): Place {
    let place = this.table.newest(key)
    let page = this.find(place)
    while (page !== undefined && page.modRevision(place) > revision) {
      const jump = page.jump(place)
      const jumpPage = this.find(jump)
      // Take the jump if it still leads to a change that is too new. A reclaimed change is never too new.
      const takesJump = jumpPage !== undefined && jumpPage.modRevision(jump) > revision
      place = takesJump ? jump : page.older(place)
      page = takesJump ? jumpPage : this.find(place)
    }

    // The key did not exist if it had no change yet, or if that change is a deletion (version 0).
    return page === undefined || page.version(place) === 0 ? 0 : place
  }

  /** Like `at`, but the limit is a place: the key's newest change before `end`, or 0 if the key did not exist then. */
  before(key: KeyId, end: Place): Place {
    let place = this.table.newest(key)
    if (place < end) return this.table.exists(key) ? place : 0

    let page = this.find(place)
    while (page !== undefined && place >= end) {
      // Take the jump if it still leads to a change that is too new.
      place = page.jump(place) >= end ? page.jump(place) : page.older(place)
      page = this.find(place)
    }

    return page === undefined || page.version(place) === 0 ? 0 : place
  }

  /**
   * The size of the changes that are not obsolete. Members reclaim at different times, so their `size` may differ, but
   * this result is the same on all of them.
   */
  readableSize(compacted: number): number {
    finish(this.measure(compacted))
    // Everything that was ever appended, minus everything that is obsolete. Reclaiming only moves bytes from `size` to
    // `reclaimedSize`, and so changes neither amount.
    return this.size + this.reclaimedSize - this.measured.size
  }

  /** The size of the obsolete changes that are not reclaimed yet. A lower bound until `measure` has finished. */
  get measuredObsoleteSize(): number {
    return Math.max(0, this.measured.size - this.reclaimedSize)
  }

  /** Adds up the size of the obsolete changes, in steps. Running this after a compaction keeps `readableSize` fast. */
  *measure(compacted: number): Steps<void> {
    if (this.measured.compacted === compacted) return

    // Reclaiming would change the pages between the steps. A hold below every revision stops all of it.
    const release = this.hold(-1)
    let size = this.reclaimedSize
    for (const [i, page] of this.pages.entries()) {
      // Nothing after the compacted revision is obsolete, so stop at the first page that begins after it.
      if (page.count > 0 && page.modRevision(page.placeAt(0)) > compacted) break
      page.eachObsolete(compacted, (key, valueLength) => (size += this.sizeOf(key, valueLength)))
      if (i % pagesPerStep === pagesPerStep - 1) yield
    }

    release()
    this.measured = { compacted, size }
  }

  private sizeOf(key: KeyId, valueLength: number): number {
    return changeOverhead + this.table.length(key) + valueLength
  }

  /**
   * Removes the obsolete changes of one page, and calls `forgotten` for each. `bounds` names the compaction, and says
   * which obsolete changes must stay for watches or for the next incremental snapshot.
   */
  reclaim(page: Page, bounds: ReclaimBounds, forgotten: (key: KeyId, place: Place) => void): void {
    assert(!this.pinned, 'nothing is reclaimed while somebody reads the log')
    page.reclaim(bounds, (key, place, valueLength) => {
      const size = this.sizeOf(key, valueLength)
      this.size -= size
      this.reclaimedSize += size
      this.count--
      forgotten(key, place)
    })

    // Shrinking closes a page for appends, so the last page is left as it is.
    if (page !== this.lastPage) page.shrink()
  }

  /** Drops the pages whose changes are all reclaimed. The last page stays, because it receives the next change. */
  dropEmptyPages(): void {
    const last = this.lastPage
    for (const page of this.pages) if (page.live === 0 && page !== last) this.byNumber.delete(pageNumberOf(page.first))
    this.pages = this.pages.filter((page) => page.live > 0 || page === last)
    this.recent.fill(undefined)
  }

  /** Whether the log has a deletion at this revision. */
  hasDeletion(revision: number): boolean {
    const reader = this.read(revision, revision - 1)
    let found = false
    while (!found && reader.next()) found = reader.page.version(reader.place) === 0
    reader.close()
    return found
  }

  /** Opens a reader for the changes after revision `after`, up to and including revision `through`. */
  read(through: number, after = 0): LogReader {
    this.pins++
    return new LogReader(this, through, after)
  }

  /** Called by a reader when it is closed. */
  unpin(): void {
    assert(this.pins > 0, 'a reader of the log ends once')
    this.pins--
    this.notifyRelease()
  }
}

const noLinks: Links = { older: 0, jump: 0 }

function pageNumberOf(place: Place): number {
  return Math.floor((place - 1) / changesPerPage)
}

/** Reads the log up to a revision, unaffected by writes and compactions. Nothing is reclaimed until it is closed. */
export class LogReader {
  private readonly log: RevisionLog
  private readonly through: number
  /** The reader's position: a page, and a row in it. Row -1 is the position before the page's first row. */
  private pageIndex = 0
  private rowIndex = -1
  private open = true
  /** The page with the current change. */
  page: Page
  /** The place of the current change, or 0 before the first call of `next`. */
  place: Place = 0

  constructor(log: RevisionLog, through: number, after: number) {
    this.log = log
    this.through = through
    if (after > 0) {
      const first = positionAfter(log, after)
      this.pageIndex = first.pageIndex
      this.rowIndex = first.rowIndex - 1
    }
    // This is only a placeholder until `next` is called.
    this.page = present(log.page(0), 'a log has a first page')
  }

  /** Moves to the next change. Returns false if there is none. */
  next(): boolean {
    assert(this.open, 'a reader that was closed reads no more')
    for (let page = this.log.page(this.pageIndex); page !== undefined; page = this.log.page(this.pageIndex)) {
      // Go to the next row of this page that has not been reclaimed.
      this.rowIndex = page.nextIndex(this.rowIndex + 1)
      if (this.rowIndex < page.count) {
        // A reader that reaches a second page is probably doing a long scan, which will need all keys of the page.
        if (this.place !== 0 && page !== this.page) page.prefetchKeys()
        this.page = page
        this.place = page.placeAt(this.rowIndex)
        if (page.modRevision(this.place) <= this.through) return true

        // This change is beyond the reader's last revision. Step back, so that another call stops here too.
        this.rowIndex--
        return false
      }

      this.pageIndex++
      this.rowIndex = -1
    }
    return false
  }

  close(): void {
    if (!this.open) return
    this.open = false
    this.log.unpin()
  }
}

/** Locates the first change after a revision. If `rowIndex` is past the page's end, the change is on the next page. */
function positionAfter(log: RevisionLog, revision: number): { readonly pageIndex: number; readonly rowIndex: number } {
  const pageIndex = lastPageStartingBefore(log, revision + 1)
  const page = present(log.page(pageIndex), 'a log has a first page')
  return { pageIndex, rowIndex: firstRowFrom(page, revision + 1) }
}

/** The index of the last page whose first change is before the revision `from`, or 0 if there is no such page. */
function lastPageStartingBefore(log: RevisionLog, from: number): number {
  const beginsBefore = (index: number): boolean => {
    const page = log.page(index)
    return page !== undefined && page.count > 0 && page.modRevision(page.placeAt(0)) < from
  }

  // Double the step until it overshoots, and then search by bisection.
  let step = 1
  while (beginsBefore(step)) step *= 2
  let low = 0
  let high = step
  while (low + 1 < high) {
    const middle = (low + high) >>> 1
    if (beginsBefore(middle)) low = middle
    else high = middle
  }
  return low
}

/** The row of the page's first change at revision `from` or later. */
function firstRowFrom(page: Page, from: number): number {
  let low = 0
  let high = page.count
  while (low < high) {
    const middle = (low + high) >>> 1
    if (page.modRevision(page.placeAt(middle)) < from) low = middle + 1
    else high = middle
  }
  return low
}
