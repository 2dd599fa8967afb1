import { assert, type Index, type SnapshotId } from '../../core/index.ts'
import { membershipAt } from './configuration.ts'
import { hardState } from './durable.ts'
import { positionOf, termThrough } from './log.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'

/**
 * Builds the ID for a snapshot of the state after slot `index`. A member that starts from the snapshot lacks the log up
 * to there, so the ID records two facts from that part of the log ("Paxos Made Live", §5.5):
 *
 * - The highest term among its values. A value's term is the round of the leader that first proposed it.
 * - The membership. This depends on `alpha`, the number of slots after which a new membership takes effect.
 */
export function snapshotAt({ state, options }: MultiPaxosContext, index: Index): SnapshotId {
  assert(index <= state.decided, 'only what is decided is in a snapshot')
  if (state.snapshot?.index === index) return state.snapshot

  return { index, term: termThrough(state, index), membership: membershipAt(state, index, options.alpha) }
}

/**
 * Called once the snapshot is durable. Records it, and drops the log's slots up to `through`. That may be less than the
 * snapshot covers, so that lagging members can still get the later slots.
 */
export function compact(paxos: MultiPaxosContext, snapshot: SnapshotId, through: Index): void {
  const { state } = paxos
  assert(snapshot.index <= state.decided && through <= snapshot.index, 'only what a snapshot covers is compacted')
  // Ignore a snapshot that is older than the recorded one. If none is recorded, `positionOf` gives the index 0.
  if (snapshot.index < positionOf(state.snapshot).index) return

  // The log may already be compacted further than the caller asks. `record` writes to the journal and updates the
  // state, and `hardState` has the promised ballot and the decided slot, which every record repeats.
  const compacted = Math.max(through, state.compacted)
  record(paxos, { type: 'snapshot', ...hardState(state), snapshot, through: compacted })
}
