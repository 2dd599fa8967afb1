import type { DiskError, Milliseconds, Ports } from '../../core/index.ts'

const syncEvery: Milliseconds = 1000

type SyncPorts = Pick<Ports, 'disk'> & { readonly clock: Pick<Ports['clock'], 'now'> }

/**
 * Makes the writes to one file durable, with at most one sync a second. It has no timer: the file's owner periodically
 * checks `mayBegin`, and calls `beginIfNeeded`.
 */
export class BackgroundSync {
  private readonly fileName: string
  private readonly ports: SyncPorts
  private readonly failed: (error: DiskError) => void
  /** Set by each write, and cleared when `beginIfNeeded` begins a sync. */
  private needsSync = false
  private isSyncing = false
  /** Whether the directory has been synced since the file was created. */
  private hasDurableName = false
  private pausedUntil: Milliseconds = 0

  constructor(fileName: string, ports: SyncPorts, failed: (error: DiskError) => void) {
    this.fileName = fileName
    this.ports = ports
    this.failed = failed
  }

  /** Whether every noted write has had its sync. If that sync has failed, `failed` was called. */
  get isComplete(): boolean {
    return !this.needsSync && !this.isSyncing
  }

  get mayBegin(): boolean {
    return !this.isSyncing && this.ports.clock.now() >= this.pausedUntil
  }

  noteWrite(): void {
    this.needsSync = true
  }

  /** Makes `mayBegin` false for the next second. The owner also calls this after an error, to delay its retry. */
  pause(): void {
    this.pausedUntil = this.ports.clock.now() + syncEvery
  }

  /** If there was a write since the last sync, syncs the file. The first time, it then syncs the directory too. */
  beginIfNeeded(): void {
    const { disk } = this.ports
    if (!this.needsSync) return

    this.pause()
    this.needsSync = false
    this.isSyncing = true

    const afterLastSync = (error: DiskError | undefined): void => {
      this.isSyncing = false
      if (error === undefined) this.hasDurableName = true
      else this.failed(error)
    }
    disk.sync(this.fileName, (error) => {
      // After the first successful sync of the file, its name in the directory must be made durable too.
      if (error === undefined && !this.hasDurableName) disk.syncDirectory(afterLastSync)
      else afterLastSync(error)
    })
  }

  /**
   * Syncs the file and its directory now, outside the schedule. A member that halts gets no more callbacks, so the
   * second sync does not wait for the first. That way, both finish even then.
   */
  beginNow(): void {
    const synced = (error: DiskError | undefined): void => {
      if (error !== undefined) this.failed(error)
    }
    this.ports.disk.sync(this.fileName, synced)
    this.ports.disk.syncDirectory(synced)
  }
}
