import fs from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { assert, type Disk, DiskError } from '../../core/index.ts'
import { diskError } from './disk-error.ts'
import { OpenFile } from './open-file.ts'
import { StartFailed } from '../start-failed.ts'
import { isSyncUnsupported, openForSync, syncDirectory } from './sync-directory.ts'
import { systemFailure } from '../system-error.ts'
import { fillWithZeros } from './zero-fill.ts'

/** How a completion calls into the member: guarded, and never inside another call. */
export type Enter = (call: () => void) => void

/** A file has this name until it is filled with zeros. */
const filling = '.filling-'

/** A snapshot may have hundreds of files, and clients need the descriptors. */
const openFilesMax = 32

const replaceRetries = 100
const replaceRetryMs = 20

/**
 * The files of one directory, over the file system of Node.js. Writes go into the page cache at once, on this thread;
 * everything that may wait for the device runs in libuv's pool. Names that begin with a dot belong to the runtime and
 * are not listed.
 */
export class NodeDisk implements Disk {
  readonly directory: string
  private readonly enter: Enter
  /** Whether a sync that is likely to be quick may run on the main thread. */
  private readonly mayBlock: () => boolean
  private readonly files = new Map<string, OpenFile>()
  /**
   * Operations on names, one at a time: the threads of the pool would run a rename and the sync of the directory in any
   * order.
   */
  private readonly names: (() => void)[] = []
  private namesBusy = false
  private readonly directoryDescriptor: number | undefined
  private inFlight = 0
  private closed = false
  private whenIdle: (() => void) | undefined

