import { present } from '../../../core/index.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { hashOfPage, lockPage, newImage } from '../file/page.ts'
import { differsFromLog, type AppliedPages } from './applied-pages.ts'
import { PartDecoder, type PartHeader } from './page-codec.ts'

/** Applies another member's staged transaction, one part at a time. Nobody sees its pages before `commit`. */
export class LargeTransaction {
  private readonly file: DatabaseFile
  private readonly applied: AppliedPages
  private readonly parts: Iterator<Uint8Array, undefined>
  private readonly image = newImage()
  private readonly pages: number[] = []
  private readonly frames: number[] = []
  private readonly hashes: number[] = []
  private lastHeader: PartHeader | undefined

  constructor(file: DatabaseFile, applied: AppliedPages, parts: Iterator<Uint8Array, undefined>) {
    this.file = file
    this.applied = applied
    this.parts = parts

    applied.publish()
    file.beginFrames()
  }

  /** Writes the pages of the next part to the WAL. Returns false if there is none. */
  writeNextPart(): boolean {
    const { applied, image } = this
    const part = this.parts.next().value
    if (part === undefined) return false

    const decoder = new PartDecoder(part)
    while (decoder.next()) {
      const { page, kind } = decoder
      applied.preserve(page, kind === 'changed' ? applied.readExisting(page, image) : undefined)
      if (kind === 'removed') continue

      decoder.patch(image)
      this.pages.push(page)
      this.hashes.push(hashOfPage(page, image))
      this.frames.push(page === lockPage ? 0 : this.file.addFrame(page, image))
    }

    this.lastHeader = decoder.header
    return true
  }

  commit(): PartHeader {
    const { applied, pages, frames, hashes } = this
    const header = present(this.lastHeader, 'a large transaction has parts')
    if (this.sumAfter(header.pageCount) !== header.sum) throw differsFromLog()

    applied.adopt({ ...header, pages, frames, hashes })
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
