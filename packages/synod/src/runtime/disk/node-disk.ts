import fs from 'node:fs'
import { join, resolve } from 'node:path'
import { assert, DiskError, type Disk } from '../../core/index.ts'
import { unusableDirectory } from './create-directory.ts'
import { DirectoryQueue } from './directory-queue.ts'
import { diskError } from './disk-error.ts'
import { OpenFile } from './open-file.ts'
import { OpenFiles } from './open-files.ts'
import { isSyncUnsupported, openForSync } from './sync-directory.ts'
import { fillWithZeros } from './zero-fill.ts'

/**
 * Runs one of the disk's callbacks on behalf of the member, and halts the member if the callback throws. Such calls
 * must not be nested, so the disk never calls back from within the method that started the operation.
 */
export type Enter = (call: () => void) => void

/** A new file's name has this prefix until the file is filled with zeros. */
const fillingPrefix = '.filling-'

/** The callback of an operation that has no result. */
type Done = (error: DiskError | undefined) => void

/** How often a rename is retried on Windows. */
const replaceRetries = 100
/** The pause before each of those retries. */
const replaceRetryMs = 20

/**
 * The `Disk` of a real member: the files of one directory, on the file system of Node.js. Names that begin with a dot,
 * such as the lock file, are not the member's, and are hidden from it.
 *
 * `write` is synchronous, because it only copies into the page cache. Every other operation may wait for the device, so
 * it is asynchronous, and goes through `run`. Operations on the directory itself (renames, removals and syncs) go
 * through `runInOrder` instead, which also makes each wait for the previous one.
 *
 * Two callbacks appear in each asynchronous method. `done` is the member's. The operation itself calls `finish`, a
 * wrapper that does the disk's bookkeeping and calls `done`.
 */
export class NodeDisk implements Disk {
  readonly directory: string
  private readonly enter: Enter
  /** Whether a sync that is likely to be quick may run on the main thread. */
  private readonly mayBlock: () => boolean
  private readonly openFiles = new OpenFiles()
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
    this.run(done, (finish) => {
      fs.readdir(this.directory, (error, names) => {
        finish(error ? diskError(error, 'list', this.directory) : visibleNames(names))
      })
    })
  }

  size(name: string, done: (outcome: number | DiskError) => void): void {
    const path = this.pathOf(name)
    this.run(done, (finish) => {
      fs.stat(path, (error, stats) => finish(error ? diskError(error, 'stat', path) : stats.size))
    })
  }

  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    this.run(done, (finish) => {
      const file = this.open(name, 'must exist')
      if (file instanceof DiskError) setImmediate(() => finish(file))
      else file.read(offset, length, finish)
    })
  }

  /** Creates a file of `size` zeros. It is filled under a temporary name, so `name` never refers to a partial file. */
  allocate(name: string, size: number, done: Done): void {
    const temporaryPath = join(this.directory, fillingPrefix + name)
    this.run(done, (finish) => {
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

  /** Renames a filled file to `name`, and keeps it open. */
  private giveFinalName(file: OpenFile, name: string, done: Done): void {
    const temporaryPath = file.path
    this.enqueue(done, (finish) => {
      this.renameWithRetries(temporaryPath, name, (error) => {
        if (error) {
          file.close()
          finish(diskError(error, 'rename', temporaryPath))
          return
        }

        file.path = this.pathOf(name)
        this.openFiles.add(name, file)
        finish(undefined)
      })
    })
  }

  write(name: string, offset: number, bytes: Uint8Array): DiskError | undefined {
    const file = this.open(name, 'create if missing')
    return file instanceof DiskError ? file : file.write(offset, bytes)
  }

  sync(name: string, done: Done): void {
    this.run(done, (finish) => {
      const file = this.open(name, 'must exist')
      if (file instanceof DiskError) setImmediate(() => finish(file))
      else file.sync(finish, this.mayBlock())
    })
  }

  rename(from: string, to: string, done: Done): void {
    const path = this.pathOf(from)
    this.runInOrder(done, (finish) => {
      this.renameWithRetries(path, to, (error) => {
        if (!error) this.openFiles.renamed(from, to, this.pathOf(to))
        finish(error ? diskError(error, 'rename', path) : undefined)
      })
    })
  }

  remove(name: string, done: Done): void {
    const path = this.pathOf(name)
    this.runInOrder(done, (finish) => {
      fs.unlink(path, (error) => {
        if (!error) this.openFiles.close(name)
        finish(error ? diskError(error, 'remove', path) : undefined)
      })
    })
  }

  syncDirectory(done: Done): void {
    this.runInOrder(done, (finish) => {
      const synced = (error?: Error | null): void => {
        const hasFailed = error !== null && error !== undefined && !isSyncUnsupported(error)
        finish(hasFailed ? diskError(error, 'sync', this.directory) : undefined)
      }

      // Windows has nothing to sync, but the callback must still come in a later tick.
      if (this.directoryDescriptor === undefined) setImmediate(synced)
      else fs.fsync(this.directoryDescriptor, synced)
    })
  }

  /** Waits for the operations in progress, then closes every descriptor. The disk must not be used afterwards. */
  close(): Promise<void> {
    if (this.closed) return Promise.resolve()
    this.closed = true

    return new Promise((done) => {
      this.whenIdle = () => {
        this.openFiles.closeAll()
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
    // If a rename is in progress, `openFiles` still has the file under its old name. Once closed, the file could not be
    // opened again under that name.
    if (!this.directoryQueue.isBusy) this.openFiles.closeExcess()

    try {
      const flags = mode === 'create if missing' ? fs.constants.O_RDWR | fs.constants.O_CREAT : fs.constants.O_RDWR
      const file = new OpenFile(path, fs.openSync(path, flags, 0o600))
      this.openFiles.add(name, file)
      return file
    } catch (error) {
      return diskError(error, 'open', path)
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

    this.openFiles.close(name)
    fs.rename(path, this.pathOf(name), (error) => {
      const isInUse = ['EPERM', 'EACCES', 'EBUSY'].includes(error?.code ?? '')
      if (isInUse && retries > 0)
        setTimeout(() => this.renameWithRetries(path, name, done, retries - 1), replaceRetryMs)
      else done(error)
    })
  }

  /**
   * Runs an asynchronous operation, and counts it as in flight, so that `close` can wait for it. The operation must
   * call `finish` in a later tick, which passes its outcome to the member's callback `done`.
   */
  private run<Outcome>(
    done: (outcome: Outcome) => void,
    operation: (finish: (outcome: Outcome) => void) => void,
  ): void {
    assert(!this.closed, 'a closed disk is not asked')
    operation((outcome) => {
      this.inFlight--
      this.enter(() => done(outcome))
      this.notifyIfIdle()
    })
    // It is counted only now. An operation that has thrown above never finishes, so `close` must not wait for it.
    this.inFlight++
  }

  /** Like `run`, for an operation on the directory itself. */
  private runInOrder(done: Done, operation: (finish: Done) => void): void {
    this.run(done, (finish) => this.enqueue(finish, operation))
  }

  /** Starts `operation` once all earlier operations on the directory have finished. */
  private enqueue(done: Done, operation: (finish: Done) => void): void {
    this.directoryQueue.add((startNext) => {
      operation((error) => {
        startNext()
        done(error)
      })
    })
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
