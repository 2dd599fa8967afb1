/**
 * Writes and reads backup files. A backup holds the replicated state, in the same format as the snapshot files that a
 * cluster member keeps in its data directory.
 *
 * @module
 */
import { createReadStream } from 'node:fs'
import { mkdtemp, open as openFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { text as readAsText } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { isError, Malformed, messageOf, present, simpleMembership } from '../../core/index.ts'
import type { Digest, Membership, SnapshotId, SnapshotSource } from '../../core/index.ts'
import { MachineSink, snapshotCheck, StorageFailure, type Head } from '../../machine/index.ts'
import { chooseSurvivor, parseSurvivor, readSnapshot, SnapshotWriter, StateDigest } from '../../member/index.ts'
import type { Candidate, Survivor, SurvivorChoice } from '../../member/index.ts'
import { nativeChecksum, nativeDigest, ReadOnlyDisk, syncDirectoryAsync } from '../../runtime/index.ts'
import { reportingErrors } from '../base/reporting-errors.ts'
import { Destination } from './destination.ts'

/**
 * The header of a snapshot file says which log entry the snapshot was taken at. A backup belongs to no log, so it has
 * this header instead. A member's own snapshots never have the index 0, which tells the two kinds of file apart.
 */
const backupHeader: SnapshotId = { index: 0, term: 0, membership: simpleMembership([]) }
/** A backup is synced in steps of this size. One large sync at the end would delay the member's own log writes. */
const bytesPerSync = 4 * 1024 * 1024
/** A backup is first written under this name in a scratch directory, and moved into place when it is complete. */
const partialName = 'backup'
/** Matches the names of the files in a member's data directory. A backup must never replace one of those files. */
const memberFileName =
  /^(?:identity|peers|openings|watermarks|log-summary|removed|forked|outcomes|diverged|damaged|state\.sqlite(?:-wal|-shm)?|journal-\d{10}|snapshot-\d+-\d+)$/

/** A survivor, as a backup of its directory describes it. */
export interface RecoveredSurvivor extends Survivor {
  /** The membership at the end of its log. Absent unless the directory is intact, so that the member could be elected. */
  readonly membership?: Membership | undefined
}

/** The state to back up. */
export interface BackupSource extends SnapshotSource {
  /** Set if the state is from a stopped member's directory. */
  readonly survivor?: Survivor | undefined
}

/**
 * The header of a survivor's backup lists that member, with the end of its log as the contact. Releases that do not
 * compare survivors ignore the membership, and so can still restore the file.
 */
function headerFor(survivor: Survivor | undefined): SnapshotId {
  if (survivor === undefined) return backupHeader

  const { member } = survivor
  return { ...backupHeader, membership: simpleMembership([member], { [member]: JSON.stringify(survivor) }) }
}

/** Verifies a backup, and describes the stopped member from whose directory it was written, if it was. */
export async function survivorIn(file: string): Promise<RecoveredSurvivor | undefined> {
  const { index, membership } = await readState(file, () => undefined)
  const [json] = index === backupHeader.index ? Object.values(membership.contacts) : []
  return json === undefined ? undefined : parseSurvivor(json)
}

/** Verifies the backups of several survivors, and returns the one that an election would choose. */
export async function chooseBackup(files: readonly string[]): Promise<SurvivorChoice> {
  if (files.length === 0) throw new TypeError('the list of backups is empty')

  const candidates: Candidate[] = []
  for (const path of files) candidates.push({ path, survivor: await survivorIn(path) })

  const choice = chooseSurvivor(candidates)
  if (isError(choice)) throw choice
  return choice
}

/**
 * Writes a backup to `file`. It replaces only an earlier backup of the same history, and only once the new backup is
 * durable, and has been read back and verified. All file access is asynchronous, so that a hanging mount does not block
 * the process.
 *
 * @param open Returns the state to back up. It may put temporary files in `scratch`, a directory that is removed later.
 * @param approve Called after the backup is written, but before it replaces `file`. If it throws, the backup is
 *   discarded.
 */
export async function writeBackup(
  file: string,
  open: (scratch: string) => Promise<BackupSource>,
  signal?: AbortSignal,
  approve?: () => Promise<void>,
): Promise<void> {
  await replaceBackup(file, async (scratch) => {
    await writeAndClose(await open(scratch), scratch, signal)
    const head = await verifyPartial(scratch, file)
    signal?.throwIfAborted()
    await approve?.()
    return head
  })
}

/** Like `writeBackup`, for a state that must be preserved even if it is damaged. It replaces any file. */
export async function writeUnverified(file: string, open: () => SnapshotSource): Promise<void> {
  await replaceFile(file, async (scratch) => writeAndClose(open(), scratch, undefined))
}

/**
 * Reads the file `partialName` in `scratch`, and throws if a restore would refuse it. It is meant to become `file`.
 * Returns its head, or undefined if a later release has written it.
 */
async function verifyPartial(scratch: string, file: string): Promise<Head | undefined> {
  const explain = (error: unknown): string =>
    `cannot write the backup ${file}, because it could not be restored: ${messageOf(error)}. Back up another member`
  let head: Head | undefined
  const check = reportingErrors(
    snapshotCheck((parsed) => (head = parsed)),
    explain,
  )

  await readBackup(join(scratch, partialName), (bytes) => check.write(bytes))
  try {
    check.finish()
  } catch (error) {
    // This release cannot read the state of a later one. The member that has sent such a backup has verified it.
    const isFromLaterRelease = isError(error) && error.cause instanceof StorageFailure
    if (!isFromLaterRelease) throw error
  }
  return head
}

/** Like `writeBackup`, for a finished backup whose bytes arrive from another machine. Returns the size of the file. */
export async function saveBackup(file: string, bytes: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<number> {
  await replaceBackup(file, async (scratch) => {
    const partialFile = join(scratch, partialName)
    await writeFile(partialFile, bytes, { mode: 0o600, flush: true })
    const head = await verifyPartial(scratch, file)
    signal.throwIfAborted()
    return head
  })
  return (await stat(file)).size
}

/** Like `replaceFile`, but replaces only an earlier backup of the same history. `write` returns the new one's head. */
async function replaceBackup(file: string, write: (scratch: string) => Promise<Head | undefined>): Promise<void> {
  const destination = new Destination(file, readHead)

  await replaceFile(file, async (scratch) => {
    // Refuse a file that is not a backup before the work begins.
    await destination.existingBackup()
    const head = await write(scratch)
    await destination.checkReplaceableBy(head)
  })
}

/**
 * Replaces `file` atomically. `write` is given a new scratch directory beside `file`, and must create a file named
 * `partialName` in it. That file is then renamed to `file`.
 */
async function replaceFile(file: string, write: (scratch: string) => Promise<void>): Promise<void> {
  // A member's data directory is recognized by its file named `identity`.
  if (memberFileName.test(basename(file)) && (await exists(join(dirname(file), 'identity'))))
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

/** Whether the path exists. Any error, such as EACCES, gives false, and surfaces when the backup is written. */
async function exists(path: string): Promise<boolean> {
  const [{ status }] = await Promise.allSettled([stat(path)])
  return status === 'fulfilled'
}

async function writeAndClose(source: BackupSource, scratch: string, signal: AbortSignal | undefined): Promise<void> {
  try {
    await writeSource(source, scratch, signal)
  } finally {
    source.close()
  }
}

/** Writes the chunks of `source` to the file `partialName` in `scratch`, and makes that file durable. */
async function writeSource(source: BackupSource, scratch: string, signal: AbortSignal | undefined): Promise<void> {
  // `SnapshotWriter` produces the file format, and passes its output to a synchronous `write`. Our file is written
  // asynchronously, so the output is collected in `pending`. The writer reuses its buffer, so `pending` must be flushed
  // to the file before the writer is called again.
  const pending: Uint8Array[] = []
  const collect = (_fileName: string, _offset: number, bytes: Uint8Array): undefined => {
    pending.push(bytes)
  }
  const writer = new SnapshotWriter({ write: collect }, partialName, nativeChecksum)

  const file = await openFile(join(scratch, partialName), 'w', 0o600)
  const flushPending = (): Promise<void> => writeFile(file, pending.splice(0))
  try {
    writer.head(headerFor(source.survivor))
    await flushPending()

    // Each chunk is written before the next one is requested, so the source may use one buffer for all chunks.
    const mayReuseBuffer = true
    let syncedLength = 0
    for (let chunk = source.next(mayReuseBuffer); chunk !== undefined; chunk = source.next(mayReuseBuffer)) {
      writer.piece(chunk)
      // An empty chunk means that the source has no data ready yet, so pause before asking it again.
      if (chunk.length === 0) await sleep(1)
      else await flushPending()

      if (writer.length - syncedLength >= bytesPerSync) {
        syncedLength = writer.length
        await file.datasync()
      }
      signal?.throwIfAborted()
    }

    writer.end()
    await flushPending()
    await file.datasync()
  } finally {
    await file.close()
  }
}

/**
 * Reads a backup, and passes the state in it to `onChunk`, which must not throw. Returns a hash of that state. Throws
 * if the file is unreadable, damaged or not a backup.
 */
export async function readBackup(file: string, onChunk: (bytes: Uint8Array) => void): Promise<Digest> {
  const digest = new StateDigest({ digest: nativeDigest })
  const hashAndForward = (bytes: Uint8Array): void => {
    digest.add(bytes)
    onChunk(bytes)
  }

  const header = await readState(file, hashAndForward)
  if (header.index !== backupHeader.index)
    throw new Error(
      `${file} is a member's snapshot, not a backup: save its directory with \`synod replicate backup FILE --data DIRECTORY\`, or \`backupFromDirectory\``,
    )
  return digest.finish()
}

/** Like `readBackup`, but also accepts a member's snapshot. Returns the file's header. */
export async function readState(file: string, onChunk: (bytes: Uint8Array) => void): Promise<SnapshotId> {
  const disk = new ReadOnlyDisk(dirname(file))
  const headerOrError = await new Promise<SnapshotId | Error>((done) =>
    readSnapshot(disk, basename(file), nativeChecksum, onChunk, done),
  )

  if (headerOrError instanceof Malformed)
    throw new Error(`${file} is damaged, or is not a backup: ${(await hintIfSqlite(file)) ?? headerOrError.message}`)
  if (isError(headerOrError))
    throw new Error(`cannot read the backup: ${headerOrError.message}`, { cause: headerOrError })
  return headerOrError
}

/** Returns the bookkeeping in front of the application's data. It reads and verifies the whole file, with `read`. */
export async function readHead(file: string, read: typeof readBackup | typeof readState = readBackup): Promise<Head> {
  let head: Head | undefined
  const skipStorage = (parsed: Head) => {
    head = parsed
    return { write() {}, finish() {} }
  }
  const explain = (error: unknown): string => `${file} cannot be restored: ${messageOf(error)}`

  const sink = reportingErrors(new MachineSink(skipStorage, () => undefined), explain)
  await read(file, (bytes) => sink.write(bytes))
  sink.finish()
  return present(head, 'a complete backup has a head')
}

/** Returns advice if the file is a SQLite database instead of a backup. */
async function hintIfSqlite(file: string): Promise<string | undefined> {
  const magic = 'SQLite format 3'
  const start = await readAsText(createReadStream(file, { end: magic.length - 1 }))
  if (start !== magic) return undefined

  return 'it is a SQLite database, so import it instead, with `synod replicate import` (docs/replicate/data.md#import-a-database)'
}
