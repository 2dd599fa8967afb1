import type { KeyId, Place } from '../key.ts'
import type { ReclaimBounds } from './revision-page.ts'
import type { RevisionLog } from './revisions.ts'

/**
 * Frees the changes in the revision log that a compaction has made obsolete. The `Store` calls `begin` after a
 * compaction, which starts a _pass_ over the pages of the log. It then calls `step` repeatedly, to process a few pages
 * at a time.
 */
export class Reclaiming {
  private readonly log: RevisionLog
  /** Called for each change that is freed. */
  private readonly forget: (key: KeyId, place: Place) => void
  /** The index of the next page to process, or undefined if no pass is in progress. */
  private nextPage: number | undefined
  /**
   * The revisions that decide what the current pass may free. They must not rise during a pass. A key is removed when
   * its last change is freed, so no earlier change of that key may be left by then. With rising bounds, the pass could
   * keep an early change, and then free the last one.
   */
  private bounds: ReclaimBounds = { compacted: 0, wholeAfter: 0, keptFrom: Infinity }
  /** The revision of a compaction that arrived during the current pass. It gets its own pass afterward. */
  private queuedCompaction: number | undefined
  /** The revision that was last passed to `keepFrom`. Infinity means that no deletions need to be kept. */
  keptFrom: number = Infinity

  constructor(log: RevisionLog, forget: (key: KeyId, place: Place) => void) {
    this.log = log
    this.forget = forget
  }

  get isInProgress(): boolean {
    return this.nextPage !== undefined
  }

  /** Starts a pass for a compaction at the revision `compacted`, or queues one if a pass is in progress. */
  begin(compacted: number): void {
    if (this.nextPage !== undefined) {
      this.queuedCompaction = compacted
      return
    }

    this.nextPage = 0
    this.bounds = { compacted, wholeAfter: this.log.wholeAfter, keptFrom: this.keptFrom }
  }

  /**
   * Called when a snapshot is taken at `revision`. The next incremental snapshot must tell which of its keys were
   * deleted since, so the deletions after `revision` are kept, even if they are obsolete. `compacted` is the store's
   * compacted revision.
   */
  keepFrom(revision: number, compacted: number): void {
    const previous = this.keptFrom
    this.keptFrom = revision
    // A pass in progress may only become more careful.
    this.bounds.keptFrom = Math.min(this.bounds.keptFrom, revision)

    // Earlier passes have kept the obsolete deletions after `previous`. If the bound has risen, some can now be freed.
    if (previous < revision && previous < compacted) this.begin(compacted)
  }

  /**
   * Processes up to `pages` pages. Returns true if work remains, and false if all passes have finished. Nothing is
   * reclaimed while the log has open readers, so a call may return true without having made progress.
   */
  step(pages: number): boolean {
    const { log } = this
    for (let left = pages; left > 0; left--) {
      if (this.nextPage === undefined || !log.mayReclaim(this.bounds.compacted)) break

      const page = log.page(this.nextPage)
      this.nextPage++
      if (page === undefined) this.endPass()
      else log.reclaim(page, this.bounds, this.forget)
    }
    return this.nextPage !== undefined
  }

  private endPass(): void {
    const { queuedCompaction } = this
    this.log.dropEmptyPages()
    this.nextPage = undefined
    this.queuedCompaction = undefined

    if (queuedCompaction !== undefined) this.begin(queuedCompaction)
  }
}
