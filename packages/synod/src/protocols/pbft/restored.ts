import type { SnapshotId } from '../../core/index.ts'
import { headOf } from './durable.ts'
import type { Durable, StableCheckpoint } from './messages.ts'
import { executedOf, initialState } from './state.ts'
import { nullRequest } from './statements.ts'

/**
 * Returns the first record for a replica whose cluster starts from existing state, such as a backup, as if the initial
 * voters had agreed on that state. `snapshot` must include the state's digest.
 */
export function restoredHead(snapshot: SnapshotId): Durable {
  const { index: sequence, membership } = snapshot
  // The snapshot stands in for a stable checkpoint. Like the one at which an empty cluster begins, it has no votes, and
  // a digest of zeros.
  const beginning: StableCheckpoint = { sequence, digest: nullRequest, votes: [] }
  const state = {
    ...initialState(membership.voters),
    membership,
    compacted: sequence,
    since: beginning,
    snapshotDue: sequence,
  }
  const storedSnapshot = { id: snapshot, executed: executedOf(state), vouchers: [] }
  return headOf({ ...state, stable: beginning, snapshot: storedSnapshot })
}
