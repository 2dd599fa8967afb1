import fs from 'node:fs'
import { assert, type DiskError } from '../../core/index.ts'
import { diskError, readError } from './disk-error.ts'
import { loopTime, QuickSyncs } from './quick-syncs.ts'

type SyncDone = (error: DiskError | undefined) => void

/**
 * One of `NodeDisk`'s open files. Only one sync runs at a time, and all requests that arrive during it share the next
 * one. A sync runs in libuv's pool, unless `QuickSyncs` expects it to be cheaper on the main thread.
 */
export class OpenFile {
  path: string
  private readonly descriptor: number
  /** The file's size in bytes. */
  private length: number
  /** The next sync must include the metadata: the file is new to this process, or has grown. */
  private needsMetadataSync = true
  /** Bytes that were written since the last sync began. */
  private unsyncedBytes = 0
  private readonly quickSyncs = new QuickSyncs()
  private syncing = false
  /** The callbacks for the next sync. */
  private waiting: SyncDone[] = []
  /**
   * The first failure of a sync, which every later sync reports too. After a failed sync, the kernel may mark the lost
   * pages as clean, so a later success would not prove that they are on the disk.
   */
  private syncFailure: DiskError | undefined
  private operationsInFlight = 0
  private closing = false

  constructor(path: string, descriptor: number) {
    this.path = path
    this.descriptor = descriptor
    this.length = fs.fstatSync(descriptor).size
  }

  /**
   * Whether the file is safe to close: it is idle, and all its writes were synced successfully. Closing it earlier
   * could hide an error, because the kernel may report a failed write only to a descriptor that was open at the time.
   */
  get isSettled(): boolean {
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
      if (offset + written > this.length) {
        this.length = offset + written
        this.needsMetadataSync = true
      }
    }
  }

  /** Reads up to `length` bytes into a new array. The result is shorter if the file ends first. */
  read(offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    const bytes = new Uint8Array(Math.max(0, Math.min(length, this.length - offset)))
    let filled = 0
    this.operationsInFlight++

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
    if (bytes.length > 0) {
      readMore()
      return
    }

    // The callback must come in a later tick, even if there is nothing to read.
    setImmediate(() => {
      this.endOperation()
      done(bytes)
    })
  }

  /**
   * Makes every earlier write durable. A sync that is already in progress may have missed some, so another one follows
   * it. `mayBlock` allows the sync to run on the main thread.
   */
  sync(done: SyncDone, mayBlock = true): void {
    this.waiting.push(done)
    if (!this.syncing) this.startSync(mayBlock)
  }

  private startSync(mayBlock: boolean): void {
    const callbacks = this.waiting
    this.waiting = []
    this.syncing = true
    this.operationsInFlight++

    const needsMetadataSync = this.needsMetadataSync
    const began = loopTime()
    const isOnMainThread = mayBlock && !needsMetadataSync && this.quickSyncs.allows(this.unsyncedBytes, began)
    this.needsMetadataSync = false
    this.unsyncedBytes = 0

    const finished = (error?: Error | null): void => {
      this.syncing = false
      if (error) this.syncFailure ??= diskError(error, 'sync', this.path)
      // Start the next sync before the callbacks run, because they take time. It goes to the pool (`mayBlock` is
      // false).
      if (this.waiting.length > 0) this.startSync(false)
      for (const done of callbacks) done(this.syncFailure)
      this.endOperation()
    }

    const recordAndFinish = (error?: Error | null): void => {
      this.quickSyncs.ended(began, loopTime())
      // The callback must come in a later tick, wherever the sync ran.
      if (isOnMainThread) setImmediate(finished, error)
      else finished(error)
    }

    if (isOnMainThread) recordAndFinish(this.syncOnMainThread())
    else if (needsMetadataSync) fs.fsync(this.descriptor, recordAndFinish)
    else fs.fdatasync(this.descriptor, recordAndFinish)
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
    // As an operation of its own, this closes the descriptor now if no other is in flight.
    this.operationsInFlight++
    this.endOperation()
  }

  private endOperation(): void {
    this.operationsInFlight--
    if (this.operationsInFlight === 0 && this.closing) fs.closeSync(this.descriptor)
  }
}
