import type { KeyId, Place } from '../key.ts'
import type { ReclaimBounds } from './revision-page.ts'
import type { RevisionLog } from './revisions.ts'

/**
 * Frees the changes that a compaction has made obsolete. The `Store` calls `begin` after a compaction, which starts a
 * pass over the pages of the revision log, and then calls `step` repeatedly to process a few pages at a time.
 */
export class Reclaiming {
  private readonly log: RevisionLog
  /** Called for each change that is freed. */
  private readonly forget: (key: KeyId, place: Place) => void
  /** The index of the next page to process, or undefined if no pass is in progress. */
  private nextPage: number | undefined
  /**
   * The revisions that decide what the current pass may free. They never rise during a pass: a key is removed together
   * with its last change, and higher bounds could free that change after the pass had kept an earlier one of the key.
   */
  private bounds: ReclaimBounds = { compacted: 0, wholeAfter: 0, keptFrom: Infinity }
  /** The revision of a compaction that arrived during the current pass. It gets its own pass afterward. */
  private queuedCompaction: number | undefined
  /** Deletions after this revision are kept for the next incremental snapshot. Infinity means that none are kept. */
  keptFrom: number = Infinity

  constructor(log: RevisionLog, forget: (key: KeyId, place: Place) => void) {
    this.log = log
    this.forget = forget
  }

  get isInProgress(): boolean {
    return this.nextPage !== undefined
  }

  /** Starts a pass, or queues one if another is in progress. */
  begin(compacted: number): void {
    if (this.nextPage !== undefined) {
      this.queuedCompaction = compacted
      return
    }

    this.nextPage = 0
    this.bounds = { compacted, wholeAfter: this.log.wholeAfter, keptFrom: this.keptFrom }
  }

  /**
   * Keeps the deletions after `revision` for the next incremental snapshot, even if they are obsolete. The previous
   * snapshot still has their keys.
   */
  keepFrom(revision: number, compacted: number): void {
    const before = this.keptFrom
    this.keptFrom = revision
    this.bounds.keptFrom = Math.min(this.bounds.keptFrom, revision)

    // Deletions that an earlier pass had to keep may now be freed.
    if (before < revision && before < compacted) this.begin(compacted)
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
