import { assert } from '../../../core/index.ts'
import { damaged } from '../../../sqlite/node-sqlite.ts'
import type { Pages } from '../engine/pages.ts'
import type { ByteFile } from '../file/byte-file.ts'
import { hashOfPage, lockPage, pageBytes } from '../file/page.ts'
import type { FrameImages } from './frame-images.ts'
import { findFrame, type Reading } from './view.ts'

/** Once reads are sequential, one call of the system fetches this many pages. */
const readAheadPages = 32

/**
 * Reads the views of one `Frames`, for one thread. It has a cache of the database file, because SQLite drops its own whenever
 * another connection has committed. The page with the number n can only be in slot n modulo the size of the cache.
 */
export class PageReader {
  readonly images: FrameImages
  private readonly database: ByteFile
  private readonly cache: Uint8Array
  /** By slot: the page, or 0 if the slot is empty. */
  private readonly cachedPages: Uint32Array
  /** By slot: the page's version in the `FileIndex`. */
  private readonly cachedVersions: Uint32Array
  /** By slot: 1 once the page has matched its hash. One that was read ahead is checked only if somebody wants it. */
  private readonly isChecked: Uint8Array
  /** The last page that has come from the disk. */
  private lastLoaded = 0

  constructor(database: ByteFile, images: FrameImages, cacheSlots: number) {
    this.database = database
    this.images = images
    this.cache = new Uint8Array(cacheSlots * pageBytes)
    this.cachedPages = new Uint32Array(cacheSlots)
    this.cachedVersions = new Uint32Array(cacheSlots)
    this.isChecked = new Uint8Array(cacheSlots)
  }

  /** Returns a view in the form that a connection takes. */
  pagesOf(reading: Reading): Pages {
    const { contentId, pageCount } = reading.view
    return { contentId, pageCount, read: (page, into) => this.read(reading, page, into) }
  }

  /** Throws if the page is damaged. */
  read(reading: Reading, page: number, into: Uint8Array): void {
    assert(page >= 1 && page <= reading.view.pageCount, 'the view has the page')

    const frame = findFrame(reading, page)
    if (frame !== undefined) this.images.read(frame, page, into)
    else if (page === lockPage) into.fill(0)
    else into.set(this.imageInFile(reading, page))

    const framesAfterHorizon = (reading.view.lastFrame - Atomics.load(reading.marks.horizon, 0)) | 0
    assert(framesAfterHorizon >= 0, 'no checkpoint has passed a view that is read')
  }

  private imageInFile(reading: Reading, page: number): Uint8Array {
    const { hashes, versions } = reading.fileIndex
    const slot = page % this.cachedPages.length
    const image = this.cache.subarray(slot * pageBytes, (slot + 1) * pageBytes)

    const isCached = this.cachedPages[slot] === page && this.cachedVersions[slot] === versions[page]
    if (!isCached) this.load(reading, page, slot)

    if (this.isChecked[slot] === 0 && hashOfPage(page, image) !== hashes[page]) {
      this.cachedPages[slot] = 0
      throw damaged(`its page ${page} does not match its checksum`)
    }
    this.isChecked[slot] = 1
    return image
  }

  /** Reads a page from the disk into its slot, and perhaps the following ones into theirs. */
  private load(reading: Reading, page: number, slot: number): void {
    const { cachedPages, cachedVersions } = this
    const { view, fileIndex } = reading

    // A scan skips the interior pages, which it has read before.
    const isSequential = page > this.lastLoaded && page <= this.lastLoaded + 4
    const countMax = Math.min(isSequential ? readAheadPages : 1, cachedPages.length - slot, view.pageCount - page + 1)

    // A checkpoint may be writing any page that the view has in a frame.
    let count = 1
    while (count < countMax && findFrame(reading, page + count) === undefined) count++

    // A read that fails may still have overwritten the slots.
    cachedPages.fill(0, slot, slot + count)
    this.isChecked.fill(0, slot, slot + count)
    this.database.read(this.cache.subarray(slot * pageBytes, (slot + count) * pageBytes), (page - 1) * pageBytes)

    for (let at = 0; at < count; at++) {
      cachedPages[slot + at] = page + at
      cachedVersions[slot + at] = fileIndex.versions[page + at] as number
    }
    this.lastLoaded = page + count - 1
  }
}
