import { closeSync, openSync, readSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { SnapshotSource } from '../core/index.ts'
import { stampHeader } from './checked-file.ts'
import { chunkBytes } from './medium.ts'
import { release } from './open-files.ts'
import { PageSum } from './page-sum.ts'

const pageBytes = 4096
/** These two bytes of the header are 1 for a rollback journal, and 2 for a WAL. */
const journalOffset = 18
const nothingYet = new Uint8Array(0)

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
    const file = openSync(path, 'wx', 0o600)
    try {
      for (let chunk = pages.next(true); chunk !== undefined; chunk = pages.next(true)) {
        writeFileSync(file, chunk)
        yield nothingYet
      }
      // A WAL needs shared memory, which the file system of the backups may lack.
      writeSync(file, Uint8Array.of(1, 1), 0, 2, journalOffset)
    } finally {
      closeSync(file)
    }
    pages.close()
    yield* compacted(path)
  }
  return sourceOf(chunks(), pages)
}

/** The same for a file in a scratch directory, which it deletes. */
export function compactedFile(path: string): SnapshotSource {
  return sourceOf(compacted(path))
}

function sourceOf(chunks: Generator<Uint8Array, undefined>, input?: SnapshotSource): SnapshotSource {
  return {
    next(isBorrowed = false) {
      let chunk = chunks.next().value
      // The caller pauses after an empty chunk, so each call does several steps.
      for (let steps = 1; chunk === nothingYet && steps < 8; steps++) chunk = chunks.next().value
      return isBorrowed ? chunk : chunk?.slice()
    },
    close() {
      chunks.return(undefined)
      input?.close()
    },
  }
}

function* compacted(from: string): Generator<Uint8Array, undefined> {
  const to = `${from}-compacted`
  const file = openSync(to, 'wx+', 0o600)
  try {
    yield* vacuum(from, to)
    writeSync(file, Uint8Array.of(2, 2), 0, 2, journalOffset)
    const pages = new PageSum(pageBytes)
    for (const chunk of chunksOf(file)) {
      pages.append(chunk)
      yield nothingYet
    }
    stampHeader(file, pages.sum)
    yield* chunksOf(file)
  } finally {
    release(file)
  }
}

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

function* chunksOf(file: number): Generator<Uint8Array> {
  const buffer = new Uint8Array(chunkBytes)
  for (let at = 0, length; (length = readSync(file, buffer, 0, chunkBytes, at)) > 0; at += length)
    yield buffer.subarray(0, length)
}
