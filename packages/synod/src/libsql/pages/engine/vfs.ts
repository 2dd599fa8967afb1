/**
 * The VFS, through which SQLite reaches files, the clock and randomness. See https://sqlite.org/c3ref/vfs.html and
 * https://sqlite.org/c3ref/io_methods.html.
 *
 * A connection has one `MainFile`, and any number of `ScratchFile`s. No name leads anywhere, so no SQL can open a real
 * file. Nothing is synced, because a crash loses all that SQLite has written, and the log repeats it.
 *
 * The exception is an engine with a `Disk`, whose connections have `DiskFile`s in place of a `MainFile`.
 *
 * @module
 */
import { createHash, randomFillSync } from 'node:crypto'
import { present } from '../../../core/index.ts'
import { resultCode, type Pointer } from './c-api.ts'
import type { Disk, DiskFile } from './disk.ts'
import type { Callback } from './function-pointers.ts'
import type { Instance } from './instance.ts'
import { MainFile } from './main-file.ts'
import { ScratchFile, type TemporaryFile } from './scratch-file.ts'

/** What a statement gets for 'now', and from which its random numbers follow. */
export interface Inputs {
  /** In milliseconds since 1970. */
  readonly now: number
  /**
   * Called at most once for each `useInputs`. A transaction's first write takes four random bytes for its journal, so the
   * numbers repeat only if that write comes at the same point.
   */
  seed(): string
}

type OpenFile = MainFile | ScratchFile | DiskFile

const { ok } = resultCode

/** SQLITE_OPEN_MAIN_DB, which ATTACH and VACUUM INTO use too. */
const isMainDatabase = 0x100
/** SQLITE_OPEN_MAIN_JOURNAL */
const isMainJournal = 0x800
/** SQLITE_OPEN_SUBJOURNAL, for the changes of one statement or savepoint. */
const isSubjournal = 0x2000
/** SQLITE_FCNTL_COMMIT_PHASETWO, which follows the last write of a commit. */
const commitOperation = 22
const sectorBytes = 512
/** SQLITE_IOCAP_SAFE_APPEND and SQLITE_IOCAP_POWERSAFE_OVERWRITE */
const deviceTraits = 0x200 | 0x1000
/** The beginning of 1970, in milliseconds of the Julian day number. */
const unixEpoch = 210_866_760_000_000

const nameBytesMax = 4096
const ioMethodsVersion = 1
/** The fields of `sqlite3_vfs` that are used, by their number. Each has four bytes. */
const vfsField = { version: 0, fileBytes: 1, nameBytesMax: 2, name: 4 }
const vfsMethod = { open: 6, delete: 7, access: 8, fullName: 9, randomness: 14, sleep: 15, currentTime: 18 }
const vfsFieldCount = 19

export class Vfs {
  /** Called whenever SQLite is about to read from a database. */
  beforeRead: () => void = () => undefined
  private readonly instance: Instance
  private readonly createTemporaryFile: (isJournal: boolean) => TemporaryFile
  private readonly disk: Disk | undefined
  /** By the address of SQLite's `sqlite3_file`. */
  private readonly files = new Map<Pointer, OpenFile>()
  /** The file of the connection that is being opened. */
  private opening: MainFile | undefined
  private inputs: Inputs | undefined
  /** Undefined once it is closed. */
  private lastJournal: ScratchFile | undefined

