import type { Watch, Watches, WatchReader } from 'synod/internal/store'
import { noBytes } from 'synod/internal/wire'

/**
 * Waits until this member has applied the deletion of a key. The wait also ends if a compaction removes events that the
 * watch has not seen, because the deletion may be among them. So the callback must check whether the key is gone.
 */
export class KeyDeletion implements WatchReader {
  /** Tells the store that it may deliver events at any time. */
  readonly isReady = true
  private readonly watches: Watches
  /** Undefined only for an empty range of keys, which a single key never is. */
  private readonly watch: Watch | undefined
  private readonly onMaybeDeleted: () => void
  private isOver = false

  /** The key must exist. `onMaybeDeleted` is called once, in a later tick, unless the wait is stopped first. */
  constructor(watches: Watches, key: Uint8Array, onMaybeDeleted: () => void) {
    this.watches = watches
    this.onMaybeDeleted = onMaybeDeleted
    // An empty `rangeEnd` selects a single key, and a `from` of 0 starts with the next change.
    this.watch = watches.add({ key, rangeEnd: noBytes, from: 0, puts: false, deletions: true }, this)
  }

  /** Called by the store with the deletion. */
  take(): void {
    this.notify()
  }

  /** Called by the store if a compaction has removed unseen events. */
  compacted(): void {
    this.notify()
  }

  stop(): void {
    this.isOver = true
    this.removeWatch()
  }

  private notify(): void {
    this.removeWatch()

    // The callback may add watches, which is not allowed while the store delivers events.
    setImmediate(() => {
      if (!this.isOver) this.onMaybeDeleted()
      this.isOver = true
    })
  }

  private removeWatch(): void {
    if (this.watch !== undefined) this.watches.remove(this.watch)
  }
}
