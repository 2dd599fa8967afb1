import type { KeyId, Place } from '../key.ts'
import type { ReclaimBounds } from './revision-page.ts'
import type { RevisionLog } from './revisions.ts'

/** Frees the changes that a compaction has made obsolete, a few pages at a time. */
export class Reclaiming {
  private readonly log: RevisionLog
  private readonly forget: (key: KeyId, place: Place) => void
  /** The next page, or undefined if no pass is in progress. */
  private next: number | undefined
  /**
   * The bounds never rise during a pass. A key is removed together with its last change, so the pass must not have kept
   * an earlier one.
   */
  private bounds: ReclaimBounds = { compacted: 0, wholeAfter: 0, keptFrom: Infinity }
  /** A compacted revision for which another pass follows this one. */
  private after: number | undefined
  /** Deletions after this revision are kept for the next incremental snapshot. */
  keptFrom: number = Infinity

  constructor(log: RevisionLog, forget: (key: KeyId, place: Place) => void) {
    this.log = log
    this.forget = forget
  }

  get isInProgress(): boolean {
    return this.next !== undefined
  }

  begin(compacted: number): void {
    if (this.next !== undefined) {
      this.after = compacted
      return
    }
    this.next = 0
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
    if (before < revision && before < compacted) this.begin(compacted)
  }

  /** Returns true if work remains. Nothing is reclaimed while the log has open readers. */
  step(pages: number): boolean {
    const { log } = this
    for (let left = pages; this.next !== undefined && left > 0 && log.mayReclaim(this.bounds.compacted); left--) {
      const page = log.page(this.next++)
      if (page === undefined) this.end()
      else log.reclaim(page, this.bounds, this.forget)
    }
    return this.next !== undefined
  }

  private end(): void {
    const { after } = this
    this.log.dropEmptyPages()
    this.next = undefined
    this.after = undefined
    if (after !== undefined) this.begin(after)
  }
}
