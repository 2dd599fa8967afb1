import { assert, present, type Index, type NodeId, type SnapshotId } from '../../core/index.ts'
import { lastIndex, membershipAt, positionOf, termAt } from './log.ts'
import type { InstallSnapshot } from './messages.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'
import { advanceCommitIndex } from './replication.ts'

// Snapshots and log compaction (§7 of the Raft paper). The host writes and transfers a snapshot's bytes. Raft handles
// only its ID.
//
// `record` writes a journal record and applies it to the state. A `snapshot` record stores the ID, and drops the log up
// to `through`. Like every record, it includes the `hardState`, which is the current term and vote.

/** The ID for a snapshot at `index` (§7): the last included index and term, and the membership at that point. */
export function snapshotAt(raft: RaftContext, index: Index): SnapshotId {
  const { state } = raft
  assert(index <= state.commitIndex, 'only what is committed is in a snapshot (§7)')
  if (state.snapshot?.index === index) return state.snapshot

  const term = present(termAt(state, index), `entry ${index} is not compacted yet`)
  return { index, term, membership: membershipAt(state, index) }
}

/** Called when a snapshot is durable. Drops the entries up to `through`, unless a follower still needs some of them. */
export function compact(raft: RaftContext, snapshot: SnapshotId, through: Index): void {
  const { state } = raft
  assert(
    snapshot.index <= state.commitIndex && through <= snapshot.index,
    'only what a snapshot covers is compacted (§7)',
  )
  // A newer snapshot is already recorded.
  if (snapshot.index < positionOf(state.snapshot).index) return

  // `state.compacted` is the last entry that has already been dropped.
  let dropThrough = Math.max(through, state.compacted.index)
  // On a leader, lagging followers may be downloading a snapshot that they were offered (`progress.snapshot`).
  for (const progress of Object.values(state.progress)) {
    if (progress.snapshot === undefined) continue

    // `state.snapshot` is still the previous snapshot. A responsive follower may finish downloading that one, or else
    // it could chase one snapshot after another forever. A follower that is silent, or has an even older offer, is
    // switched to the new snapshot, so that the log stays bounded.
    const keepsOffer = progress.recentActive && progress.snapshot.index === state.snapshot?.index
    if (!keepsOffer) progress.snapshot = snapshot

    // The follower will need the entries after the snapshot that it downloads.
    dropThrough = Math.max(state.compacted.index, Math.min(dropThrough, progress.snapshot.index))
  }

  const term = present(termAt(state, dropThrough), `entry ${dropThrough} is not compacted yet`)
  record(raft, { type: 'snapshot', ...hardState(state), snapshot, through: { index: dropThrough, term } })
}

/**
 * Handles InstallSnapshot on a follower (Figure 13). The caller has already recognized the sender as the leader, and
 * the snapshot's bytes are already on this member's disk.
 */
export function onInstallSnapshot(raft: RaftContext, { snapshot, term, round }: InstallSnapshot, from: NodeId): void {
  const { state, env } = raft
  assert(term === state.currentTerm && state.leader === from, 'snapshots come from the leader of the term')

  if (snapshot.index > state.commitIndex) {
    if (termAt(state, snapshot.index) === snapshot.term) {
      // The log already has all these entries. They were just not known to be committed.
      advanceCommitIndex(raft, snapshot.index)
    } else {
      record(raft, { type: 'snapshot', ...hardState(state), snapshot, through: positionOf(snapshot) })
      state.commitIndex = snapshot.index
      env.install(snapshot)
    }
  }

  // `verified` is the index up to which this log is known to match the leader's.
  state.verified = Math.max(state.verified, snapshot.index)
  assert(state.verified <= lastIndex(state), 'a snapshot, or the log, reaches what is verified')

  // The response is the same as to an append. It echoes the number of the leader's `round` of messages.
  env.send(from, { type: 'appended', term, matchIndex: state.verified, rejection: undefined, round })
}
