import { assert, type Index, type SnapshotId } from '../../core/index.ts'
import { membershipAt } from './configuration.ts'
import { hardState } from './durable.ts'
import { positionOf, termThrough } from './log.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'

/**
 * Builds the ID for a snapshot of the state after slot `index`. A member that starts from the snapshot lacks the log up
 * to there, so the ID records the highest term and the membership as of that slot ("Paxos Made Live", §5.5).
 */
export function snapshotAt({ state, options }: MultiPaxosContext, index: Index): SnapshotId {
  assert(index <= state.decided, 'only what is decided is in a snapshot')
  if (state.snapshot?.index === index) return state.snapshot

  return { index, term: termThrough(state, index), membership: membershipAt(state, index, options.alpha) }
}

/** Called once the snapshot is durable. Drops the slots up to `through`, unless a newer snapshot is recorded. */
export function compact(paxos: MultiPaxosContext, snapshot: SnapshotId, through: Index): void {
  const { state } = paxos
  assert(snapshot.index <= state.decided && through <= snapshot.index, 'only what a snapshot covers is compacted')
  if (snapshot.index < positionOf(state.snapshot).index) return

  // The log may already be compacted further than the caller asks. `hardState` adds the fields that every record has.
  const compacted = Math.max(through, state.compacted)
  record(paxos, { type: 'snapshot', ...hardState(state), snapshot, through: compacted })
}
