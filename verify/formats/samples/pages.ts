import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Malformed } from '../../../packages/synod/src/core/index.ts'
import { emptyDatabase, hashOfPage, pageBytes } from '../../../packages/synod/src/libsql/pages/file/page.ts'
import { PartDecoder, PartEncoder, type PartHeader } from '../../../packages/synod/src/libsql/pages/state/page-codec.ts'
import {
  encodeSnapshotHeader,
  SnapshotHeaderReader,
} from '../../../packages/synod/src/libsql/pages/state/snapshot-header.ts'
import {
  readUndoLog,
  UndoLog,
  type Bookmark,
  type PageState,
} from '../../../packages/synod/src/libsql/pages/state/undo-log.ts'
import type { Format, Sample } from '../format.ts'

// The samples' values have the hash of each page in place of its content, so they also record the hash function.

/** Returns a page of zeros that has these texts at these offsets. */
function imageWith(texts: Readonly<Record<number, string>>): Uint8Array {
  const image = new Uint8Array(pageBytes)
  for (const [offset, text] of Object.entries(texts)) image.set(Buffer.from(text), Number(offset))
  return image
}

const before = imageWith({ 8: 'aabbccddeeffgghh', 4000: 'an old row' })
const after = imageWith({ 8: 'aabbccddeeffgghh', 4000: 'an NEW row' })
const shifted = imageWith({ 8: 'XXaabbccddeeffgghh', 4000: 'an old row' })
const added = imageWith({ 4086: 'a new page' })

// Parts

const partHeader: PartHeader = { pageCount: 300, sum: 0xfedc_ba98, changesSchema: true }

function encodePart(): Uint8Array {
  const encoder = new PartEncoder()
  encoder.add(2, before, after)
  encoder.add(300, undefined, added)
  encoder.addRemoved(301)
  return encoder.finish(partHeader, false)
}

function decodePart(bytes: Uint8Array): unknown {
  const decoder = new PartDecoder(bytes)
  const pages: unknown[] = []

  while (decoder.next()) {
    const { page, kind } = decoder
    if (kind === 'removed') {
      pages.push({ page, kind })
      continue
    }

    const image = before.slice()
    decoder.patch(image)
    pages.push({ page, kind, hash: hashOfPage(page, image) })
  }
  return { header: decoder.header, pages }
}

const part: Sample = {
  name: 'part',
  value: {
    header: partHeader,
    pages: [
      { page: 2, kind: 'changed', hash: hashOfPage(2, after) },
      { page: 300, kind: 'new', hash: hashOfPage(300, added) },
      { page: 301, kind: 'removed' },
    ],
  },
  encode: encodePart,
  decode: decodePart,
}

const partWithMovedRange: Sample = {
  name: 'part with a moved range',
  value: {
    header: { pageCount: 2, sum: 7, changesSchema: false },
    pages: [{ page: 2, kind: 'changed', hash: hashOfPage(2, shifted) }],
  },
  // The encoder is free to choose which ranges it sends as moved, so these bytes are fixed.
  encode: () => Buffer.from('000200000007000000080408585821000800', 'hex'),
  decode: decodePart,
}

const deflatedPart: Sample = {
  name: 'deflated part',
  value: {
    header: { pageCount: 3, sum: 7, changesSchema: false },
    pages: [{ page: 3, kind: 'new', hash: hashOfPage(3, imageWith({ 0: 'row '.repeat(300) })) }],
  },
  // Each version of zlib may compress differently, so these are bytes that `PartEncoder` has once written.
  encode: () => Buffer.from('020300000007000000e37d20c450945fae308a47c360340d8ca681a190061800', 'hex'),
  decode: decodePart,
}

// The undo log

const state: PageState = { pageCount: 300, sum: 0xfedc_ba98, isShared: true, staging: undefined }
const stagingState: PageState = { ...state, isShared: false, staging: { stamp: 2 ** 52 + 9, parts: 2, bytes: 1000 } }

const firstBookmark: Bookmark = { ...state, index: 41, records: new Map([['head', '{"commands":8}']]) }
const lastBookmark: Bookmark = { ...stagingState, index: 43, records: new Map([['head', '{"commands":9}']]) }

function withTemporaryFile<Result>(use: (path: string) => Result): Result {
  const folder = mkdtempSync(join(tmpdir(), 'synod-format-'))
  try {
    return use(join(folder, 'undo'))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function encodeUndoLog(path: string): Uint8Array {
  const log = new UndoLog(path, firstBookmark)
  log.addBookmark(lastBookmark)
  log.add(2, before, hashOfPage(2, before))
  log.flush()
  log.close()

  return readFileSync(path)
}

function decodeUndoLog(path: string, bytes: Uint8Array): unknown {
  writeFileSync(path, bytes)

  const pages: unknown[] = []
  const bookmark = readUndoLog(path, (page, image) => pages.push({ page, hash: hashOfPage(page, image) }))
  return { ...bookmark, records: [...bookmark.records], pages }
}

const undoLog: Sample = {
  name: 'undo log',
  value: { ...lastBookmark, records: [...lastBookmark.records], pages: [{ page: 2, hash: hashOfPage(2, before) }] },
  encode: () => withTemporaryFile(encodeUndoLog),
  decode: (bytes) => withTemporaryFile((path) => decodeUndoLog(path, bytes)),
}

// Snapshots

/** Passes the bytes on in two chunks, the first of which ends inside the length. */
function decodeSnapshotHeader(bytes: Uint8Array): PageState {
  const reader = new SnapshotHeaderReader()
  reader.read(bytes.subarray(0, 2))
  reader.read(bytes.subarray(2))

  if (reader.header === undefined) throw new Malformed('the header is truncated')
  return reader.header
}

function snapshotHeader(name: string, value: PageState): Sample {
  return { name, value, encode: () => encodeSnapshotHeader(value), decode: decodeSnapshotHeader }
}

/** Every member of a new cluster creates this page by itself, and the first transaction is a difference from it. */
const firstPage: Sample = { name: 'empty database', value: hashOfPage(1, emptyDatabase()), encode: emptyDatabase }

/** The formats of a `libsql` machine that replicates pages. Parts have no version of their own. */
export const formats: readonly Format[] = [
  { name: 'page-parts', version: 1, samples: [part, partWithMovedRange, deflatedPart, firstPage] },
  { name: 'page-undo-log', version: 1, samples: [undoLog] },
  {
    name: 'page-snapshot-header',
    version: 1,
    samples: [snapshotHeader('header', state), snapshotHeader('header with staged parts', stagingState)],
  },
]
