/**
 * Makes the compacted copy of a database that goes into a backup, so that deleted data does not. It writes the pages to
 * a scratch file, lets a worker thread run VACUUM INTO on that, adds the checksum, and streams the result.
 *
 * A snapshot is read synchronously, so each step is a generator that yields `nothingYet`, an empty chunk, while it
 * waits.
 *
 * @module
 */
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { SnapshotSource } from '../core/index.ts'
import { headerStamp } from './checked-file.ts'
import { chunkBytes } from './medium.ts'
import { PageSum } from './page-sum.ts'
import { nothingYet, ScratchFile } from './scratch-file.ts'

const pageBytes = 4096
/** These two bytes of the header are 1 for a rollback journal, and 2 for a WAL. */
const journalOffset = 18
/** The caller pauses while a scratch file is read or written, so each operation takes several chunks. */
const batchBytes = 8 * chunkBytes

/**
 * Unlike VACUUM, VACUUM INTO keeps the rowids. The records hold the results of recent commands, and a restore replaces
 * them anyway. The program is a string so that it needs no file of its own, which a bundler might leave out.
 */
const program = `
  const { workerData: { from, to } } = process.getBuiltinModule('node:worker_threads')
  const db = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(from)
  try {
    db.exec('PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF; DELETE FROM synod_records')
    db.exec('PRAGMA page_size = ${pageBytes}; PRAGMA auto_vacuum = INCREMENTAL')
    db.prepare('VACUUM INTO ?').run(to)
  } finally {
    db.close()
  }
  process.getBuiltinModule('node:fs').rmSync(from)`

/**
 * Returns the database without free pages and the remains of deleted rows. It leaves files in the directory `scratch`, and
 * returns empty chunks until the first page is ready.
 */
export function compactedSnapshot(pages: SnapshotSource, scratch: string): SnapshotSource {
  function* chunks(): Generator<Uint8Array, undefined> {
    const path = join(scratch, 'copy.sqlite')
    const file = new ScratchFile(path)
    try {
      let length = 0
      for (let batch = nextBatch(pages); batch !== undefined; batch = nextBatch(pages)) {
        yield* file.write(batch, length)
        length += batch.length
        yield nothingYet
      }

      // Switch the copy to a rollback journal. A WAL needs shared memory, which the file system of the backups may lack.
      yield* file.write(Uint8Array.of(1, 1), journalOffset)
      yield* file.close()
    } finally {
      file.discard()
    }

    pages.close()
    yield* compact(path)
  }
  return sourceOf(chunks(), pages)
}

/** Returns undefined at the end. An empty chunk ends a batch early, because the source asks for a pause. */
function nextBatch(pages: SnapshotSource): Uint8Array | undefined {
  const chunks: Uint8Array[] = []

  for (let length = 0; length < batchBytes;) {
    const chunk = pages.next()
    if (chunk === undefined) break
    chunks.push(chunk)
    if (chunk.length === 0) break
    length += chunk.length
  }

  return chunks.length === 0 ? undefined : Buffer.concat(chunks)
}

/** Like `compactedSnapshot`, for a file in a scratch directory, which it deletes. */
export function compactedFile(path: string): SnapshotSource {
  return sourceOf(compact(path))
}

/** Wraps the chunks as a snapshot. They share a buffer, so each is copied unless the caller only borrows it. */
function sourceOf(chunks: Generator<Uint8Array, undefined>, input?: SnapshotSource): SnapshotSource {
  return {
    next(isBorrowed = false) {
      const chunk = chunks.next().value
      return isBorrowed ? chunk : chunk?.slice()
    },
    close() {
      chunks.return(undefined)
      input?.close()
    },
  }
}

/** Yields the pages of a compacted copy of the file `from`, as a member stores them: in WAL mode, with a checksum. */
function* compact(from: string): Generator<Uint8Array, undefined> {
  const to = `${from}-compacted`
  const file = new ScratchFile(to)
  try {
    yield* file.created()
    yield* vacuum(from, to)
    // Switch the copy to WAL mode, and below, store the checksum of its pages in its header.
    yield* file.write(Uint8Array.of(2, 2), journalOffset)

    const pages = new PageSum(pageBytes)
    for (const chunk of chunksOf(file)) {
      if (chunk === nothingYet) yield nothingYet
      else pages.append(chunk)
    }
    for (const { offset, bytes } of headerStamp(pages.sum)) yield* file.write(bytes, offset)

    yield* chunksOf(file)
  } finally {
    file.discard()
  }
}

/** Runs `program` on a worker thread, and yields empty chunks until that has exited. */
function* vacuum(from: string, to: string): Generator<Uint8Array> {
  const worker = new Worker(program, { eval: true, workerData: { from, to }, execArgv: ['--no-warnings'] })
  const end: { code?: number; error?: Error } = {}
  worker.on('error', (error: Error) => (end.error = error))
  worker.on('exit', (code) => (end.code = code))

  try {
    while (end.code === undefined) yield nothingYet
  } finally {
    void worker.terminate()
  }

  if (end.code !== 0)
    throw new Error(`cannot compact the database into ${to}: ${end.error?.message ?? 'the thread has ended'}`, {
      cause: end.error,
    })
}

/** The file's contents, with empty chunks while it is being read. */
function* chunksOf(file: ScratchFile): Generator<Uint8Array> {
  const buffer = new Uint8Array(batchBytes)

  for (let position = 0; ;) {
    const batch = yield* file.read(buffer, position)
    if (batch.length === 0) return

    position += batch.length
    for (let at = 0; at < batch.length; at += chunkBytes) yield batch.subarray(at, at + chunkBytes)
  }
}
