/**
 * An archive in a directory, usually on a network file system that all members mount.
 *
 * A volume that is not mounted must not look like an empty archive. Therefore the store never creates its directory,
 * so a directory inside such a volume is reported as missing. The mount point itself does exist, but it lacks the
 * folder `.uploads`, which the first `put` creates. A store that has seen that folder, or whose member says
 * that the archive is in use, fails while it is gone.
 *
 * @module
 */
import { randomUUID } from 'node:crypto'
import { type FileHandle, mkdir, open, readdir, rename, rm, rmdir, stat, unlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { syncDirectoryAsync, systemFailure } from '../../../runtime/index.ts'
import { abortable } from '../../base/abort.ts'
import { CallQueue } from './call-queue.ts'
import {
  type ArchiveStore,
  checkKey,
  chunksOf,
  isKey,
  type ListOptions,
  missingObject,
  type ObjectBody,
  type StoreCallOptions,
  type StoredObject,
  StoreError,
} from './store.ts'

/** An unfinished upload that has not grown for this many milliseconds was left by a crash. */
const abandonedAfter = 60 * 60 * 1000
const readChunkBytes = 256 * 1024

/** A large object is synced in steps, so that no single sync keeps the log's uploads waiting for long. */
const syncEveryBytes = 16 * 1024 * 1024

/** Makes a call to the file system in its turn, and turns its failure into a `StoreError`. */
type Run = <Result>(call: () => Promise<Result>) => Promise<Result>

/** What a member remembers about its archive's directory across restarts. */
export interface DirectoryMemory {
  /** Whether the member's cluster has written to this directory. */
  wasUsed(): boolean
  /** Called when the store first finds that something was written to the directory. */
  noteUse(): void
}

export class FileStore implements ArchiveStore {
  readonly url: string
  private readonly root: string
  /** Objects are written here, and then renamed into place. */
  private readonly uploads: string
  private readonly calls = new CallQueue()
  private readonly memory: DirectoryMemory | undefined
  private hasSeenUploads = false
  private nextSweepAt = 0

  constructor(directory: string, memory?: DirectoryMemory) {
    this.memory = memory
    this.url = pathToFileURL(directory).href
    this.root = directory
    this.uploads = join(directory, '.uploads')
  }

  async put(key: string, body: ObjectBody, { signal }: StoreCallOptions = {}): Promise<void> {
    checkKey(key)
    const run = this.runner(`write ${key}`, signal)
    await run(() => this.prepareUploads())

    const temporary = join(this.uploads, randomUUID())

    // It is set inside the call, because an aborted caller no longer gets the call's result.
    let file: FileHandle | undefined
    try {
      const opened = await run(async () => (file = await open(temporary, 'wx', 0o600)))
      await writeDurably(opened, body, run)
      await run(() => opened.close())
      await run(() => this.moveIntoPlace(temporary, key))
    } catch (error) {
      await this.cleanUp(async () => {
        await file?.close()
        await rm(temporary, { force: true })
      }, signal)
      throw error
    }
  }

  async *get(key: string, { signal }: StoreCallOptions = {}): AsyncIterable<Uint8Array> {
    checkKey(key)
    const run = this.runner(`read ${key}`, signal)
    await run(() => this.checkMounted())

    let file: FileHandle | undefined
    try {
      const opened = await run(async () => (file = await unlessMissing(open(join(this.root, key)))))
      if (opened === undefined) throw missingObject(this, key)

      const { size } = await run(() => opened.stat())
      for (let offset = 0; offset < size;) {
        const buffer = Buffer.allocUnsafeSlow(Math.min(readChunkBytes, size - offset))
        const { bytesRead } = await run(() => opened.read(buffer))
        if (bytesRead === 0) return

        yield buffer.subarray(0, bytesRead)
        offset += bytesRead
      }
    } finally {
      await this.cleanUp(async () => file?.close(), signal)
    }
  }

  async *list(prefix: string, { after = '', signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    const run = this.runner('list the objects', signal)
    await run(() => this.checkMounted())
    yield* this.walk('', prefix, after, run)

    // If the volume has disappeared meanwhile, the listing is incomplete.
    await run(() => this.checkMounted())
  }

  async delete(key: string, { signal }: StoreCallOptions = {}): Promise<void> {
    checkKey(key)
    const run = this.runner(`delete ${key}`, signal)
    await run(() => this.remove(key))
  }

  /** Tells the member's memory if something has been written to the directory. */
  async lookForUse(): Promise<void> {
    const run = this.runner('find the folder .uploads', undefined)
    await run(() => this.checkMounted())
  }

  private runner(action: string, signal: AbortSignal | undefined): Run {
    return async (call) => {
      try {
        return await this.calls.run(call, signal)
      } catch (error) {
        signal?.throwIfAborted()
        const message = `cannot ${action} in the archive ${this.url}: ${systemFailure(error).message}`
        throw new StoreError('unavailable', message, error)
      }
    }
  }

  /**
   * Releases what a call has left, even if it was aborted, but then does not wait. A failure here must not replace the
   * call's own outcome. At worst it leaves an unfinished upload, which a later `put` removes.
   */
  private async cleanUp(release: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    await abortable(Promise.allSettled([this.calls.run(release)]), signal)
  }

  /** Throws if the directory is missing, or is no longer the one that this store has used. */
  private async checkMounted(): Promise<void> {
    const uploads = await unlessMissing(stat(this.uploads))
    if (uploads !== undefined) return this.noteUploads()

    const root = await unlessMissing(stat(this.root))
    if (root === undefined) {
      throw new Error(`the directory does not exist. Mount its volume, or create ${this.root} if this is a new archive`)
    }
    if (this.hasSeenUploads || this.memory?.wasUsed() === true) {
      throw new Error(
        `its folder .uploads has disappeared. Mount the volume again, or create ${this.uploads} if the archive is empty on purpose`,
      )
    }
  }

  private noteUploads(): void {
    if (!this.hasSeenUploads) this.memory?.noteUse()
    this.hasSeenUploads = true
  }

  private async prepareUploads(): Promise<void> {
    await this.checkMounted()
    if (!this.hasSeenUploads) await createFolder(this.uploads)
    this.noteUploads()

    if (Date.now() < this.nextSweepAt) return
    this.nextSweepAt = Date.now() + abandonedAfter
    await this.removeAbandonedUploads()
  }

  private async removeAbandonedUploads(): Promise<void> {
    for (const name of await readdir(this.uploads)) {
      const path = join(this.uploads, name)
      const file = await unlessMissing(stat(path))
      const isAbandoned = file !== undefined && file.mtimeMs < Date.now() - abandonedAfter
      if (isAbandoned) await rm(path, { force: true })
    }
  }

  private async moveIntoPlace(temporary: string, key: string): Promise<void> {
    const folders = this.foldersOf(key)
    for (const folder of folders) await createFolder(folder)
    await rename(temporary, join(this.root, key))

    // A folder that already existed may come from a process that crashed before it could sync it.
    for (const folder of [this.root, ...folders]) await syncDirectoryAsync(folder)
  }

  private async remove(key: string): Promise<void> {
    await this.checkMounted()
    await unlessMissing(unlink(join(this.root, key)))

    // If another member is about to use an empty folder, its `put` fails, and is repeated like any other.
    for (const folder of this.foldersOf(key).toReversed()) {
      try {
        await unlessMissing(rmdir(folder))
      } catch (error) {
        if (hasCode(error, 'ENOTEMPTY') || hasCode(error, 'EEXIST')) return
        throw error
      }
    }
  }

  /** Lists the objects under `folder`, which is empty or ends with a slash. */
  private async *walk(folder: string, prefix: string, after: string, run: Run): AsyncIterable<StoredObject> {
    const entries = await run(() => unlessMissing(readdir(join(this.root, folder), { withFileTypes: true })))
    if (entries === undefined) return

    // With its slash, a folder sorts where its keys do.
    const paths = entries
      .filter((entry) => isKey(entry.name))
      .map((entry) => folder + entry.name + (entry.isDirectory() ? '/' : ''))

    for (const path of paths.toSorted()) {
      if (path.endsWith('/')) {
        const mayHavePrefix = path.startsWith(prefix) || prefix.startsWith(path)
        const mayBeAfter = path > after || after.startsWith(path)
        if (mayHavePrefix && mayBeAfter) yield* this.walk(path, prefix, after, run)
      } else if (path.startsWith(prefix) && path > after) {
        const file = await run(() => unlessMissing(stat(join(this.root, path))))
        if (file !== undefined) yield { key: path, size: file.size, modifiedAt: file.mtimeMs }
      }
    }
  }

  /** Returns the paths of the folders that contain `key`, outermost first. */
  private foldersOf(key: string): string[] {
    const folder = dirname(key)
    return folder === '.' ? [] : [...this.foldersOf(folder), join(this.root, folder)]
  }
}

async function writeDurably(file: FileHandle, body: ObjectBody, run: Run): Promise<void> {
  let unsynced = 0
  for await (const chunk of chunksOf(body)) {
    await run(() => file.writeFile(chunk))

    unsynced += chunk.length
    if (unsynced < syncEveryBytes) continue
    await run(() => file.datasync())
    unsynced = 0
  }

  await run(() => file.sync())
}

function hasCode(error: unknown, code: string): boolean {
  return systemFailure(error).code === code
}

/** Returns the result of `work`, or `undefined` if its file does not exist. */
async function unlessMissing<Result>(work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined
    throw error
  }
}

/** Creates a folder unless it exists. It creates no parents, because those may belong to a missing volume. */
async function createFolder(path: string): Promise<void> {
  try {
    await mkdir(path)
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error
  }
}
