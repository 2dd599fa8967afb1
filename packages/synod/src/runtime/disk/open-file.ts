import fs from 'node:fs'
import { assert, type DiskError } from '../../core/index.ts'
import { diskError, readError } from './disk-error.ts'
import { loopTime, QuickSyncs } from './quick-syncs.ts'

type SyncDone = (error: DiskError | undefined) => void

/**
 * One of `NodeDisk`'s open files.
 *
 * Only one sync runs at a time, and all requests that arrive during it share the next one. A sync normally runs in
 * libuv's thread pool. If `QuickSyncs` expects it to take less time than switching threads would, it runs on the main
 * thread instead. Either way, every callback comes in a later tick than its request.
 */
export class OpenFile {
  /** For error messages. `NodeDisk` updates it when it renames the file. */
  path: string
  private readonly descriptor: number
  /** The file's size in bytes. */
  private size: number
  /**
   * Whether the next sync must be an `fsync`, which includes all metadata, instead of the cheaper `fdatasync`. That is
   * so if this process has never synced the file, or if the file has grown.
   */
  private needsMetadataSync = true
  /** Bytes that were written since the last sync began. */
  private unsyncedBytes = 0
  private readonly quickSyncs = new QuickSyncs()
  private syncing = false
  private waitingForNextSync: SyncDone[] = []
  /**
   * The first failure of a sync, which every later sync reports too. After a failed sync, the kernel may mark the lost
   * pages as clean, so a later success would not prove that they are on the disk.
   */
  private syncFailure: DiskError | undefined
  /** The reads and syncs that are using the descriptor. */
  private operationsInFlight = 0
  private closing = false

  constructor(path: string, descriptor: number) {
    this.path = path
    this.descriptor = descriptor
    this.size = fs.fstatSync(descriptor).size
  }

  /**
   * Whether the file is safe to close: it is idle, and all its writes were synced successfully. Closing it earlier
   * could hide an error, because the kernel may report a failed write only to a descriptor that was open at the time.
   */
  get isSafeToClose(): boolean {
    return this.operationsInFlight === 0 && this.unsyncedBytes === 0 && this.syncFailure === undefined
  }

  /** Writes into the page cache at once. A short write is continued until everything is written, or fails. */
  write(offset: number, bytes: Uint8Array): DiskError | undefined {
    assert(!this.closing, 'a closed file is not written')

    let written = 0
    try {
      while (written < bytes.length) {
        const accepted = fs.writeSync(this.descriptor, bytes, written, bytes.length - written, offset + written)
        if (accepted === 0) throw new Error(`${bytes.length - written} of ${bytes.length} bytes were not accepted`)
        written += accepted
      }
      return undefined
    } catch (error) {
      return diskError(error, `write ${bytes.length} bytes at offset ${offset} to`, this.path)
    } finally {
      this.unsyncedBytes += written
      // Even a write that has failed may have changed the file.
      if (offset + written > this.size) {
        this.size = offset + written
        this.needsMetadataSync = true
      }
    }
  }

  /** Reads up to `length` bytes into a new array. The result is shorter if the file ends first. */
  read(offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    const available = Math.max(0, this.size - offset)
    const bytes = new Uint8Array(Math.max(0, Math.min(length, available)))
    this.operationsInFlight++

    if (bytes.length === 0) {
      setImmediate(() => {
        this.endOperation()
        done(bytes)
      })
      return
    }

    // The system may return fewer bytes than requested. It returns none at the end of the file.
    let filled = 0
    const readMore = (): void => {
      fs.read(this.descriptor, bytes, filled, bytes.length - filled, offset + filled, (error, count) => {
        if (!error && count > 0 && filled + count < bytes.length) {
          filled += count
          readMore()
          return
        }
        this.endOperation()
        done(error ? readError(error, offset, this.path) : bytes.subarray(0, filled + count))
      })
    }
    readMore()
  }

  /**
   * Makes every earlier write durable. A sync that is already in progress may have missed some, so another one follows
   * it. `mayBlock` allows the sync to run on the main thread.
   */
  sync(done: SyncDone, mayBlock = true): void {
    this.waitingForNextSync.push(done)
    if (!this.syncing) this.startSync(mayBlock)
  }

  private startSync(mayBlock: boolean): void {
    const callbacks = this.waitingForNextSync
    this.waitingForNextSync = []
    this.syncing = true
    this.operationsInFlight++

    const needsMetadataSync = this.needsMetadataSync
    const began = loopTime()
    const isOnMainThread = mayBlock && !needsMetadataSync && this.quickSyncs.allows(this.unsyncedBytes, began)
    this.needsMetadataSync = false
    this.unsyncedBytes = 0

    if (isOnMainThread) {
      const error = this.syncOnMainThread()
      this.quickSyncs.ended(began, loopTime())
      // This is still within the call that requested the sync, which is too early for the callbacks.
      setImmediate(() => this.finishSync(callbacks, error))
      return
    }

    const onSyncEnded = (error?: Error | null): void => {
      this.quickSyncs.ended(began, loopTime())
      this.finishSync(callbacks, error)
    }
    if (needsMetadataSync) fs.fsync(this.descriptor, onSyncEnded)
    else fs.fdatasync(this.descriptor, onSyncEnded)
  }

  private finishSync(callbacks: readonly SyncDone[], error: Error | null | undefined): void {
    this.syncing = false
    if (error) this.syncFailure ??= diskError(error, 'sync', this.path)

    // The callbacks take time, so start the next sync first. That sync must run in the thread pool, or it would delay
    // the callbacks.
    const mayBlock = false
    if (this.waitingForNextSync.length > 0) this.startSync(mayBlock)
    for (const done of callbacks) done(this.syncFailure)
    this.endOperation()
  }

  private syncOnMainThread(): Error | undefined {
    try {
      fs.fdatasyncSync(this.descriptor)
      return undefined
    } catch (error) {
      return error as Error
    }
  }

  /** Closes the descriptor once the last operation that uses it has ended. */
  close(): void {
    assert(!this.closing, 'a file is closed once')
    this.closing = true
    this.closeIfUnused()
  }

  private endOperation(): void {
    this.operationsInFlight--
    this.closeIfUnused()
  }

  private closeIfUnused(): void {
    if (this.operationsInFlight === 0 && this.closing) fs.closeSync(this.descriptor)
  }
}
