import type { SnapshotId } from '../../core/index.ts'
import { headOf } from './durable.ts'
import type { Durable, StableCheckpoint } from './messages.ts'
import { executedOf, initialState } from './state.ts'
import { nullRequest } from './statements.ts'

/**
 * The first record of a replica whose cluster begins with a state, such as that of a backup, as if its first voters had
 * agreed on it. `snapshot`: has the digest of that state.
 */
export function restoredHead(snapshot: SnapshotId): Durable {
  const { index: sequence, membership } = snapshot
  const beginning: StableCheckpoint = { sequence, digest: nullRequest, votes: [] }
  const state = {
    ...initialState(membership.voters),
    membership,
    compacted: sequence,
    since: beginning,
    snapshotDue: sequence,
  }
  return headOf({ ...state, stable: beginning, snapshot: { id: snapshot, executed: executedOf(state), vouchers: [] } })
}
