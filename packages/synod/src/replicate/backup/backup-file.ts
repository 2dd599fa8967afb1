/**
 * Writes and reads backup files. A backup has the format of a member's snapshot file.
 *
 * @module
 */
import { createReadStream, lstatSync } from 'node:fs'
import { mkdtemp, open as openFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { isError, Malformed, simpleMembership } from '../../core/index.ts'
import type { Digest, SnapshotId, SnapshotSink, SnapshotSource } from '../../core/index.ts'
import { deferringErrors } from '../../machine/index.ts'
import { readSnapshot, SnapshotWriter, StateDigest } from '../../member/index.ts'
import { nativeChecksum, nativeDigest, ReadOnlyDisk, syncDirectoryAsync } from '../../runtime/index.ts'

/** A backup is a snapshot file that belongs to no log. No member's own snapshot has the index 0. */
const noPosition: SnapshotId = { index: 0, term: 0, membership: simpleMembership([]) }
/** One large sync would delay those of the journal. */
const bytesPerSync = 4 * 1024 * 1024
/** The name of the unfinished backup in its scratch directory. */
const partialName = 'backup'
/** The files of a data directory, which a backup must never replace. */
const memberFile =
  /^(?:identity|peers|openings|watermarks|removed|outcomes|diverged|damaged|state\.sqlite(?:-wal|-shm)?|journal-\d{10}|snapshot-\d+-\d+)$/

/**
 * Writes a backup in a new directory beside `file`, and replaces `file` only once it is complete and durable. `open` may
 * keep its own files in that directory, which is removed in any case. `approve` is called once the backup is written,
 * and discards it by throwing. All access to the directory is asynchronous, because its mount may hang.
 */
export async function writeBackup(
  file: string,
  open: (scratch: string) => Promise<SnapshotSource>,
  signal?: AbortSignal,
  approve?: () => Promise<void>,
): Promise<void> {
  await replaceFile(file, async (scratch) => {
    const source = await open(scratch)
    try {
      await writeSource(source, scratch, signal)
    } finally {
      source.close()
    }
    await approve?.()
  })
}

/** Like `writeBackup`, for the bytes of a backup file from another machine. It verifies them, and returns their number. */
export async function saveBackup(file: string, bytes: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<number> {
  const existing = lstatSync(file, { throwIfNoEntry: false })
  if (existing?.isFile() === false)
    throw new Error(`${file} is ${existing.isDirectory() ? 'a directory' : 'not a regular file'}: choose another path`)

  await replaceFile(file, async (scratch) => {
    await writeFile(join(scratch, partialName), bytes, { mode: 0o600, flush: true })
    await readBackup(join(scratch, partialName), () => undefined)
    signal.throwIfAborted()
  })
  return (await stat(file)).size
}

/** Calls `write` with a new scratch directory, and then moves the file `partialName` from there to `file`. */
async function replaceFile(file: string, write: (scratch: string) => Promise<void>): Promise<void> {
  if (memberFile.test(basename(file)) && (await exists(join(dirname(file), 'identity'))))
    throw new Error(`cannot write the backup ${file}: it would replace a member's own file. Choose another path`)

  const scratch = await mkdtemp(`${file}.partial-`).catch((error: NodeJS.ErrnoException) => {
    const why = error.code === 'ENOENT' ? `the directory ${dirname(file)} does not exist` : error.message
    throw new Error(`cannot write the backup ${file}: ${why}`, { cause: error })
  })

  try {
    await write(scratch)
    await rename(join(scratch, partialName), file)
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
  await syncDirectoryAsync(dirname(file))
}

/** A path that cannot be examined counts as missing. Writing beside it then reports the error. */
async function exists(path: string): Promise<boolean> {
  const [{ status }] = await Promise.allSettled([stat(path)])
  return status === 'fulfilled'
}

async function writeSource(source: SnapshotSource, directory: string, signal: AbortSignal | undefined): Promise<void> {
  // The writer reuses its buffer, so each frame must be in the file before the next one is made.
  const frames: Uint8Array[] = []
  const collect = (_name: string, _offset: number, frame: Uint8Array): undefined => void frames.push(frame)
  const writer = new SnapshotWriter({ write: collect }, partialName, nativeChecksum)

  const file = await openFile(join(directory, partialName), 'w', 0o600)
  try {
    writer.head(noPosition)
    await writeFile(file, frames.splice(0))

    // Each chunk is written before the next is requested, so the source may reuse its buffer.
    const isBorrowed = true
    let synced = 0
    for (let chunk = source.next(isBorrowed); chunk !== undefined; chunk = source.next(isBorrowed)) {
      writer.piece(chunk)
      // After an empty chunk there is nothing to write, so pause before asking the source again.
      await (chunk.length === 0 ? sleep(1) : writeFile(file, frames.splice(0)))

      if (writer.length - synced >= bytesPerSync) {
        synced = writer.length
        await file.datasync()
      }
      signal?.throwIfAborted()
    }

    writer.end()
    await writeFile(file, frames.splice(0))
    await file.datasync()
  } finally {
    await file.close()
  }
}

/** Throws the error that a disk operation has returned, if any. */
export function check(error: Error | undefined): void {
  if (error !== undefined) throw error
}

/** Verifies a backup while it passes the contents to `chunk`, which must not throw. Returns their digest. */
export async function readBackup(file: string, chunk: (bytes: Uint8Array) => void): Promise<Digest> {
  const digest = new StateDigest({ digest: nativeDigest })
  const add = (bytes: Uint8Array): void => {
    digest.add(bytes)
    chunk(bytes)
  }

  const disk = new ReadOnlyDisk(dirname(file))
  const read = await new Promise<SnapshotId | Error>((done) =>
    readSnapshot(disk, basename(file), nativeChecksum, add, done),
  )

  if (read instanceof Malformed)
    throw new Error(`${file} is damaged, or is not a backup: ${(await hintFor(file)) ?? read.message}`)
  if (isError(read)) throw new Error(`cannot read the backup: ${read.message}`, { cause: read })
  if (read.index !== noPosition.index)
    throw new Error(`${file} is a member's snapshot, not a backup: call \`backupFromDirectory\` for its directory`)
  return digest.finish()
}

/** Returns advice if the file is a SQLite database instead of a backup. */
async function hintFor(file: string): Promise<string | undefined> {
  const magic = 'SQLite format 3'
  const start = await text(createReadStream(file, { end: magic.length - 1 }))
  return start === magic ? 'it is a SQLite database, which `backupFromDatabase` converts to a backup' : undefined
}

/**
 * Wraps a sink, so that its errors are deferred and get the message from `explain`. A sink runs in callbacks of the
 * file system, where an error from the user's `restore` would end the process.
 */
export function reportingErrors(sink: SnapshotSink, explain: (error: unknown) => string): SnapshotSink {
  return deferringErrors(sink, (step) => {
    try {
      return step()
    } catch (cause) {
      throw new Malformed(explain(cause), { cause })
    }
  })
}
