/**
 * The _undo log_ turns the database file back into the state of a _bookmark_, whatever has happened to the file since.
 * It has the bookmark, and the content at that time of every page that the file may have in another version.
 *
 * It is a list of records: a page number, a length and the `hashOfPage` as three u32, and then the bytes. A record with the page
 * number 0 is a bookmark. The first record is one, and a later one has the same pages at a later log index.
 *
 * @module
 */
import { closeSync, fstatSync, openSync } from 'node:fs'
import type { StorageProgress } from '../../../machine/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import { damaged } from '../../../sqlite/node-sqlite.ts'
import { readAt, writeAt } from '../file/io.ts'
import { hashOfPage, pageBytes } from '../file/page.ts'
import { afterSyncs } from '../file/syncs.ts'
import type { Preserver } from './applied-pages.ts'
import type { Staging } from './staged-parts.ts'
import { stepBytes, withoutPauses, type Steps } from './steps.ts'

/** Describes the pages of a replicated state. */
export interface PageState {
  readonly pageCount: number
  readonly sum: number
  readonly isShared: boolean
  readonly staging: Staging | undefined
}

/** A state that was saved, with Synod's own records for the same log index. */
export interface Bookmark extends PageState, StorageProgress {}

const formatVersion = 1
const recordHeaderBytes = 12
const bufferBytes = 64 * (recordHeaderBytes + pageBytes)

export class UndoLog implements Preserver {
  readonly descriptor: number
  private readonly pageCount: number
  /** One bit for each page that the log has. */
  private readonly hasPage: Uint8Array
  private readonly buffer = Buffer.allocUnsafeSlow(bufferBytes)
  private buffered = 0
  /** The length of the file. */
  length = 0

  /** Creates the file, and writes the bookmark to it. */
  constructor(path: string, bookmark: Bookmark) {
    this.descriptor = openSync(path, 'w', 0o600)
    this.pageCount = bookmark.pageCount
    this.hasPage = new Uint8Array((bookmark.pageCount >>> 3) + 1)

    try {
      this.addBookmark(bookmark)
    } catch (error) {
      this.close()
      throw error
    }
  }

  needs(page: number): boolean {
    return page <= this.pageCount && ((this.hasPage[page >>> 3] as number) & (1 << (page & 7))) === 0
  }

  add(page: number, image: Uint8Array, hash: number): void {
    if (this.buffered === bufferBytes) this.flush()

    this.hasPage[page >>> 3] = (this.hasPage[page >>> 3] as number) | (1 << (page & 7))
    this.buffered = putRecord(this.buffer, this.buffered, page, image, hash)
  }

  flush(): void {
    if (this.buffered === 0) return

    this.append(this.buffer.subarray(0, this.buffered))
    this.buffered = 0
  }

  addBookmark({ index, records, pageCount, sum, isShared, staging }: Bookmark): void {
    const fields = { format: formatVersion, index, records: [...records], pageCount, sum, isShared, staging }
    const text = Buffer.from(JSON.stringify(fields))

    const record = Buffer.alloc(recordHeaderBytes + text.length)
    putRecord(record, 0, 0, text, hashOfPage(0, text))
    this.append(record)
  }

  private append(bytes: Uint8Array): void {
    writeAt(this.descriptor, bytes, this.length)
    this.length += bytes.length
  }

  close(): void {
    afterSyncs(this.descriptor, () => closeSync(this.descriptor))
  }
}

/** Returns where the record ends. */
function putRecord(buffer: Buffer, start: number, page: number, bytes: Uint8Array, hash: number): number {
  buffer.writeUInt32LE(page, start)
  buffer.writeUInt32LE(bytes.length, start + 4)
  buffer.writeUInt32LE(hash, start + 8)
  buffer.set(bytes, start + recordHeaderBytes)
  return start + recordHeaderBytes + bytes.length
}

type PageVisitor = (page: number, image: Uint8Array, hash: number) => void

/** Passes each page of an undo log to `visit`, and returns its last bookmark. */
export function readUndoLog(path: string, visit: PageVisitor): Bookmark {
  return withoutPauses(readUndoLogInSteps(path, visit))
}

export function* readUndoLogInSteps(path: string, visit: PageVisitor): Steps<Bookmark> {
  const file = openSync(path, 'r')
  let bookmark: Bookmark | undefined
  let bytesInStep = 0

  try {
    for (const { page, bytes, hash } of recordsIn(file)) {
      if (page === 0) bookmark = parseBookmark(bytes)
      else visit(page, bytes, hash)

      bytesInStep += recordHeaderBytes + bytes.length
      if (bytesInStep < stepBytes) continue

      yield bytesInStep
      bytesInStep = 0
    }
  } finally {
    closeSync(file)
  }

  if (bookmark === undefined) throw damaged(`${path} cannot be read`)
  return bookmark
}

/** Ends at the first record that is incomplete. That one was never synced, so no checkpoint has relied on it. */
function* recordsIn(file: number): Generator<{ page: number; bytes: Buffer; hash: number }> {
  const { size } = fstatSync(file)
  const header = Buffer.alloc(recordHeaderBytes)

  for (let position = 0; position + recordHeaderBytes < size;) {
    readAt(file, header, position)
    position += recordHeaderBytes

    const page = header.readUInt32LE(0)
    const length = header.readUInt32LE(4)
    if (length === 0 || position + length > size) return

    const bytes = Buffer.allocUnsafe(length)
    readAt(file, bytes, position)
    const hash = header.readUInt32LE(8)
    if (hashOfPage(page, bytes) !== hash) return

    position += length
    yield { page, bytes, hash }
  }
}

function parseBookmark(bytes: Buffer): Bookmark {
  type Fields = Omit<Bookmark, 'records'> & { format: number; records: [string, string][] }
  const { format, records, index, pageCount, sum, isShared, staging } = JSON.parse(bytes.toString()) as Fields

  if (format !== formatVersion) {
    const message = `the database has format version ${format}, but this release supports version ${formatVersion}`
    throw new StorageFailure(message, { code: 'incompatible' })
  }
  return { index, records: new Map(records), pageCount, sum, isShared, staging }
}
