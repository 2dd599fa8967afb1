import fs from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { assert, type Disk, DiskError } from '../../core/index.ts'
import { diskError } from './disk-error.ts'
import { OpenFile } from './open-file.ts'
import { StartFailed } from '../start-failed.ts'
import { isSyncUnsupported, openForSync, syncDirectory } from './sync-directory.ts'
import { systemFailure } from '../system-error.ts'
import { fillWithZeros } from './zero-fill.ts'

/** Runs a disk callback as a call into the member. An exception halts the member, and such calls must not be nested. */
export type Enter = (call: () => void) => void

/** Whether `open` creates a file that is missing. */
const createIfMissing = true
const mustExist = false

/** A new file's name has this prefix until the file is filled with zeros. */
const fillingPrefix = '.filling-'

/** How many files are kept open. A snapshot may have hundreds of files, and clients need the descriptors. */
const openFilesMax = 32

/** How often, and at which interval, a rename is retried on Windows. */
const replaceRetries = 100
const replaceRetryMs = 20

/**
 * The files of one directory, over the file system of Node.js. Writes go into the page cache at once, on this thread;
 * everything that may wait for the device runs in libuv's pool. Names that begin with a dot belong to the runtime and
 * are not listed.
 *
 * This is the `Disk` port of a real member. Each asynchronous operation starts with `begin` and calls back through
 * `complete`, so that `close` can wait for it.
 */
