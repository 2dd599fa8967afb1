import type { SnapshotSource } from '../../core/index.ts'

/**
 * Tracks the snapshots that are being read for backups. Reading one takes a while, and meanwhile the member may replace
 * or close the storage that it comes from. Before doing that, it calls `interrupt`, so that those backups fail cleanly.
 */
export class OpenBackups {
  /** One function for each open backup, which closes it and makes its next read throw. */
  private readonly interrupters = new Set<(reason: string) => void>()

  /** Starts to track a backup. Returns a wrapper, which must be read and closed in place of `source`. */
  add(source: SnapshotSource): SnapshotSource {
    let interruption: Error | undefined

    // Both the reader and an interruption close the backup, but the source must be closed only once.
    const close = (): void => {
      const wasOpen = this.interrupters.delete(interruptThisBackup)
      if (wasOpen) source.close()
    }
    const interruptThisBackup = (reason: string): void => {
      interruption = new Error(reason)
      close()
    }
    this.interrupters.add(interruptThisBackup)

    return {
      next: (isBorrowed) => {
        if (interruption !== undefined) throw interruption
        return source.next(isBorrowed)
      },
      close,
    }
  }

  /** Fails all open backups with this message. */
  interrupt(reason: string): void {
    for (const interruptBackup of this.interrupters) interruptBackup(reason)
  }
}