  /** Becomes the instance's only VFS. */
  constructor(instance: Instance, createTemporaryFile: Vfs['createTemporaryFile'], disk: Disk | undefined) {
    this.instance = instance
    this.createTemporaryFile = createTemporaryFile
    this.disk = disk

    const ioMethods = this.newStruct([ioMethodsVersion, ...instance.addCallbacks(this.ioMethods(), resultCode.ioError)])
    const methods = this.vfsMethods(ioMethods)
    const pointers = instance.addCallbacks([...methods.values()], resultCode.ioError)

    // A `sqlite3_file` has only the pointer to its methods, but SQLite aligns it to eight bytes.
    const fields = Array.from({ length: vfsFieldCount }, () => 0)
    fields[vfsField.version] = 2
    fields[vfsField.fileBytes] = 8
    fields[vfsField.nameBytesMax] = nameBytesMax
    fields[vfsField.name] = instance.copyIn('synod')
    for (const [at, field] of [...methods.keys()].entries()) fields[field] = pointers[at] as Pointer

    // ATTACH could name any of the build's own.
    const { c } = instance
    for (let other = c.sqlite3_vfs_find(0); other !== 0; other = c.sqlite3_vfs_find(0)) c.sqlite3_vfs_unregister(other)
    c.sqlite3_vfs_register(this.newStruct(fields), 1)
  }

  private newStruct(fields: readonly number[]): Pointer {
    const start = this.instance.allocate(4 * fields.length)
    for (const [at, value] of fields.entries()) this.instance.putInt32(start + 4 * at, value)
    return start
  }

  /** Calls `open`, whose new connection gets this file. */
  openWith<Result>(file: MainFile | undefined, open: () => Result): Result {
    this.opening = file
    try {
      return open()
    } finally {
      this.opening = undefined
    }
  }

  /** Applies to all connections until the next call. Without inputs, the time is real, and nothing repeats. */
  useInputs(inputs: Inputs | undefined): void {
    if (inputs === undefined && this.inputs === undefined) return
    this.inputs = inputs

    // This makes SQLite's generator ask for a new key at its next use.
    this.instance.c.sqlite3_randomness(0, 0)
  }

  /** Frees the temporary files of an instance whose connections cannot be closed. */
  closeFiles(): void {
    for (const file of this.files.keys()) this.close(file)
  }

  // The methods of the VFS

  private vfsMethods(ioMethods: Pointer): Map<number, Callback> {
    const { instance } = this

    const open: Callback['run'] = (_vfs, name, file, flags, actualFlags) => {
      // SQLite closes a file that has methods, even if opening it has failed.
      instance.putInt32(file, 0)
      const opened = this.fileToOpen(instance.textAt(name), flags)
      if (opened === undefined) return resultCode.cannotOpen

      instance.putInt32(file, ioMethods)
      this.files.set(file, opened)
      return actualFlags === 0 ? ok : instance.putInt32(actualFlags, flags)
    }

    // Without a disk, no file ever exists, so SQLite finds neither a WAL nor a journal to recover.
    const access: Callback['run'] = (_vfs, name, _flags, exists) =>
      instance.putInt32(exists, Number(this.disk?.hasContent(instance.textAt(name) ?? '') ?? false))
    const remove: Callback['run'] = (_vfs, name) => {
      this.disk?.delete(instance.textAt(name) ?? '')
      return ok
    }

    const fullName: Callback['run'] = (_vfs, name, bytes, into) => {
      const length = instance.heap.write(instance.textAt(name) ?? '', into, bytes - 1)
      instance.heap[into + length] = 0
      return ok
    }

    const randomness: Callback['run'] = (_vfs, length, into) => this.fillWithKey(instance.bytesAt(into, length))
    const time: Callback['run'] = (_vfs, into) => instance.putInt64(into, (this.inputs?.now ?? Date.now()) + unixEpoch)

    return new Map([
      [vfsMethod.open, { parameters: 'iiiii', run: open }],
      [vfsMethod.delete, { parameters: 'iii', run: remove }],
      [vfsMethod.access, { parameters: 'iiii', run: access }],
      [vfsMethod.fullName, { parameters: 'iiii', run: fullName }],
      [vfsMethod.randomness, { parameters: 'iii', run: randomness }],
      [vfsMethod.sleep, { parameters: 'ii', run: () => 0 }],
      [vfsMethod.currentTime, { parameters: 'ii', run: time }],
    ])
  }