export class NodeDisk implements Disk {
  readonly directory: string
  private readonly enter: Enter
  /** Whether a sync that is likely to be quick may run on the main thread. */
  private readonly mayBlock: () => boolean
  private readonly files = new Map<string, OpenFile>()
  /**
   * Renames, removals and directory syncs that wait for their turn. They run one at a time, because the threads of the
   * pool would run them in any order.
   */
  private readonly directoryOperations: (() => void)[] = []
  private isDirectoryBusy = false
  /** Kept open for syncing the directory. Undefined on Windows, which cannot sync one. */
  private readonly directoryDescriptor: number | undefined
  /** The number of asynchronous operations that have not called back yet. */
  private inFlight = 0
  private closed = false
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
      throw unusable(this.directory, error)
    }
  }

  list(done: (outcome: readonly string[] | DiskError) => void): void {
    this.begin(() => {
      fs.readdir(this.directory, (error, names) => {
        const visible = error ? undefined : names.filter((name) => !name.startsWith('.')).toSorted()
        this.complete(() => done(visible ?? diskError(error, 'list', this.directory)))
      })
    })
  }

  size(name: string, done: (outcome: number | DiskError) => void): void {
    const path = this.path(name)
    this.begin(() => {
      fs.stat(path, (error, stats) => {
        this.complete(() => done(error ? diskError(error, 'stat', path) : stats.size))
      })
    })
  }

  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    this.begin(() => {
      const file = this.open(name, mustExist)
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

  /** Gives a filled file its final name. The file that had the name before is closed. */
  private giveFinalName(file: OpenFile, name: string, done: (error: DiskError | undefined) => void): void {
    const temporaryPath = file.path
    this.inOrder((next) => {
      this.renameWithRetries(temporaryPath, name, (error) => {
        if (error) {
          file.close()
        } else {
          this.closeFile(name)
          file.path = this.path(name)
          this.files.set(name, file)
        }

        next()
        done(error ? diskError(error, 'rename', temporaryPath) : undefined)
      })
    })
  }

  write(name: string, offset: number, bytes: Uint8Array): DiskError | undefined {
    const file = this.open(name, createIfMissing)
    return file instanceof DiskError ? file : file.write(offset, bytes)
  }

  sync(name: string, done: (error: DiskError | undefined) => void): void {
    this.begin(() => {
      const file = this.open(name, mustExist)
      if (file instanceof DiskError) this.completeLater(() => done(file))
      else file.sync((error) => this.complete(() => done(error)), this.mayBlock())
    })
  }

  rename(from: string, to: string, done: (error: DiskError | undefined) => void): void {
    const path = this.path(from)
    this.begin(() => {
      this.inOrder((next) => {
        this.renameWithRetries(path, to, (error) => {
          if (!error) this.trackRename(from, to)
          next()
          this.complete(() => done(error ? diskError(error, 'rename', path) : undefined))
        })
      })
    })
  }

  remove(name: string, done: (error: DiskError | undefined) => void): void {
    const path = this.path(name)
    this.begin(() => {
      this.inOrder((next) => {
        fs.unlink(path, (error) => {
          if (!error) this.closeFile(name)
          next()
          this.complete(() => done(error ? diskError(error, 'remove', path) : undefined))
        })
      })
    })
  }

  syncDirectory(done: (error: DiskError | undefined) => void): void {
    this.begin(() => {
      this.inOrder((next) => {
        const synced = (error?: Error | null): void => {
          next()
          const hasFailed = error !== null && error !== undefined && !isSyncUnsupported(error)
          this.complete(() => done(hasFailed ? diskError(error, 'sync', this.directory) : undefined))
        }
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
        for (const name of this.files.keys()) this.closeFile(name)
        if (this.directoryDescriptor !== undefined) fs.closeSync(this.directoryDescriptor)
        done()
      }
      this.notifyIfIdle()
    })
  }

  private path(name: string): string {
    assert(
      /^[^./\0][^/\0]*$/u.test(name),
      `${JSON.stringify(name)} is a plain file name that does not begin with a dot`,
    )
    return join(this.directory, name)
  }

  private open(name: string, create: boolean): OpenFile | DiskError {
    assert(!this.closed, 'a closed disk is not asked')

    const known = this.files.get(name)
    if (known !== undefined) return known

    const path = this.path(name)
    this.closeExcessFiles()
    try {
      const flags = create ? fs.constants.O_RDWR | fs.constants.O_CREAT : fs.constants.O_RDWR
      const file = new OpenFile(path, fs.openSync(path, flags, 0o600))
      this.files.set(name, file)
      return file
    } catch (error) {
      return diskError(error, 'open', path)
    }
  }

  /** Closes the oldest files that have no unsynced writes or pending operations, until another one may be opened. */
  private closeExcessFiles(): void {
    // A rename may be in progress. A file that was closed now could not be reopened under its old name.
    if (this.isDirectoryBusy) return

    for (const [name, file] of this.files) {
      if (this.files.size >= openFilesMax && file.isSettled) this.closeFile(name)
    }
  }

  /**
   * Renames the file at `path` to `name`. Windows refuses to replace a file that is open: in this process, or for a
   * moment in a virus scanner.
   */
  private renameWithRetries(path: string, name: string, done: fs.NoParamCallback, retries = replaceRetries): void {
    if (process.platform !== 'win32') {
      fs.rename(path, this.path(name), done)
      return
    }

    this.closeFile(name)
    fs.rename(path, this.path(name), (error) => {
      const isOpen = ['EPERM', 'EACCES', 'EBUSY'].includes(error?.code ?? '')
      if (isOpen && retries > 0) setTimeout(() => this.renameWithRetries(path, name, done, retries - 1), replaceRetryMs)
      else done(error)
    })
  }

  /**
   * Updates the open files after a rename: closes the one that was replaced, and files the other under its new name.
   */
  private trackRename(from: string, to: string): void {
    this.closeFile(to)
    const file = this.files.get(from)
    if (file === undefined) return

    this.files.delete(from)
    file.path = this.path(to)
    this.files.set(to, file)
  }

  private closeFile(name: string): void {
    this.files.get(name)?.close()
    this.files.delete(name)
  }

  /** Queues an operation on the directory. It must call `next` when it has finished. */
  private inOrder(operation: (next: () => void) => void): void {
    this.directoryOperations.push(() => {
      operation(() => {
        this.isDirectoryBusy = false
        this.runNextDirectoryOperation()
      })
    })
    this.runNextDirectoryOperation()
  }

  private runNextDirectoryOperation(): void {
    if (this.isDirectoryBusy) return
    const operation = this.directoryOperations.shift()
    if (operation === undefined) return

    this.isDirectoryBusy = true
    operation()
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

  /** Calls back in a later tick, even if the result is known immediately. */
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

/** Creates a directory that only its owner can use, and makes its name and those of its parents durable. */
export function createDirectory(directory: string): void {
  const path = resolve(directory)
  try {
    // Not with `recursive`: if the system refuses a name with ENOENT, as below /proc, Node.js then never returns.
    const missing: string[] = []
    for (let level = path; !fs.existsSync(level); level = dirname(level)) {
      // On Windows even the root may be missing.
      if (level === dirname(level)) throw new Error(`${level} does not exist`)
      missing.unshift(level)
    }

    if (missing.length === 0 && !fs.statSync(path).isDirectory()) throw new Error('it is not a directory')
    for (const level of missing) createLevel(level)
  } catch (error) {
    throw unusable(path, error)
  }
}

function createLevel(path: string): void {
  try {
    fs.mkdirSync(path, { mode: 0o700 })
  } catch (error) {
    // Another process that starts at the same time may have created the same parent.
    if (systemFailure(error).code !== 'EEXIST' || !fs.statSync(path).isDirectory()) throw error
  }
  syncDirectory(dirname(path))
}

function unusable(directory: string, cause: unknown): StartFailed {
  const message = `the directory ${directory} cannot be used: ${systemFailure(cause).message}`
  return new StartFailed(message, { code: 'directory', directory }, cause)
}
