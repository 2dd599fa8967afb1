import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import type { FileHandle } from 'node:fs/promises'
import { setImmediate as nextTick } from 'node:timers/promises'
import { startTimeout } from 'synod/internal/runtime'
import type { StoreDatabase } from '../snapshots/store-database.ts'

/** The bytes that are encoded in one tick of the event loop. Requests are served in between. */
const pieceBytes = 256 * 1024
/**
 * The file is synced after this many bytes. One large sync at the end would delay the journal's syncs on the same disk.
 */
const syncBytes = 16 * 1024 * 1024
/**
 * While a backup reads the store, compaction cannot free any memory. So a backup that makes no progress for this long,
 * for example because its disk hangs, must let go of the store.
 */
const stalledMs = 60_000

export interface SavedFile {
  readonly revision: number
  readonly bytes: number
  /** SHA-256 of the whole file. */
  readonly digest: string
}

/**
 * Saves a backup in the format of `snapshot save`, and syncs the file. `openDatabase` returns a fixed view of the
 * store, so clients can keep writing meanwhile. `reserve` is told the size before anything is written, and may reject.
 */
export async function saveBackup(
  openDatabase: () => Promise<StoreDatabase>,
  path: string,
  reserve: (bytes: number) => Promise<void>,
  signal: AbortSignal,
): Promise<SavedFile> {
  const file = await open(path, 'w', 0o600)
  try {
    const saved = await writeDatabase(await openDatabase(), file, reserve, signal)
    await file.sync()
    return saved
  } finally {
    await file.close()
  }
}

/**
 * Closes the database if a backup stalls. A write that hangs cannot be interrupted, so the writer might never get to
 * close the database itself.
 */
class Watchdog {
  private readonly database: StoreDatabase
  private readonly timer = startTimeout(() => this.closeDatabase(), stalledMs)
  private isClosed = false

  constructor(database: StoreDatabase) {
    this.database = database
  }

  /** Restarts the timer after a step of the backup. Throws if that step took so long that the database is closed. */
  recordProgress(): void {
    if (this.isClosed) throw new Error(`a write took longer than ${stalledMs / 1000} s`)
    this.timer.refresh()
  }

  /** Stops the timer, and closes the database unless it is closed already. */
  closeDatabase(): void {
    clearTimeout(this.timer)
    if (!this.isClosed) this.database.close()
    this.isClosed = true
  }
}

/** Writes the database and its checksum piece by piece. Always closes `database`, even while a write hangs. */
async function writeDatabase(
  database: StoreDatabase,
  file: FileHandle,
  reserve: (bytes: number) => Promise<void>,
  signal: AbortSignal,
): Promise<SavedFile> {
  const watchdog = new Watchdog(database)
  const checkProgress = (): void => {
    signal.throwIfAborted()
    watchdog.recordProgress()
  }

  try {
    // `prepare` measures the database in small steps, and returns true once its size is known.
    while (!database.prepare()) {
      await nextTick()
      checkProgress()
    }
    await reserve(database.size)
    checkProgress()

    const hash = createHash('sha256')
    let unsynced = 0
    for (let piece = nextPiece(database); piece.length > 0; piece = nextPiece(database)) {
      hash.update(piece)
      await file.writeFile(piece)

      unsynced += piece.length
      if (unsynced >= syncBytes) {
        await file.datasync()
        unsynced %= syncBytes
      }
      checkProgress()
    }

    // There are two hashes. The checksum covers the database, and is the end of the file. The digest covers the whole
    // file including the checksum, and is returned for `verifyBackup`.
    const checksum = hash.copy().digest()
    await file.writeFile(checksum)
    const digest = hash.update(checksum).digest('hex')
    return { revision: database.revision, bytes: database.size + checksum.length, digest }
  } finally {
    watchdog.closeDatabase()
  }
}

/** Returns about `pieceBytes` of the database, or nothing at its end. */
function nextPiece(database: StoreDatabase): Uint8Array {
  const chunks: Uint8Array[] = []
  let length = 0
  while (length < pieceBytes) {
    const chunk = database.next()
    if (chunk === undefined) break
    chunks.push(chunk)
    length += chunk.length
  }
  return Buffer.concat(chunks)
}

/** Reads the file back, and throws unless it has exactly the bytes that were written. */
export async function verifyBackup(path: string, saved: SavedFile, signal: AbortSignal): Promise<void> {
  const hash = createHash('sha256')
  const stream = createReadStream(path, { signal, highWaterMark: pieceBytes })
  for await (const piece of stream) hash.update(piece as Buffer)
  if (stream.bytesRead !== saved.bytes || hash.digest('hex') !== saved.digest)
    throw new Error(`${path} differs from what was written: check the disk`)
}
