import { Malformed } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import { damaged } from '../../../sqlite/node-sqlite.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { hashOfPage, lockPage, newImage } from '../file/page.ts'
import { PartDecoder, type PartHeader } from './page-codec.ts'
import type { PageSums } from './page-sums.ts'

/** Wants the pages of an earlier state, and so is given each one before it changes. */
export interface Preserver {
  /** Whether it lacks this page. It has been offered every page that has changed since its state. */
  needs(page: number): boolean
  add(page: number, image: Uint8Array, hash: number): void
  /** Called before the changed pages reach the WAL, or directly after SQLite has put them there. */
  flush(): void
}

/** The pages that a transaction has put into the WAL, with their hashes. Both lists follow the order of `pages`. */
export interface WrittenPages extends PartHeader {
  readonly pages: readonly number[]
  /** It is 0 for a page that is as it was. */
  readonly frames: readonly number[]
  readonly hashes: readonly number[]
}

/** Beyond this number, the changed pages leave the memory for the WAL. */
const unpublishedMax = 2048

/**
 * The database as of the last applied log entry. A page is in one of three places: in memory if another member has just
 * changed it, in the WAL, or in the database file. To _publish_ is to write those in memory to the WAL, as one commit.
 */
export class AppliedPages {
  readonly sums: PageSums
  readonly preservers: Set<Preserver> = new Set()
  /**
   * Whether all members have these same bytes. It is false after a conversion from release 0.3.0, until the
   * first transaction has brought every page.
   */
  isShared: boolean
  /** Counts the transactions, to tell whether the pages have changed. */
  changes = 0
  /** The frame of each page that is in the WAL. */
  readonly frames: Map<number, number> = new Map()
  private readonly file: DatabaseFile
  private readonly unpublished = new Map<number, Uint8Array>()
  private readonly scratch = newImage()

  constructor(file: DatabaseFile, sums: PageSums, isShared: boolean) {
    this.file = file
    this.sums = sums
    this.isShared = isShared
  }

  get pageCount(): number {
    return this.sums.pageCount
  }

  /** Fills `into` with a page. Throws if it is damaged. */
  read(page: number, into: Uint8Array): Uint8Array {
    const image = this.unpublished.get(page)
    if (image === undefined) return this.readChecked(page, this.frames.get(page) ?? 0, this.sums.hashOf(page), into)

    into.set(image)
    return into
  }

  readChecked(page: number, frame: number, hash: number, into: Uint8Array): Uint8Array {
    this.file.read(page, frame, into)
    if (hashOfPage(page, into) === hash) return into

    const { file } = this
    const problem = `page ${page} does not match its checksum`
    if (file.watch.interferences === 0 && !file.watch.hasLostWal) throw damaged(`its ${problem}`)

    // A start undoes such a checkpoint, and finds any other damage.
    throw new StorageFailure(
      `${file.path}: ${problem}, perhaps after another program's checkpoint: restart this member`,
    )
  }

  /** Must be called before a page changes or is removed. `image` is its content, if the caller has read that. */
  preserve(page: number, image?: Uint8Array): void {
    let content = image
    for (const preserver of this.preservers) {
      if (!preserver.needs(page)) continue

      content ??= this.read(page, this.scratch)
      preserver.add(page, content, this.sums.hashOf(page))
    }
  }

  flushPreservers(): void {
    for (const preserver of this.preservers) preserver.flush()
  }

  /** Applies another member's transaction that has one part. */
  patch(part: Uint8Array): PartHeader {
    const { unpublished, sums } = this
    const decoder = new PartDecoder(part)
    this.changes++

    while (decoder.next()) {
      const { page } = decoder
      if (decoder.kind === 'removed') continue

      const image = unpublished.get(page) ?? newImage()
      if (!unpublished.has(page) && decoder.kind === 'changed') this.readExisting(page, image)
      this.preserve(page, decoder.kind === 'changed' ? image : undefined)

      decoder.patch(image)
      unpublished.set(page, image)
      sums.set(page, hashOfPage(page, image))
    }

    this.endTransaction(decoder.header)
    if (unpublished.size > unpublishedMax) this.publish()
    return decoder.header
  }

  /** Reads a page that another member's transaction changes. */
  readExisting(page: number, into: Uint8Array): Uint8Array {
    if (page > this.pageCount) throw new Malformed(`a transaction changes the page ${page}, which does not exist`)
    return this.read(page, into)
  }

  /** Applies a transaction whose pages are in the WAL. Nothing may be unpublished. */
  adopt(written: WrittenPages): void {
    this.changes++

    for (const [at, page] of written.pages.entries()) {
      if (page > written.pageCount) continue

      this.preserve(page)
      this.sums.set(page, written.hashes[at] as number)

      const frame = written.frames[at] as number
      if (frame > 0) this.frames.set(page, frame)
    }
    this.endTransaction(written)
  }

  private endTransaction({ pageCount, sum }: PartHeader): void {
    // A transaction has every page that it adds. Missing ones would not show in the checksum.
    if (pageCount > this.pageCount) throw damaged(`a transaction lacks its last page, ${pageCount}`)

    for (let removed = pageCount + 1; removed <= this.pageCount; removed++) {
      this.preserve(removed)
      this.unpublished.delete(removed)
    }
    this.sums.truncate(pageCount)

    this.isShared = true
    if (this.sums.sum !== sum) throw differsFromLog()
  }

  /** Lets SQLite's connections see all that is applied. None of the member's own commits may be pending. */
  publish(): void {
    const { file, unpublished } = this
    if (unpublished.size === 0) return

    this.flushPreservers()
    file.beginFrames()
    for (const [page, image] of unpublished) if (page !== lockPage) this.frames.set(page, file.addFrame(page, image))
    file.commitFrames(this.pageCount)
    unpublished.clear()
  }

  /** Makes the WAL's newest commit show the applied state, by writing these pages again. */
  rewrite(pages: Iterable<number>): void {
    const { file } = this

    // A commit needs at least one frame.
    file.beginFrames()
    for (const page of new Set([1, ...pages])) if (page <= this.pageCount) this.addFrameAgain(page)

    this.flushPreservers()
    file.commitFrames(this.pageCount)
  }

  /** Adds a page to the commit that is being written, to override a frame that was never replicated. */
  addFrameAgain(page: number): void {
    if (page === lockPage) return

    // A checkpoint that a reader cuts short could still copy that frame.
    const image = this.read(page, this.scratch)
    this.preserve(page, image)
    this.frames.set(page, this.file.addFrame(page, image))
  }
}

export function differsFromLog(): StorageFailure {
  return damaged("after a transaction, its checksum differs from the one in the cluster's log")
}
