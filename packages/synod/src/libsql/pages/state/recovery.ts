/**
 * Works on the files of a database that is not open: creates them, and brings them back to their bookmark at startup.
 *
 * | File | Content |
 * |---|---|
 * | `state.sqlite` | The user's database, with nothing of Synod's |
 * | `state.sqlite-undo` | The undo log, with Synod's own records |
 * | `state.sqlite-parts-N` | The staged parts of a large transaction |
 * | `state.sqlite-sums` | The hash of each page. It exists only after a clean stop, or `prepareQuickStart`. |
 * | `state.sqlite-new`, `state.sqlite-new-undo` | A database that is about to replace the other |
 *
 * @module
 */
import { closeSync, existsSync, fdatasyncSync, fstatSync, ftruncateSync, openSync, readFileSync } from 'node:fs'
import { renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { StorageFailure, type StorageProgress } from '../../../machine/index.ts'
import { syncDirectory } from '../../../runtime/index.ts'
import { damaged } from '../../../sqlite/node-sqlite.ts'
import { writeAt } from '../file/io.ts'
import { emptyDatabase, hashOfPage, pageBytes } from '../file/page.ts'
import { PageSums } from './page-sums.ts'
import { stagingPath } from './staged-parts.ts'
import { withoutPauses, type Steps } from './steps.ts'
import { readUndoLog, readUndoLogInSteps, UndoLog, type Bookmark } from './undo-log.ts'
import { replacementPath, undoLogPath } from '../../../sqlite/files/page-files.ts'

/** One sync of a long undo log's pages would block the process. This many are 64 MiB. */
const restoredPagesPerSync = 16_384

/** The undo log cannot turn the database into the state of a bookmark. */
export class ChangedOutside extends StorageFailure {
  constructor(
    problem = 'it does not match its checksum. Another program has changed it while the member was stopped, or the disk has',
  ) {
    super(`the SQLite database is damaged: ${problem}`, { code: 'corrupt' })
  }
}

/** A database whose file has exactly the pages of its bookmark. */
export interface Recovered {
  readonly bookmark: Bookmark
  readonly sums: PageSums
  /** False after a clean stop, when the hashes come from a file of their own. */
  readonly isVerified: boolean
}

function sumsPath(path: string): string {
  return `${path}-sums`
}

/** Atomically makes the bookmark the only content of a database's undo log. The database file must be synced. */
export function resetUndoLog(path: string, bookmark: Bookmark): void {
  createUndoLog(path, bookmark).close()
}

/** Like `resetUndoLog`, but returns the log while it is still open. */
export function createUndoLog(path: string, bookmark: Bookmark): UndoLog {
  const temporaryPath = `${undoLogPath(path)}-aside`
  const log = new UndoLog(temporaryPath, bookmark)

  try {
    fdatasyncSync(log.descriptor)
    renameSync(temporaryPath, undoLogPath(path))
    syncDirectory(dirname(path))
    return log
  } catch (error) {
    log.close()
    throw error
  }
}

/** Atomically replaces a database with the synced file at its `replacementPath`. */
export function replaceDatabase(path: string, bookmark: Bookmark): void {
  // The new files must have durable names before the undo log, whose existence decides that they count.
  syncDirectory(dirname(path))
  resetUndoLog(replacementPath(path), bookmark)
  finishReplacement(path)
}

/** Atomically replaces a database, if there is one, with an empty one. */
export function createEmptyDatabase(path: string, progress: StorageProgress): void {
  const image = emptyDatabase()
  writeFileSync(replacementPath(path), image, { mode: 0o600, flush: true })

  replaceDatabase(path, { ...progress, pageCount: 1, sum: hashOfPage(1, image), isShared: true, staging: undefined })
}

/** Completes a replacement that was decided, and otherwise removes what it has left. */
function finishReplacement(path: string): void {
  const replacement = replacementPath(path)
  if (!existsSync(undoLogPath(replacement))) return rmSync(replacement, { force: true })

  rmSync(sumsPath(path), { force: true })
  removeWal(path)
  if (existsSync(replacement)) renameSync(replacement, path)
  syncDirectory(dirname(path))

  renameSync(undoLogPath(replacement), undoLogPath(path))
  syncDirectory(dirname(path))
}

/** Returns the database file to its bookmark, and syncs it. After an unclean stop, this reads the whole file. */
export function recover(path: string): Recovered {
  return withoutPauses(recoverInSteps(path))
}

/** Does the work of `recover`, and leaves the files as after a clean stop, so that the next `recover` has none. */
export function* prepareQuickStart(path: string): Steps<void> {
  const { bookmark, sums } = yield* recoverInSteps(path)

  resetUndoLog(path, bookmark)
  storeSums(path, sums)
}

function* recoverInSteps(path: string): Steps<Recovered> {
  // The last process may have died after a rename. A power failure must not bring back the undo log that it replaced.
  syncDirectory(dirname(path))
  finishReplacement(path)
  if (!existsSync(path)) throw damaged(`it is missing, but ${undoLogPath(path)} is there: put the database back`)

  // Files that fail the check stay as they are, because they may be all that is left of some writes.
  const recovered = yield* checkRecoverable(path)
  checkStagedParts(path, recovered.bookmark)

  removeWal(path)
  yield* rollBack(path, recovered.bookmark)
  return recovered
}

/** Release 0.5.0 or another program may have left a WAL. Whatever that has was never replicated, or is still in the log. */
export function removeWal(path: string): void {
  // A program that still has it open would otherwise copy its obsolete pages into the database when it closes.
  if (existsSync(`${path}-wal`)) truncateSync(`${path}-wal`)

  for (const suffix of ['-wal', '-shm']) rmSync(path + suffix, { force: true })
}

/** Throws unless the file alone has the pages of its bookmark, as it does after a clean stop. This reads the whole file. */
export function verifyPages(path: string): void {
  const bookmark = readUndoLog(undoLogPath(path), () => undefined)
  const sums = withoutPauses(sumsOf(path, bookmark))
  if (sums.sum !== bookmark.sum) throw damaged('its pages do not match their checksum')
}

/** Throws unless the undo log would turn the file into the state of its bookmark. */
function* checkRecoverable(path: string): Steps<Recovered> {
  const storedSums = takeStoredSums(path)
  const undoneHashes = new Map<number, number>()
  const bookmark = yield* readUndoLogInSteps(undoLogPath(path), (page, _image, hash) => undoneHashes.set(page, hash))

  const matches = ({ pageCount, sum }: PageSums): boolean => pageCount === bookmark.pageCount && sum === bookmark.sum
  if (storedSums !== undefined && matches(storedSums)) return { bookmark, sums: storedSums, isVerified: false }

  const sums = yield* sumsOf(path, bookmark)
  for (const [page, hash] of undoneHashes) sums.set(page, hash)

  if (!matches(sums)) throw new ChangedOutside()
  return { bookmark, sums, isVerified: true }
}

function* sumsOf(path: string, { pageCount }: Bookmark): Steps<PageSums> {
  const file = openSync(path, 'r+')
  try {
    return yield* PageSums.ofFileInSteps(file, pageCount)
  } finally {
    closeSync(file)
  }
}

function* rollBack(path: string, { pageCount }: Bookmark): Steps<void> {
  const file = openSync(path, 'r+')
  let restoredPages = 0

  try {
    yield* readUndoLogInSteps(undoLogPath(path), (page, image) => {
      writeAt(file, image, (page - 1) * pageBytes)
      if (++restoredPages % restoredPagesPerSync === 0) fdatasyncSync(file)
    })

    if (fstatSync(file).size !== pageCount * pageBytes) ftruncateSync(file, pageCount * pageBytes)
    fdatasyncSync(file)
  } finally {
    closeSync(file)
  }
}

function checkStagedParts(path: string, { staging }: Bookmark): void {
  if (staging === undefined) return

  const partsPath = stagingPath(path, staging.stamp)
  const size = statSync(partsPath, { throwIfNoEntry: false })?.size ?? 0
  if (size < staging.bytes) throw damaged(`${partsPath} is missing or truncated`)
}

/** The file of hashes begins with this mark, which no longer matches once anything has written to the database. */
function versionMarkOf(path: string): Buffer {
  const { mtimeNs, size } = statSync(path, { bigint: true })
  return Buffer.from(BigUint64Array.of(mtimeNs, size).buffer)
}

/** Spares the next start from reading the whole database. The bookmark's checksum covers the hashes. */
export function storeSums(path: string, sums: PageSums): void {
  writeFileSync(sumsPath(path), Buffer.concat([versionMarkOf(path), sums.toBytes()]), { mode: 0o600 })
}

function takeStoredSums(path: string): PageSums | undefined {
  if (!existsSync(sumsPath(path))) return undefined

  const bytes = readFileSync(sumsPath(path))
  rmSync(sumsPath(path))

  const mark = versionMarkOf(path)
  return mark.equals(bytes.subarray(0, mark.length)) ? PageSums.fromBytes(bytes.subarray(mark.length)) : undefined
}
