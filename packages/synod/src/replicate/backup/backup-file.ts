import { createReadStream, existsSync, lstatSync } from 'node:fs'
import { mkdtemp, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setImmediate as nextTick, setTimeout as sleep } from 'node:timers/promises'
import { isError, Malformed, simpleMembership } from '../../core/index.ts'
import type { Digest, SnapshotId, SnapshotSink, SnapshotSource } from '../../core/index.ts'
import { deferringErrors } from '../../machine/index.ts'
import { readSnapshot, SnapshotWriter, StateDigest } from '../../member/index.ts'
import { nativeChecksum, nativeDigest, NodeDisk, ReadOnlyDisk, syncDirectory } from '../../runtime/index.ts'

/** A backup is a snapshot file that belongs to no log. No member's own snapshot has the index 0. */
const noPosition: SnapshotId = { index: 0, term: 0, membership: simpleMembership([]) }
/** One large sync would delay those of the journal. */
const bytesPerSync = 4 * 1024 * 1024
const partialName = 'backup'
const memberFile =
  /^(?:identity|peers|openings|watermarks|removed|outcomes|diverged|damaged|state\.sqlite(?:-wal|-shm)?|journal-\d{10}|snapshot-\d+-\d+)$/

/**
 * Writes a backup in a new directory beside `file`, and replaces `file` only once it is complete and durable. `open` may
 * keep its own files in that directory, which is removed in any case. If `approve` throws, the backup is discarded.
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

async function replaceFile(file: string, write: (scratch: string) => Promise<void>): Promise<void> {
  if (memberFile.test(basename(file)) && existsSync(join(dirname(file), 'identity')))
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
  syncDirectory(dirname(file))
}

async function writeSource(source: SnapshotSource, directory: string, signal: AbortSignal | undefined): Promise<void> {
  const disk = new NodeDisk(
    directory,
    (call) => call(),
    () => false,
  )
  const sync = async (): Promise<void> => check(await new Promise((done) => disk.sync(partialName, done)))
  try {
    const writer = new SnapshotWriter(disk, partialName, nativeChecksum)
    check(writer.head(noPosition))
    let synced = 0
    for (let chunk = source.next(true); chunk !== undefined; chunk = source.next(true)) {
      check(writer.piece(chunk))
      if (writer.length - synced >= bytesPerSync) {
        synced = writer.length
        await sync()
      } else await (chunk.length === 0 ? sleep(1) : nextTick())
      signal?.throwIfAborted()
    }
    check(writer.end())
    await sync()
  } finally {
    await disk.close()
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

async function hintFor(file: string): Promise<string | undefined> {
  const magic = 'SQLite format 3'
  const start = await text(createReadStream(file, { end: magic.length - 1 }))
  return start === magic ? 'it is a SQLite database, which `backupFromDatabase` converts to a backup' : undefined
}

/** A sink runs in callbacks of the file system, where an error from the user's `restore` would end the process. */
export function reportingErrors(sink: SnapshotSink, explain: (error: unknown) => string): SnapshotSink {
  return deferringErrors(sink, (step) => {
    try {
      return step()
    } catch (cause) {
      throw new Malformed(explain(cause), { cause })
    }
  })
}
