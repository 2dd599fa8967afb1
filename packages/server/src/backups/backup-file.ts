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
/** A backup that makes no progress for this long releases the store, in which compaction frees no memory meanwhile. */
const stalledMs = 60_000

export interface SavedFile {
  readonly revision: number
  readonly bytes: number
  /** SHA-256 of the whole file. */
  readonly digest: string
}

/**
 * Writes the state that `read` returns in the format of `snapshot save`, while writes continue, and syncs the file.
 * `reserve` receives the size before anything is written, and may reject.
 */
export async function saveBackup(
  read: () => Promise<StoreDatabase>,
  path: string,
  reserve: (bytes: number) => Promise<void>,
  signal: AbortSignal,
): Promise<SavedFile> {
  const file = await open(path, 'w', 0o600)
  try {
    const saved = await writeDatabase(await read(), file, reserve, signal)
    await file.sync()
    return saved
  } finally {
    await file.close()
  }
}

/** Writes the database and its checksum piece by piece. Always closes `database`, even while a write hangs. */
async function writeDatabase(
  database: StoreDatabase,
  file: FileHandle,
  reserve: (bytes: number) => Promise<void>,
  signal: AbortSignal,
): Promise<SavedFile> {
  // The watchdog closes the database if a step takes too long. `checkProgress` then fails, and otherwise restarts it.
  const state = { isClosed: false }
  const close = (): void => {
    if (!state.isClosed) database.close()
    state.isClosed = true
  }
  const watchdog = startTimeout(close, stalledMs)
  const checkProgress = (): void => {
    signal.throwIfAborted()
    if (state.isClosed) throw new Error(`a write took longer than ${stalledMs / 1000} s`)
    watchdog.refresh()
  }

  try {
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
      if (unsynced >= syncBytes) await file.datasync()
      unsynced %= syncBytes
      checkProgress()
    }

    // The checksum covers the database. The digest, for `verifyBackup`, also covers the checksum.
    const checksum = hash.copy().digest()
    await file.writeFile(checksum)
    const digest = hash.update(checksum).digest('hex')
    return { revision: database.revision, bytes: database.size + checksum.length, digest }
  } finally {
    clearTimeout(watchdog)
    close()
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
