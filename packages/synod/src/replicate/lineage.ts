/**
 * A restore, or a recovery from a reverted majority, loses a part of the history, and begins a new _lineage_. Members
 * name their lineage in each entry, so the machine notices a new one before its first command. It then skips the effect
 * IDs that the lost part may have used.
 *
 * @module
 */
import { generationOf, type Term } from '../core/index.ts'

/**
 * An empty file that `restoreFromBackup` leaves. The restored state cannot record the restore itself, because an earlier
 * release may have written it.
 */
export const restoredMarker = 'restored'

/**
 * A restored cluster has a new ID, and a recovered one a new generation. Returns undefined for a cluster that has its
 * whole history, and on a member that has joined after a restore, by which time the others have named the lineage.
 */
export function lineageOf(cluster: string, term: Term, isRestored: boolean): string | undefined {
  const generation = generationOf(term)
  return isRestored || generation > 0 ? `${cluster}/${generation}` : undefined
}
