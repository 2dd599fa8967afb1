import type { SnapshotId } from '../../core/index.ts'
import { headOf } from './durable.ts'
import type { Durable, StableCheckpoint } from './messages.ts'
import { executedOf, initialState } from './state.ts'
import { nullRequest } from './statements.ts'

/**
 * Returns the first journal record, called a head, for a replica whose cluster starts from existing state, such as a
 * backup. The record looks as if the initial voters had agreed on that state. `snapshot` must include the state's
 * digest.
 */
export function restoredHead(snapshot: SnapshotId): Durable {
  const { index: sequence, membership } = snapshot

  // A checkpoint is a log position, which PBFT calls a sequence number, with a digest. It normally becomes _stable_
  // through the votes of a quorum. The checkpoint at which an empty cluster begins is an exception: it has no votes,
  // and a digest of all zeros (`nullRequest`). A restored cluster begins at such a checkpoint too, at the snapshot's
  // index.
  const beginning: StableCheckpoint = { sequence, digest: nullRequest, votes: [] }
  const state = {
    ...initialState(membership.voters),
    membership,
    // The log is empty, and continues after the snapshot.
    compacted: sequence,
    // The checkpoint at which the current voters took over.
    since: beginning,
    // The interval until the next snapshot is counted from here.
    snapshotDue: sequence,
  }

  // A stored snapshot includes the protocol's own state at that point (`executed`), and the signatures of the replicas
  // that attest to it (`vouchers`). No replica has signed for this one.
  const storedSnapshot = { id: snapshot, executed: executedOf(state), vouchers: [] }
  return headOf({ ...state, stable: beginning, snapshot: storedSnapshot })
}
