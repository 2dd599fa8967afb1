import { closeSync, fdatasyncSync, openSync, renameSync, rmSync } from 'node:fs'
import { Malformed, present } from '../../../core/index.ts'
import type { StorageProgress } from '../../../machine/index.ts'
import { failureOf, orFail } from '../../../sqlite/node-sqlite.ts'
import { writeAt } from '../file/io.ts'
import { afterSyncs, syncFile } from '../file/syncs.ts'
import { pageBytes } from '../file/page.ts'
import { PageSums } from './page-sums.ts'
import { replaceDatabase, storeSums } from './recovery.ts'
import { SnapshotHeaderReader } from './snapshot-header.ts'
import { stagingPath } from './staged-parts.ts'
import { replacementPath } from '../../../sqlite/files/page-files.ts'

/** Receives a snapshot of pages in files beside the database, checks it, and then replaces the database with it. */
export class IncomingSnapshot {
  private readonly path: string
  private readonly isDurable: boolean
  private readonly headerReader = new SnapshotHeaderReader()
  private readonly sums = new PageSums()
  private readonly pagesFile: number
  private readonly partsFile: number
  /** How many bytes have followed the header. */
  private length = 0
  /** The beginning of a page whose rest is in the next chunk. */
  private partialPage: Uint8Array = new Uint8Array(0)
  private sync: 'due' | 'running' | 'done' = 'due'
  private syncError: unknown
  private isOpen = true

  /** `path` is that of the database. */
  constructor(path: string, isDurable: boolean) {
    this.path = path
    this.isDurable = isDurable
    this.pagesFile = openSync(replacementPath(path), 'w', 0o600)
    this.partsFile = openSync(this.partsPath, 'w', 0o600)
  }

  private get partsPath(): string {
    return `${replacementPath(this.path)}-parts-aside`
  }

  write(chunk: Uint8Array): void {
    const bytes = this.headerReader.read(chunk)
    const { header } = this.headerReader
    if (header === undefined) return

    const pagesEnd = header.pageCount * pageBytes
    const pages = bytes.subarray(0, Math.max(0, pagesEnd - this.length))
    const parts = bytes.subarray(pages.length)

    orFail(() => {
      writeAt(this.pagesFile, pages, this.length)
      writeAt(this.partsFile, parts, this.length + pages.length - pagesEnd)
    })
    this.length += bytes.length
    this.addToSums(pages)
  }

  private addToSums(pages: Uint8Array): void {
    const bytes = this.partialPage.length === 0 ? pages : Buffer.concat([this.partialPage, pages])
    const wholeBytes = bytes.length - (bytes.length % pageBytes)

    this.sums.append(bytes.subarray(0, wholeBytes))
    this.partialPage = Uint8Array.from(bytes.subarray(wholeBytes))
  }

  /** Syncs the files in the background. Returns true until that has ended. */
  prepare(): boolean {
    if (this.sync === 'due' && this.isDurable) {
      this.sync = 'running'
      void Promise.all([syncFile(this.pagesFile), syncFile(this.partsFile)])
        .catch((error: unknown) => (this.syncError = error))
        .then(() => (this.sync = 'done'))
    }
    return this.sync === 'running'
  }

  /** Throws `Malformed` unless the snapshot is complete and intact. */
  check(): void {
    const { header } = this.headerReader
    const isComplete =
      header !== undefined && this.length === header.pageCount * pageBytes + (header.staging?.bytes ?? 0)
    if (!isComplete) throw new Malformed('the snapshot of the database is incomplete')

    if (this.sums.sum !== header.sum) throw new Malformed('the snapshot of the database does not match its checksum')
    if (this.syncError !== undefined) throw failureOf(this.syncError)
  }

  /** The snapshot has passed `check`, and the database is closed. */
  replaceDatabase(progress: StorageProgress): void {
    const { path } = this
    const header = present(this.headerReader.header, 'the snapshot was checked')

    const needsSync = this.isDurable && this.sync !== 'done'
    if (needsSync) for (const file of [this.pagesFile, this.partsFile]) fdatasyncSync(file)
    this.closeFiles()

    if (header.staging === undefined) rmSync(this.partsPath)
    else renameSync(this.partsPath, stagingPath(path, header.staging.stamp))

    replaceDatabase(path, { ...header, ...progress })
    storeSums(path, this.sums)
  }

  /** Removes the files, unless they have replaced the database. */
  abandon(): void {
    if (!this.isOpen) return

    this.closeFiles()
    for (const path of [replacementPath(this.path), this.partsPath]) rmSync(path, { force: true })
  }

  private closeFiles(): void {
    this.isOpen = false
    for (const file of [this.pagesFile, this.partsFile]) afterSyncs(file, () => closeSync(file))
  }
}
