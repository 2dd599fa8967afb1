import type { Index, Membership } from 'synod/internal/core'
import { admitsRaise } from '../../base/level-support.ts'

/**
 * The cluster level says which operations the members may put in the log. This class tells the store whether an entry
 * that raises the level may take effect. That depends on the levels that the members support, according to the
 * membership at the entry's index.
 *
 * It remembers that membership until the entry is applied, because the engine may discard the entry earlier.
 */
export class RaiseFilter {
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
