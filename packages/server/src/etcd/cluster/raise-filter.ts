import type { Index, Membership } from 'synod/internal/core'
import { admitsRaise } from '../../base/level-support.ts'

/**
 * Tells the store whether a log entry that raises the cluster level may take effect. The cluster level says which
 * operations the members may put in the log, so it may be raised only to a level that the members support.
 *
 * In Byzantine mode, a faulty member can propose any level, so every member checks the raise when it applies it. All
 * must reach the same verdict, and therefore use the membership at the entry's index. The consensus engine may have
 * discarded that membership by the time the store applies the entry, so this class keeps it until then.
 */
export class RaiseFilter {
  /** The membership at each decided index, in ascending order. Where the engine knew none, no raise is admitted. */
  private readonly memberships = new Map<Index, Membership | undefined>()

  /**
   * Records the membership at `index`, before that entry is applied. Forgets the memberships up to `applied`, the index
   * of the last entry that the store has finished.
   */
  decided(index: Index, membership: Membership | undefined, applied: Index): void {
    for (const earlier of this.memberships.keys()) {
      if (earlier > applied) break
      this.memberships.delete(earlier)
    }

    this.memberships.set(index, membership)
  }

  /** Whether the entry at `index` may raise the cluster to `level`. */
  admits(index: Index, level: number): boolean {
    return admitsRaise(this.memberships.get(index), level)
  }
}
