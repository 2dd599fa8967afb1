import type { SnapshotSource } from '../core/index.ts'

/**
 * The snapshots that are being read for backups. A member closes its own snapshot before it replaces or closes its
 * storage, but does not know of these. `ReplicatedMachine` therefore interrupts them at those times.
 */
export class OpenBackups {
  /** One function for each open backup, which closes it and makes its next read throw. */
  private readonly interrupts = new Set<(reason: string) => void>()

  /** Returns a source that throws once it was interrupted. */
  add(source: SnapshotSource): SnapshotSource {
    let failure: Error | undefined
    const close = (): void => {
      const wasOpen = this.interrupts.delete(interrupt)
      if (wasOpen) source.close()
    }
    const interrupt = (reason: string): void => {
      failure = new Error(reason)
      close()
    }
    this.interrupts.add(interrupt)

    return {
      next: (isBorrowed) => {
        if (failure !== undefined) throw failure
        return source.next(isBorrowed)
      },
      close,
    }
  }

  /** Fails all open backups with this message. */
  interrupt(reason: string): void {
    for (const interrupt of this.interrupts) interrupt(reason)
  }
}
