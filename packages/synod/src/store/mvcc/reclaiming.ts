import type { KeyId, Place } from '../key.ts'
import type { ReclaimBounds } from './revision-page.ts'
import type { RevisionLog } from './revisions.ts'

/**
 * Frees the changes in the revision log that a compaction has made obsolete. That log has every put and deletion in
 * order, divided into pages. A change is _obsolete_ if no read at the compacted revision or later can return it.
 *
 * The `Store` calls `begin` after a compaction, which starts a _pass_ over the pages. It then calls `step` repeatedly,
 * to process a few pages at a time.
 *
 * Three revisions, the _bounds_, decide what a pass may free:
 *
 * - `compacted` is the revision of the compaction, which decides what is obsolete.
 * - Changes after `wholeAfter` are kept even if they are obsolete, because a watch may still start there.
 * - Deletions after `keptFrom` are kept too, because the next incremental snapshot needs them.
 *
 * For example, after a snapshot at revision 7 and a compaction at 10, `keptFrom` is 7 and `wholeAfter` is 9. All of
 * these changes are then obsolete:
 *
 *     a deletion at 6                        freed
 *     a put at 8 that is overwritten at 9    freed
 *     a deletion at 8                        kept until a later snapshot raises `keptFrom`, which starts another pass
 *     a deletion at 10                       kept even after that snapshot, for a watch that starts at 10
 */
export class Reclaiming {
  private readonly log: RevisionLog
  /** Called for each change that is freed, with the ID of its key and its position in the log. */
  private readonly forget: (key: KeyId, place: Place) => void
  /** The index of the next page to process, or undefined if no pass is in progress. */
  private nextPage: number | undefined
  /**
   * The bounds of the current pass, copied when it began. They must not rise during the pass.
   *
   * Suppose that a key was deleted at 8, created again, and deleted at 12, and that the compaction is at 14. With
   * `keptFrom` at 7, the pass keeps the first deletion. If that bound then rose to 15, the pass would free the second,
   * and with it the key's record, to which the first deletion still refers.
   */
  private bounds: ReclaimBounds = { compacted: 0, wholeAfter: 0, keptFrom: Infinity }
  /** The revision of a compaction that arrived during the current pass. It gets its own pass afterward. */
  private queuedCompaction: number | undefined
  /** The value of `keptFrom` for the next pass. Infinity means that no deletions need to be kept. */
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
   * Called when a snapshot is taken at `revision`. The next incremental snapshot must list the keys that were deleted
   * since then, so the deletions after `revision` are kept, even if they are obsolete. `compacted` is the store's
   * compacted revision.
   */
  keepFrom(revision: number, compacted: number): void {
    const previous = this.keptFrom
    this.keptFrom = revision
    // For a pass in progress, the bound may fall, but not rise.
    this.bounds.keptFrom = Math.min(this.bounds.keptFrom, revision)

    // Earlier passes have kept the obsolete deletions between `previous` and `compacted`. If there is such a range, and
    // the bound has now risen, another pass can free some of them.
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
