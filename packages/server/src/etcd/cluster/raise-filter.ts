import type { Index, Membership } from 'synod/internal/core'
import { admitsRaise } from '../../base/level-support.ts'

/**
 * Tells the store whether an entry that raises the cluster level may take effect. That depends on the levels that the
 * members support in the membership at the entry's index.
 *
 * It keeps the membership of each decided entry until it is applied, because the engine may discard the entry earlier.
 */
export class RaiseFilter {
  private readonly memberships = new Map<Index, Membership | undefined>()

  /** Called before the entry at `index` is applied. The entries up to `applied` are complete. */
  decided(index: Index, membership: Membership | undefined, applied: Index): void {
    for (const earlier of this.memberships.keys()) {
      if (earlier > applied) break
      this.memberships.delete(earlier)
    }

    this.memberships.set(index, membership)
  }

  admits(index: Index, level: number): boolean {
    return admitsRaise(this.memberships.get(index), level)
  }
}
