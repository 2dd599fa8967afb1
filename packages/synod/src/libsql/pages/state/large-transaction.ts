/**
 * Applies another member's large transaction, whose parts are staged in a file. That takes too long for one step:
 *
 * 1. The constructor takes SQLite's write lock.
 * 2. Each `writeNextPart` appends some pages to the WAL as uncommitted frames, and the member does other work between
 *    the calls. Queries and snapshots still see the earlier state.
 * 3. `commit` checks the result, and makes all frames visible at once.
 *
 * @module
 */
import { present } from '../../../core/index.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { hashOfPage, lockPage, newImage } from '../file/page.ts'
import { differsFromLog, type AppliedPages } from './applied-pages.ts'
import { PartDecoder, type PartHeader } from './page-codec.ts'

export class LargeTransaction {
  private readonly file: DatabaseFile
  private readonly applied: AppliedPages
  private readonly parts: Iterator<Uint8Array, undefined>
  private readonly image = newImage()
  /** These three have one element for each page that is written: its number, its frame in the WAL, and its hash. */
  private readonly pages: number[] = []
  private readonly frames: number[] = []
  private readonly hashes: number[] = []
  /** The last part says how large the database is after the transaction, and what its checksum is. */
  private lastHeader: PartHeader | undefined

  constructor(file: DatabaseFile, applied: AppliedPages, parts: Iterator<Uint8Array, undefined>) {
    this.file = file
    this.applied = applied
    this.parts = parts

    // Earlier transactions may have pages that are only in memory. Those must precede this one's in the WAL.
    applied.publish()
    file.beginFrames()
  }

  /** Writes the pages of the next part to the WAL. Returns false if there is none. */
  writeNextPart(): boolean {
    const part = this.parts.next().value
    if (part === undefined) return false

    const decoder = new PartDecoder(part)
    while (decoder.next()) this.writePage(decoder)

    this.lastHeader = decoder.header
    return true
  }

  private writePage(decoder: PartDecoder): void {
    const { applied, image } = this
    const { page, kind } = decoder

    // A changed page is logged as a difference from its old content. The undo log and open snapshots need that too.
    const oldContent = kind === 'changed' ? applied.readExisting(page, image) : undefined
    applied.preserve(page, oldContent)
    if (kind === 'removed') return

    // SQLite never stores the page that has its locks.
    decoder.patch(image)
    const frame = page === lockPage ? 0 : this.file.addFrame(page, image)

    this.pages.push(page)
    this.frames.push(frame)
    this.hashes.push(hashOfPage(page, image))
  }

  commit(): PartHeader {
    const { applied, pages, frames, hashes } = this
    const header = present(this.lastHeader, 'a large transaction has parts')
    if (this.sumAfter(header.pageCount) !== header.sum) throw differsFromLog()

    // From here on, Synod's own reads find the pages in their new frames.
    applied.adopt({ ...header, pages, frames, hashes })

    // The old contents must be in the undo log's file before SQLite can see the new ones.
    applied.flushPreservers()
    this.file.commitFrames(header.pageCount)
    return header
  }

  /** The pages are checked before they are committed, because other programs may read them at once. */
  private sumAfter(pageCount: number): number {
    const { sums } = this.applied
    let { sum } = sums

    for (const [at, page] of this.pages.entries()) sum = (sum - sums.hashOf(page) + (this.hashes[at] as number)) >>> 0
    for (let removed = pageCount + 1; removed <= sums.pageCount; removed++) sum = (sum - sums.hashOf(removed)) >>> 0
    return sum
  }
}
