import { present, type Index, type SalvagedLog } from '../../core/index.ts'
import { connectLogToSnapshot } from './durable.ts'
import { positionOf, termAt } from './log.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'
import type { RaftState } from './state.ts'

// In the Raft paper, the commit index is not stored, and a restarted member learns it from the leader. Without a quorum
// there is no leader, so the member could not even serve the data that it has. Synod therefore also writes the commit
// index to the journal from time to time. `state.committed` has the index and term that were written last.

/** Records the commit index if it has advanced. */
export function persistCommitIndex(raft: RaftContext): void {
  const { state } = raft
  const index = state.commitIndex
  if (index <= (state.committed?.index ?? 0)) return

  const term = present(termAt(state, index), 'the log reaches the commit index')
  record(raft, { type: 'hardState', ...hardState(state), committed: { index, term } })
}

/**
 * The commit index with which a member starts. The snapshot is always committed.
 *
 * The recorded commit index counts only if the log has an entry with the recorded index and term. A log that has lost
 * records may hold a different, uncommitted entry at that index. If the term does match, all earlier entries are the
 * committed ones too (Raft's Log Matching property).
 */
export function recordedCommitIndex(state: RaftState): Index {
  const snapshotIndex = positionOf(state.snapshot).index
  const { committed } = state
  if (committed === undefined || termAt(state, committed.index) !== committed.term) return snapshotIndex
  return Math.max(snapshotIndex, committed.index)
}

/**
 * For disaster recovery: returns the commands after the snapshot, and how far they are known to be committed. `state`
 * has just been read from the journal.
 */
export function salvage(state: RaftState): SalvagedLog {
  // As at a normal start, first make the log continue from the snapshot.
  connectLogToSnapshot(state)
  // `state.log` begins after `compacted`, which may be earlier than the snapshot.
  const base = positionOf(state.snapshot)
  const entries = state.log.slice(base.index - state.compacted.index)
  const end = { term: entries.at(-1)?.term ?? base.term, index: base.index + entries.length, unordered: 0 }

  const commands = entries.map(({ command }) => command)
  const terms = entries.map(({ term }) => term)

  // A Raft log has no empty slots, so no command has to be omitted.
  return { commands, decided: recordedCommitIndex(state), omitted: 0, end, terms }
}
