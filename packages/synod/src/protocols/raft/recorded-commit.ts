import { present, type Index, type SalvagedLog } from '../../core/index.ts'
import { connectLogToSnapshot } from './durable.ts'
import { positionOf, termAt } from './log.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'
import type { RaftState } from './state.ts'

// In the paper the commit index is volatile (Figure 2), and a restarted member learns it from the leader. Without a
// quorum there is no leader, so the member could not serve its data. Synod therefore also persists the commit index,
// lazily.

/** Records the commit index if it has advanced. */
export function persistCommitIndex(raft: RaftContext): void {
  const { state } = raft
  const index = state.commitIndex
  if (index <= (state.committed?.index ?? 0)) return

  const term = present(termAt(state, index), 'the log reaches the commit index')
  record(raft, { type: 'hardState', ...hardState(state), committed: { index, term } })
}

/**
 * The commit index at startup. The recorded one is used only if the log has that exact entry, in which case it also has
 * all earlier committed entries (Log Matching, Figure 3). A log that lost records may have different entries, and then
 * only the snapshot is known to be committed.
 */
export function recordedCommitIndex(state: RaftState): Index {
  const base = positionOf(state.snapshot).index
  const { committed } = state
  if (committed === undefined || termAt(state, committed.index) !== committed.term) return base
  return Math.max(base, committed.index)
}

/** The commands after the snapshot, and how far they are known to be committed, for disaster recovery. */
export function salvage(state: RaftState): SalvagedLog {
  connectLogToSnapshot(state)
  const entries = state.log.slice(positionOf(state.snapshot).index - state.compacted.index)
  // A Raft log has no empty slots, so no command has to be omitted.
  return { commands: entries.map(({ command }) => command), decided: recordedCommitIndex(state), omitted: 0 }
}
