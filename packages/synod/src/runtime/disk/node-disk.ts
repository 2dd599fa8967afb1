import fs from 'node:fs'
import { join, resolve } from 'node:path'
import { assert, DiskError, type Disk } from '../../core/index.ts'
import { unusableDirectory } from './create-directory.ts'
import { DirectoryQueue } from './directory-queue.ts'
import { diskError } from './disk-error.ts'
import { OpenFile } from './open-file.ts'
import { isSyncUnsupported, openForSync } from './sync-directory.ts'
import { fillWithZeros } from './zero-fill.ts'

/**
 * Runs one of the disk's callbacks on behalf of the member, and halts the member if the callback throws. Such calls
 * must not be nested, so the disk never calls back from within the method that started the operation.
 */
export type Enter = (call: () => void) => void

/** A new file's name has this prefix until the file is filled with zeros. */
const fillingPrefix = '.filling-'

/** How many files are kept open. A snapshot may have hundreds of files, and client connections need descriptors too. */
const openFilesMax = 32

/** How often a rename is retried on Windows. */
const replaceRetries = 100
/** The pause before each of those retries. */
const replaceRetryMs = 20

/**
 * The `Disk` of a real member: the files of one directory, on the file system of Node.js. Names that begin with a dot,
 * such as the lock file, are not the member's, and are hidden from it.
 *
 * `write` is synchronous, because it only copies into the page cache. Every other operation may wait for the device, so
 * it is asynchronous, and has up to three layers:
 *
 * - `begin` counts the operation as in flight, so that `close` can wait for it.
 * - `directoryQueue` makes an operation on the directory itself (a rename, removal or sync) wait for the previous one.
 * - `complete` ends the operation, and runs the caller's callback.
 */
export class NodeDisk implements Disk {
  readonly directory: string
  private readonly enter: Enter
  /** Whether a sync that is likely to be quick may run on the main thread. */
  private readonly mayBlock: () => boolean
  /** The open files by name, in the order in which they were added. */
  private readonly openFiles = new Map<string, OpenFile>()
  private readonly directoryQueue = new DirectoryQueue()
  /** Kept open for syncing the directory. Undefined on Windows, which cannot sync one. */
  private readonly directoryDescriptor: number | undefined
  /** The number of asynchronous operations that have not called back yet. */
  private inFlight = 0
  private closed = false
  /** Set by `close`, to run when no operation is in flight anymore. */
  private whenIdle: (() => void) | undefined

  /** The directory must exist (see `createDirectory`). Throws `StartFailed` if it cannot be used. */
  constructor(directory: string, enter: Enter, mayBlock: () => boolean = () => true) {
    this.directory = resolve(directory)
    this.enter = enter
    this.mayBlock = mayBlock

    try {
      // Remove the files that an earlier process was still filling.
      for (const name of fs.readdirSync(this.directory)) {
        if (name.startsWith(fillingPrefix)) fs.unlinkSync(join(this.directory, name))
      }
      this.directoryDescriptor = openForSync(this.directory)
    } catch (error) {
      throw unusableDirectory(this.directory, error)
    }
  }

  list(done: (outcome: readonly string[] | DiskError) => void): void {
    this.begin(() => {
      fs.readdir(this.directory, (error, names) => {
        this.complete(() => done(error ? diskError(error, 'list', this.directory) : visibleNames(names)))
      })
    })
  }

