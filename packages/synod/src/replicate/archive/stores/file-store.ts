/**
 * An archive in a directory, usually on a network file system that all members mount.
 *
 * A volume that is not mounted must not look like an empty archive. Therefore the store never creates its directory,
 * so a directory inside such a volume is reported as missing. The mount point itself does exist, but it lacks the
 * folder `.uploads`, which the first `put` creates. A store that has seen that folder fails while it is gone.
 *
 * @module
 */
import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, open, readdir, rename, rm, rmdir, stat, unlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { isError } from '../../../core/index.ts'
import { syncDirectoryAsync } from '../../../runtime/index.ts'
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

export class FileStore implements ArchiveStore {
  readonly url: string
  private readonly root: string
  /** Objects are written here, and then renamed into place. */
  private readonly uploads: string
  private hasSeenUploads = false
  private nextSweepAt = 0

  constructor(directory: string) {
    this.url = pathToFileURL(directory).href
    this.root = directory
    this.uploads = join(directory, '.uploads')
  }

  async put(key: string, body: ObjectBody, { signal }: StoreCallOptions = {}): Promise<void> {
    checkKey(key)
    const attempt = <Result>(work: Promise<Result>): Promise<Result> => this.explain(`write ${key}`, work)
    await attempt(this.prepareUploads())

    // Only the file system's calls are wrapped, because an error of `body` is not a failure of the store.
    const temporary = join(this.uploads, randomUUID())
    const file = await attempt(open(temporary, 'wx'))
    try {
      try {
        for await (const chunk of chunksOf(body)) {
          signal?.throwIfAborted()
          await attempt(file.writeFile(chunk))
        }
        await attempt(file.sync())
      } finally {
        await attempt(file.close())
      }

      signal?.throwIfAborted()
      await attempt(this.moveIntoPlace(temporary, key))
    } catch (error) {
      await attempt(rm(temporary, { force: true }))
      throw error
    }
  }

  async *get(key: string, { signal }: StoreCallOptions = {}): AsyncIterable<Uint8Array> {
    checkKey(key)
    signal?.throwIfAborted()

    try {
      yield* createReadStream(join(this.root, key), { highWaterMark: readChunkBytes, signal })
    } catch (error) {
      signal?.throwIfAborted()
      if (!hasCode(error, 'ENOENT')) throw this.failure(`read ${key}`, error)

      await this.explain(`read ${key}`, this.checkMounted())
      throw missingObject(this, key)
    }
  }

  async *list(prefix: string, { after = '', signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    try {
      await this.checkMounted()
      for await (const object of this.walk('', prefix, after)) {
        signal?.throwIfAborted()
        yield object
      }

      // If the volume has disappeared meanwhile, the listing is incomplete.
      await this.checkMounted()
    } catch (error) {
      signal?.throwIfAborted()
      throw this.failure('list the objects', error)
    }
  }

  async delete(key: string, { signal }: StoreCallOptions = {}): Promise<void> {
    checkKey(key)
    signal?.throwIfAborted()

    await this.explain(`delete ${key}`, this.remove(key))
  }

  /** Throws if the directory is missing, or is no longer the one that this store has used. */
  private async checkMounted(): Promise<void> {
    const uploads = await unlessMissing(stat(this.uploads))
    if (uploads !== undefined) {
      this.hasSeenUploads = true
      return
    }

    const root = await unlessMissing(stat(this.root))
    if (root === undefined) {
      throw new Error(`the directory does not exist. Mount its volume, or create ${this.root} if this is a new archive`)
    }
    if (this.hasSeenUploads) {
      throw new Error(
        `its folder .uploads has disappeared. Mount the volume again, or create ${this.uploads} if you have emptied the archive on purpose`,
      )
    }
  }

  private async prepareUploads(): Promise<void> {
    await this.checkMounted()
    if (!this.hasSeenUploads) await createFolder(this.uploads)
    this.hasSeenUploads = true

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

    // A `put` that loses its folder to this fails, like any other `put` that its caller has to repeat.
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
  private async *walk(folder: string, prefix: string, after: string): AsyncIterable<StoredObject> {
    const entries = (await unlessMissing(readdir(join(this.root, folder), { withFileTypes: true }))) ?? []

    // With its slash, a folder sorts where its keys do.
    const paths = entries
      .filter((entry) => isKey(entry.name))
      .map((entry) => folder + entry.name + (entry.isDirectory() ? '/' : ''))

    for (const path of paths.toSorted()) {
      if (path.endsWith('/')) {
        const mayHavePrefix = path.startsWith(prefix) || prefix.startsWith(path)
        const mayBeAfter = path > after || after.startsWith(path)
        if (mayHavePrefix && mayBeAfter) yield* this.walk(path, prefix, after)
      } else if (path.startsWith(prefix) && path > after) {
        const file = await unlessMissing(stat(join(this.root, path)))
        if (file !== undefined) yield { key: path, size: file.size }
      }
    }
  }

  /** Returns the paths of the folders that contain `key`, outermost first. */
  private foldersOf(key: string): string[] {
    const folder = dirname(key)
    return folder === '.' ? [] : [...this.foldersOf(folder), join(this.root, folder)]
  }

  private async explain<Result>(action: string, work: Promise<Result>): Promise<Result> {
    try {
      return await work
    } catch (error) {
      throw this.failure(action, error)
    }
  }

  private failure(action: string, error: unknown): StoreError {
    const reason = isError(error) ? error.message : String(error)
    return new StoreError('unavailable', `cannot ${action} in the archive ${this.url}: ${reason}`, error)
  }
}

function hasCode(error: unknown, code: string): boolean {
  return isError(error) && 'code' in error && error.code === code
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
