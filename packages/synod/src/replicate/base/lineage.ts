/**
 * A cluster can lose the end of its history in two ways. It may be _restored_ from a backup. Or it may be _recovered_
 * after most members' disks were reverted to an earlier state. Either event begins a new _lineage_.
 *
 * This matters for effects, the outside actions that commands request. Their receivers detect duplicates by the
 * effect's ID, so the IDs from the lost history must not be used again. Members therefore write the name of their
 * lineage into each log entry. When the state machine sees a new name, it skips ahead to unused IDs.
 *
 * A new cluster may replace one that has lost all its disks, so it begins a lineage too. The state machine names that
 * one by itself: see machine/apply/founding.ts.
 *
 * @module
 */
import { generationOf, type Term } from '../../core/index.ts'

/**
 * The name of a file that `restoreFromBackup` leaves in the data directory. The restore cannot be noted in the
 * restored state itself, because that may be in the format of an earlier release.
 */
export const restoredMarker = 'restored'

/**
 * Returns the name of the lineage, or undefined for a cluster that has its whole history. The name is new after either
 * event: a restore gives the cluster a new ID, and a recovery raises the _generation_, which is a part of the term.
 *
 * A member that joins after a restore has no marker file, and so names no lineage. That is harmless, because the other
 * members have named it by then.
 */
export function lineageOf(cluster: string, term: Term, isRestored: boolean): string | undefined {
  const generation = generationOf(term)
  return isRestored || generation > 0 ? `${cluster}/${generation}` : undefined
}