  /** A temporary file has no name. */
  private fileToOpen(name: string | null, flags: number): OpenFile | undefined {
    if (name !== null && this.disk !== undefined) return this.disk.open(name)
    if ((flags & isMainDatabase) !== 0) return this.opening

    const isJournal = (flags & (isMainJournal | isSubjournal)) !== 0
    const file = new ScratchFile(() => this.createTemporaryFile(isJournal))
    if ((flags & isMainJournal) !== 0) this.lastJournal = file
    return file
  }

  /** Empties the journal of the transaction that has last begun to write, so that its rollback restores no page. */
  emptyJournal(): void {
    this.lastJournal?.truncate(0)
  }

  /** SQLite's generator is ChaCha20, so its numbers are as hard to predict as the key. Returns the key's length. */
  private fillWithKey(key: Uint8Array): number {
    if (this.inputs === undefined) randomFillSync(key)
    else key.set(createHash('shake256', { outputLength: key.length }).update(this.inputs.seed()).digest())
    return key.length
  }

  // The methods of a file

  /** They are in the order of `sqlite3_io_methods`. */
  private ioMethods(): Callback[] {
    const { instance } = this

    const write: Callback['run'] = (file, start, length, position) => {
      this.fileAt(file).write(instance.bytesAt(start, length), position)
      return ok
    }
    const truncate: Callback['run'] = (file, size) => {
      this.fileAt(file).truncate(size)
      return ok
    }

    const methods: Record<string, Callback> = {
      close: { parameters: 'i', run: (file) => this.close(file) },
      read: { parameters: 'iiil', run: (file, start, length, position) => this.read(file, start, length, position) },
      write: { parameters: 'iiil', run: write },
      truncate: { parameters: 'il', run: truncate },
      sync: { parameters: 'ii', run: () => ok },
      fileSize: { parameters: 'ii', run: (file, into) => instance.putInt64(into, this.fileAt(file).size) },
      lock: { parameters: 'ii', run: (file) => this.lock(file) },
      unlock: { parameters: 'ii', run: (file, level) => this.unlock(file, level) },
      checkReservedLock: { parameters: 'ii', run: (_file, isReserved) => instance.putInt32(isReserved, 0) },
      fileControl: { parameters: 'iii', run: (file, operation) => this.control(file, operation) },
      sectorSize: { parameters: 'i', run: () => sectorBytes },
      deviceCharacteristics: { parameters: 'i', run: () => deviceTraits },
    }
    return Object.values(methods)
  }

  private fileAt(address: Pointer): OpenFile {
    return present(this.files.get(address), 'SQLite uses only open files')
  }

  private close(address: Pointer): number {
    const file = this.fileAt(address)
    this.files.delete(address)
    if (file === this.lastJournal) this.lastJournal = undefined

    if (file instanceof MainFile) file.endTransaction()
    else file.close()
    return ok
  }

  private read(address: Pointer, start: Pointer, length: number, position: number): number {
    const file = this.fileAt(address)
    if (file instanceof MainFile) this.beforeRead()

    file.read(this.instance.bytesAt(start, length), position)
    return position + length <= file.size ? ok : resultCode.shortRead
  }

  private lock(address: Pointer): number {
    const file = this.fileAt(address)
    if (file instanceof MainFile) file.isLocked = true
    return ok
  }

  /** `level` is the lock that remains: 0 for none, and 1 for that of a reader. */
  private unlock(address: Pointer, level: number): number {
    const file = this.fileAt(address)
    if (!(file instanceof MainFile)) return ok

    file.isLocked = level > 0
    file.endTransaction()
    return ok
  }

  private control(address: Pointer, operation: number): number {
    const file = this.fileAt(address)
    if (operation !== commitOperation || !(file instanceof MainFile)) return resultCode.notFound

    // SQLite ignores some errors. The caller is about to get that one, and must be able to rely on a rollback.
    if (this.instance.hasCallbackFailed) return resultCode.ioError

    file.commit()
    return ok
  }
}