  /** Creates the directory if it does not exist; throws `StartFailed` if it cannot be used. */
  constructor(directory: string, enter: Enter, mayBlock: () => boolean = () => true) {
    this.directory = resolve(directory)
    this.enter = enter
    this.mayBlock = mayBlock
    try {
      for (const name of fs.readdirSync(this.directory)) {
        if (name.startsWith(filling)) fs.unlinkSync(join(this.directory, name))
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
        this.end(() => done(visible ?? diskError(error, 'list', this.directory)))
      })
    })
  }

  size(name: string, done: (outcome: number | DiskError) => void): void {
    const path = this.path(name)
    this.begin(() => {
      fs.stat(path, (error, stats) => {
        this.end(() => done(error ? diskError(error, 'stat', path) : stats.size))
      })
    })
  }

  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    this.begin(() => {
      const file = this.open(name, false)
      if (file instanceof DiskError) this.later(() => done(file))
      else file.read(offset, length, (outcome) => this.end(() => done(outcome)))
    })
  }

  allocate(name: string, size: number, done: (error: DiskError | undefined) => void): void {
    const temporaryName = join(this.directory, filling + name)
    this.begin(() => {
      const finish = (error: DiskError | undefined): void => this.end(() => done(error))
      fillWithZeros(temporaryName, size, (outcome) => {
        if (typeof outcome === 'number') return this.settle(new OpenFile(temporaryName, outcome), name, finish)
        // a full disk gets its space back; the first error is reported, not one of the removal
        fs.unlink(temporaryName, () => finish(outcome))
      })
    })
  }

  /** Gives a filled file its final name. The file that had the name before is closed. */
  private settle(file: OpenFile, name: string, done: (error: DiskError | undefined) => void): void {
    const temporaryName = file.path
    this.inOrder((next) => {
      this.replace(temporaryName, name, (error) => {
        if (!error) {
          this.forget(name)
          file.path = this.path(name)
          this.files.set(name, file)
        } else file.close()
        next()
        done(error ? diskError(error, 'rename', temporaryName) : undefined)
      })
    })
  }

  write(name: string, offset: number, bytes: Uint8Array): DiskError | undefined {
    const file = this.open(name, true)
    return file instanceof DiskError ? file : file.write(offset, bytes)
  }

  sync(name: string, done: (error: DiskError | undefined) => void): void {
    this.begin(() => {
      const file = this.open(name, false)
      if (file instanceof DiskError) this.later(() => done(file))
      else file.sync((error) => this.end(() => done(error)), this.mayBlock())
    })
  }

  rename(from: string, to: string, done: (error: DiskError | undefined) => void): void {
    const path = this.path(from)
    this.begin(() => {
      this.inOrder((next) => {
        this.replace(path, to, (error) => {
          if (!error) this.moved(from, to)
          next()
          this.end(() => done(error ? diskError(error, 'rename', path) : undefined))
        })
      })
    })
  }

  remove(name: string, done: (error: DiskError | undefined) => void): void {
    const path = this.path(name)
    this.begin(() => {
      this.inOrder((next) => {
        fs.unlink(path, (error) => {
          if (!error) this.forget(name)
          next()
          this.end(() => done(error ? diskError(error, 'remove', path) : undefined))
        })
      })
    })
  }

  syncDirectory(done: (error: DiskError | undefined) => void): void {
    this.begin(() => {
      this.inOrder((next) => {
        const synced = (error?: Error | null): void => {
          next()
          this.end(() =>
            done(error && !isSyncUnsupported(error) ? diskError(error, 'sync', this.directory) : undefined),
          )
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
        for (const name of this.files.keys()) this.forget(name)
        if (this.directoryDescriptor !== undefined) fs.closeSync(this.directoryDescriptor)
        done()
      }
      this.ifIdle()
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
    this.closeOldest()
    try {
      const flags = create ? fs.constants.O_RDWR | fs.constants.O_CREAT : fs.constants.O_RDWR
      const file = new OpenFile(path, fs.openSync(path, flags, 0o600))
      this.files.set(name, file)
      return file
    } catch (error) {
      return diskError(error, 'open', path)
    }
  }

  private closeOldest(): void {
    // A file could not be opened again by a name that is being changed.
    if (this.namesBusy) return
    for (const [name, file] of this.files) if (this.files.size >= openFilesMax && file.isSettled) this.forget(name)
  }

  /**
   * Renames the file at `path` to `name`. Windows refuses to replace a file that is open: in this process, or for a
   * moment in a virus scanner.
   */
  private replace(path: string, name: string, done: fs.NoParamCallback, retries = replaceRetries): void {
    if (process.platform !== 'win32') return fs.rename(path, this.path(name), done)
    this.forget(name)
    fs.rename(path, this.path(name), (error) => {
      const isOpen = ['EPERM', 'EACCES', 'EBUSY'].includes(error?.code ?? '')
      if (isOpen && retries > 0) setTimeout(() => this.replace(path, name, done, retries - 1), replaceRetryMs)
      else done(error)
    })
  }

  private moved(from: string, to: string): void {
    this.forget(to)
    const file = this.files.get(from)
    if (file === undefined) return
    this.files.delete(from)
    file.path = this.path(to)
    this.files.set(to, file)
  }

  private forget(name: string): void {
    this.files.get(name)?.close()
    this.files.delete(name)
  }

  private inOrder(operation: (next: () => void) => void): void {
    this.names.push(() => {
      operation(() => {
        this.namesBusy = false
        this.nextName()
      })
    })
    this.nextName()
  }

  private nextName(): void {
    if (this.namesBusy) return
    const operation = this.names.shift()
    if (operation === undefined) return
    this.namesBusy = true
    operation()
  }

  /** An operation that throws instead of starting never ends, so `close` must not wait for it. */
  private begin(start: () => void): void {
    assert(!this.closed, 'a closed disk is not asked')
    start()
    this.inFlight++
  }

  /** Calls back from a libuv callback, which already runs in its own tick. */
  private end(call: () => void): void {
    this.inFlight--
    this.enter(call)
    this.ifIdle()
  }

  /** Calls back in a later tick, even if the result is known immediately. */
  private later(call: () => void): void {
    setImmediate(() => this.end(call))
  }

  private ifIdle(): void {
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
    // Level by level: if the system refuses a name with ENOENT, as below /proc, the recursion of Node.js never ends.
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
