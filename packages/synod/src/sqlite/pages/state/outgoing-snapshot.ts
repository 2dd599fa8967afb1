import { randomUUID } from 'node:crypto'
import { closeSync, openSync, rmSync } from 'node:fs'
import type { SnapshotSource } from '../../../core/index.ts'
import { chunksOf, compactedSnapshot, sourceOf, type SnapshotFormat } from '../../files/compacted-copy.ts'
import { nothingYet } from '../../files/scratch-file.ts'
import { chunkBytes } from '../../medium.ts'
import { failureOf } from '../../node-sqlite.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { readAt, writeAt } from '../file/io.ts'
import { pageBytes } from '../file/page.ts'
import type { AppliedPages, Preserver } from './applied-pages.ts'
import { PageSums } from './page-sums.ts'
import { encodeSnapshotHeader } from './snapshot-header.ts'
import { stagingPath, type Staging } from './staged-parts.ts'

/** Returns a byte-exact snapshot of the applied state. */
export function exactSnapshot(file: DatabaseFile, applied: AppliedPages, staging: Staging | undefined): SnapshotSource {
  const { pageCount, sum } = applied.sums
  const header = encodeSnapshotHeader({ pageCount, sum, isShared: applied.isShared, staging })

  // An open file stays readable when its run is applied and it is removed.
  const stagedFile = staging === undefined ? undefined : openSync(stagingPath(file.path, staging.stamp), 'r')
  const pages = new FrozenPages(file, applied)

  function* chunks(): Generator<Uint8Array, undefined> {
    yield header
    for (let chunk = pages.next(true); chunk !== undefined; chunk = pages.next(true)) yield chunk
    if (stagedFile !== undefined && staging !== undefined) yield* chunksOfFile(stagedFile, staging.bytes)
  }

  let isOpen = true
  const close = (): void => {
    pages.close()
    if (isOpen && stagedFile !== undefined) closeSync(stagedFile)
    isOpen = false
  }
  return sourceOf(chunks(), { close })
}

/** Yields the first bytes of a file. Each chunk is valid until the next. */
export function* chunksOfFile(file: number, length: number): Generator<Uint8Array, undefined> {
  const buffer = new Uint8Array(chunkBytes)
  for (let position = 0; position < length; position += chunkBytes)
    yield readAt(file, buffer.subarray(0, length - position), position)
}

/** A compacted database has other pages than the members, so it gets a checksum of its own. */
const compactedFormat: SnapshotFormat = {
  cleanUpSql: '',

  *addChecksum(file) {
    const sums = new PageSums()
    for (const chunk of chunksOf(file)) {
      if (chunk === nothingYet) yield nothingYet
      else sums.append(chunk)
    }
    yield encodeSnapshotHeader({ pageCount: sums.pageCount, sum: sums.sum, isShared: true, staging: undefined })
  },
}

/** Returns a snapshot without the remains of deleted data. `scratch` is a directory for temporary files. */
export function backupSnapshot(file: DatabaseFile, applied: AppliedPages, scratch: string): SnapshotSource {
  return compactedSnapshot(new FrozenPages(file, applied), scratch, { ...compactedFormat, extensions: file.extensions })
}

/**
 * Streams the pages of the state at its creation. It holds no read transaction, so a slow reader delays no checkpoint.
 * Instead, a page that changes before its turn is first copied to a temporary file.
 */
class FrozenPages implements SnapshotSource, Preserver {
  private readonly file: DatabaseFile
  private readonly applied: AppliedPages
  private readonly pageCount: number
  private readonly buffer = new Uint8Array(chunkBytes)
  private nextPage = 1
  private readonly copiesPath: string
  private copies: number | undefined
  /** Where each copied page is in that file. */
  private readonly offsets = new Map<number, number>()

  constructor(file: DatabaseFile, applied: AppliedPages) {
    this.file = file
    this.applied = applied
    this.pageCount = applied.pageCount
    // If a crash leaves this file behind, the next start deletes it, as it does all files that end in -aside.
    this.copiesPath = `${file.path}-${randomUUID()}-aside`
    applied.preservers.add(this)
  }

  needs(page: number): boolean {
    return page >= this.nextPage && page <= this.pageCount && !this.offsets.has(page)
  }

  add(page: number, image: Uint8Array): void {
    const offset = this.offsets.size * pageBytes
    this.copies ??= openSync(this.copiesPath, 'wx+', 0o600)

    writeAt(this.copies, image, offset)
    this.offsets.set(page, offset)
  }

  flush(): void {}

  next(isBorrowed = false): Uint8Array | undefined {
    if (this.nextPage > this.pageCount) return undefined
    if (!this.file.isOpen) throw new Error("the member's database was closed or replaced during the snapshot")

    const chunk = this.buffer.subarray(0, (this.pageCount - this.nextPage + 1) * pageBytes)
    try {
      this.file.readingAhead(() => {
        for (let start = 0; start < chunk.length; start += pageBytes)
          this.readNext(chunk.subarray(start, start + pageBytes))
      })
    } catch (error) {
      throw failureOf(error)
    }
    return isBorrowed ? chunk : chunk.slice()
  }

  private readNext(into: Uint8Array): void {
    const page = this.nextPage
    const offset = this.offsets.get(page)

    if (offset === undefined || this.copies === undefined) this.applied.read(page, into)
    else readAt(this.copies, into, offset)
    this.nextPage++
  }

  close(): void {
    this.applied.preservers.delete(this)
    if (this.copies === undefined) return

    closeSync(this.copies)
    this.copies = undefined
    rmSync(this.copiesPath, { force: true })
  }
}