  size(name: string, done: (outcome: number | DiskError) => void): void {
    const path = this.pathOf(name)
    this.begin(() => {
      fs.stat(path, (error, stats) => {
        this.complete(() => done(error ? diskError(error, 'stat', path) : stats.size))
      })
    })
  }

  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    this.begin(() => {
      const file = this.open(name, 'must exist')
      if (file instanceof DiskError) this.completeLater(() => done(file))
      else file.read(offset, length, (outcome) => this.complete(() => done(outcome)))
    })
  }

  /** Creates a file of `size` zeros. It is filled under a temporary name, so `name` never refers to a partial file. */
  allocate(name: string, size: number, done: (error: DiskError | undefined) => void): void {
    const temporaryPath = join(this.directory, fillingPrefix + name)
    this.begin(() => {
      const finish = (error: DiskError | undefined): void => this.complete(() => done(error))
      fillWithZeros(temporaryPath, size, (outcome) => {
        // A number is the descriptor of the filled file.
        if (typeof outcome === 'number') {
          this.giveFinalName(new OpenFile(temporaryPath, outcome), name, finish)
          return
        }

        // Give a full disk its space back. The original error is reported, even if the removal fails too.
        fs.unlink(temporaryPath, () => finish(outcome))
      })
    })
  }

  /**
   * Renames a filled file to `name`, and keeps it open. If that replaces a file that was open, the old one is closed.
   */
  private giveFinalName(file: OpenFile, name: string, done: (error: DiskError | undefined) => void): void {
    const temporaryPath = file.path
    this.directoryQueue.add((startNext) => {
      this.renameWithRetries(temporaryPath, name, (error) => {
        if (error) {
          file.close()
        } else {
          this.closeFile(name)
          file.path = this.pathOf(name)
          this.openFiles.set(name, file)
        }

        startNext()
        done(error ? diskError(error, 'rename', temporaryPath) : undefined)
      })
    })
  }

  write(name: string, offset: number, bytes: Uint8Array): DiskError | undefined {
    const file = this.open(name, 'create if missing')
    return file instanceof DiskError ? file : file.write(offset, bytes)
  }

  sync(name: string, done: (error: DiskError | undefined) => void): void {
    this.begin(() => {
      const file = this.open(name, 'must exist')
      if (file instanceof DiskError) this.completeLater(() => done(file))
      else file.sync((error) => this.complete(() => done(error)), this.mayBlock())
    })
  }

  rename(from: string, to: string, done: (error: DiskError | undefined) => void): void {
    const path = this.pathOf(from)
    this.begin(() => {
      this.directoryQueue.add((startNext) => {
        this.renameWithRetries(path, to, (error) => {
          if (!error) this.trackRename(from, to)
          startNext()
          this.complete(() => done(error ? diskError(error, 'rename', path) : undefined))
        })
      })
    })
  }

  remove(name: string, done: (error: DiskError | undefined) => void): void {
    const path = this.pathOf(name)
    this.begin(() => {
      this.directoryQueue.add((startNext) => {
        fs.unlink(path, (error) => {
          if (!error) this.closeFile(name)
          startNext()
          this.complete(() => done(error ? diskError(error, 'remove', path) : undefined))
        })
      })
    })
  }

  syncDirectory(done: (error: DiskError | undefined) => void): void {
    this.begin(() => {
      this.directoryQueue.add((startNext) => {
        const synced = (error?: Error | null): void => {
          startNext()
          const hasFailed = error !== null && error !== undefined && !isSyncUnsupported(error)
          this.complete(() => done(hasFailed ? diskError(error, 'sync', this.directory) : undefined))
        }

        // Windows has nothing to sync, but the callback must still come in a later tick.
        if (this.directoryDescriptor === undefined) setImmediate(synced)
        else fs.fsync(this.directoryDescriptor, synced)
      })
    })
  }

  /** Waits for the operations in progress, then closes every descriptor. The disk must not be used afterwards. */
  close(): Promise<void> {
    if (this.closed) return Promise.resolve()
    this.closed = true

    return new Promise((done) => {
      this.whenIdle = () => {
        for (const name of this.openFiles.keys()) this.closeFile(name)
        if (this.directoryDescriptor !== undefined) fs.closeSync(this.directoryDescriptor)
        done()
      }
      this.notifyIfIdle()
    })
  }

  /** Returns the path of one of the member's files. Its name must not contain a slash or NUL, or begin with a dot. */
  private pathOf(name: string): string {
    assert(
      /^[^./\0][^/\0]*$/u.test(name),
      `${JSON.stringify(name)} is a plain file name that does not begin with a dot`,
    )
    return join(this.directory, name)
  }

  /** Returns the file with this name, and opens it if it is not open yet. */
  private open(name: string, mode: 'must exist' | 'create if missing'): OpenFile | DiskError {
    assert(!this.closed, 'a closed disk is not asked')

    const known = this.openFiles.get(name)
    if (known !== undefined) return known

    const path = this.pathOf(name)
    this.closeExcessFiles()
    try {
      const flags = mode === 'create if missing' ? fs.constants.O_RDWR | fs.constants.O_CREAT : fs.constants.O_RDWR
      const file = new OpenFile(path, fs.openSync(path, flags, 0o600))
      this.openFiles.set(name, file)
      return file
    } catch (error) {
      return diskError(error, 'open', path)
    }
  }

  /** Closes the oldest files that have no unsynced writes or pending operations, until another one may be opened. */
  private closeExcessFiles(): void {
    // If a rename is in progress, `openFiles` still has the file under its old name. Once closed, the file could not be
    // opened again under that name.
    if (this.directoryQueue.isBusy) return

    for (const [name, file] of this.openFiles) {
      if (this.openFiles.size >= openFilesMax && file.isSafeToClose) this.closeFile(name)
    }
  }

  /**
   * Renames the file at `path` to `name`. Windows refuses to replace a file that is open. There, this process first
   * closes its own descriptor, and retries for a while in case another program, such as a virus scanner, has one.
   */
  private renameWithRetries(path: string, name: string, done: fs.NoParamCallback, retries = replaceRetries): void {
    if (process.platform !== 'win32') {
      fs.rename(path, this.pathOf(name), done)
      return
    }

    this.closeFile(name)
    fs.rename(path, this.pathOf(name), (error) => {
      const isInUse = ['EPERM', 'EACCES', 'EBUSY'].includes(error?.code ?? '')
      if (isInUse && retries > 0)
        setTimeout(() => this.renameWithRetries(path, name, done, retries - 1), replaceRetryMs)
      else done(error)
    })
  }

  /**
   * Updates `openFiles` after a rename: the file that was replaced is closed, and the renamed file gets its new name.
   */
  private trackRename(from: string, to: string): void {
    this.closeFile(to)
    const file = this.openFiles.get(from)
    if (file === undefined) return

    this.openFiles.delete(from)
    file.path = this.pathOf(to)
    this.openFiles.set(to, file)
  }

  private closeFile(name: string): void {
    this.openFiles.get(name)?.close()
    this.openFiles.delete(name)
  }

  /**
   * Starts an asynchronous operation, which must end with `complete`. It is counted only after `start` has returned: an
   * operation that throws there never completes, so `close` must not wait for it.
   */
  private begin(start: () => void): void {
    assert(!this.closed, 'a closed disk is not asked')
    start()
    this.inFlight++
  }

  /** Ends an operation and runs its callback. Call it only from a later tick than the one that began the operation. */
  private complete(call: () => void): void {
    this.inFlight--
    this.enter(call)
    this.notifyIfIdle()
  }

  /** Like `complete`, for a result that is known immediately. */
  private completeLater(call: () => void): void {
    setImmediate(() => this.complete(call))
  }

  private notifyIfIdle(): void {
    if (this.inFlight === 0 && this.whenIdle !== undefined) {
      const idle = this.whenIdle
      this.whenIdle = undefined
      idle()
    }
  }
}

/** Sorts a directory's names, and leaves out those that begin with a dot. */
function visibleNames(names: readonly string[]): string[] {
  return names.filter((name) => !name.startsWith('.')).toSorted()
}
