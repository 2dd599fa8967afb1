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

  get isComplete(): boolean {
    return !this.needsSync && !this.isSyncing
  }

  get mayBegin(): boolean {
    return !this.isSyncing && this.ports.clock.now() >= this.pausedUntil
  }

  noteWrite(): void {
    this.needsSync = true
  }

  /** Makes `mayBegin` false for the next second. */
  pause(): void {
    this.pausedUntil = this.ports.clock.now() + syncEvery
  }

  beginIfNeeded(): void {
    const { disk } = this.ports
    if (!this.needsSync) return

    this.pause()
    this.needsSync = false
    this.isSyncing = true

    const synced = (error: DiskError | undefined): void => {
      this.isSyncing = false
      if (error === undefined) this.hasDurableName = true
      else this.failed(error)
    }
    disk.sync(this.fileName, (error) => {
      // After the first successful sync of the file, its name in the directory must be made durable too.
      if (error === undefined && !this.hasDurableName) disk.syncDirectory(synced)
      else synced(error)
    })
  }

  /** Syncs the file and its directory at once, outside the schedule. Both syncs finish even if the member halts. */
  beginNow(): void {
    const synced = (error: DiskError | undefined): void => {
      if (error !== undefined) this.failed(error)
    }
    this.ports.disk.sync(this.fileName, synced)
    this.ports.disk.syncDirectory(synced)
  }
}
