import { assert, type Index, type Term } from '../../core/index.ts'
import {
  append,
  beginAfter,
  compactThrough,
  lastIndex,
  lastPosition,
  membershipAt,
  membershipOf,
  openMemberships,
  positionOf,
  termAt,
  truncateAfter,
} from './log.ts'
import type { CheckpointRecord, Durable, EntriesRecord, Position, Repair, SnapshotRecord } from './messages.ts'
import { initialState, type RaftState } from './state.ts'

// How journal records become Raft's persistent state. "Figure 2" and "§5.2" cite the Raft paper.
//
// A running member applies each record that it writes with `applyRecord`. At startup, the host passes each readable
// record to `restore`, and calls `loseRecords` for each unreadable part of the journal, a _gap_. `connectLogToSnapshot`
// comes last.
//
// The journal consists of segment files, and old ones are deleted. So each segment begins with a _head_: a record of
// the type `checkpoint`, with all persistent state except the log. A head describes the state in memory when its
// segment is started. Records that were still queued for the disk then follow the head, although they are older. Here,
// the entries 9 and 10 were queued:
//
//   segment 1:  head (log ends at 0),  entries 1-8
//   segment 2:  head (log ends at 10), entries 9-10, entry 11
//
// `state.log` holds the entries after the position `state.compacted`. A record _attaches_ if the log has the entry, by
// index and term, that the record continues from. Every record also has the _hard state_: the term and the vote.
// `state.memberships` lists the membership at the start of the log and each later one, with their log indexes.

// Applying records to an intact state

/** Applies a record to the state. The record must attach to the log, which `restore` checks during recovery. */
export function applyRecord(state: RaftState, record: Durable): void {
  assert(record.currentTerm >= state.currentTerm, 'currentTerm never decreases (Figure 2)')
  assert(
    record.currentTerm > state.currentTerm || state.votedFor === undefined || record.votedFor === state.votedFor,
    'a vote is never erased or changed inside its term (§5.2)',
  )

  state.currentTerm = record.currentTerm
  state.votedFor = record.votedFor

  switch (record.type) {
    case 'hardState':
      state.committed = record.committed ?? state.committed
      return
    case 'entries':
      applyEntries(state, record)
      return
    case 'snapshot':
      applySnapshot(state, record)
      return
    case 'checkpoint':
      applyCheckpoint(state, record)
      return
    case 'repairing':
      state.repair = record.repair
      return
    case 'repaired':
      state.repair = undefined
      state.snapshot = record.snapshot
  }
}

function applyEntries(state: RaftState, { prevIndex, prevTerm, entries }: EntriesRecord): void {
  if (prevIndex < state.compacted.index) {
    // The log was started from a head, and these entries begin before that point. Either they were still queued when
    // the head was written, or a new leader has truncated the log. So the log starts again, from these entries. In the
    // example above, if segment 1 is deleted, the head starts the log after 10, and the next record moves that to 8.
    //
    // The head's memberships may all be later than these entries. The membership at `prevIndex` is then unknown. Index
    // 0 marks that, until `adoptSnapshotMembership` takes the membership from the snapshot.
    const isMembershipKnown = state.memberships.some((placed) => placed.index <= prevIndex)
    const firstMembership = { index: isMembershipKnown ? prevIndex : 0, membership: membershipAt(state, prevIndex) }
    beginAfter(state, { index: prevIndex, term: prevTerm }, firstMembership)
  } else {
    truncateAfter(state, prevIndex)
  }
  append(state, entries)
}

/**
 * If the log contains the snapshot's last entry, only the entries up to the record's `through` are dropped. Otherwise
 * the whole log is discarded (§7).
 */
function applySnapshot(state: RaftState, { snapshot, through }: SnapshotRecord): void {
  if (snapshot.index >= positionOf(state.snapshot).index) state.snapshot = snapshot
  if (snapshot.index < state.compacted.index) return

  if (termAt(state, snapshot.index) === snapshot.term) {
    compactThrough(state, Math.max(through.index, state.compacted.index))
  } else {
    beginAfter(state, positionOf(snapshot), { index: snapshot.index, membership: snapshot.membership })
  }
}

/** Only the first head is needed. Later ones repeat what the records before them have established. */
function applyCheckpoint(state: RaftState, record: CheckpointRecord): void {
  if (!isNothingRestored(state)) return
  beginAtCheckpoint(state, record)
  state.repair = record.repair
}

/** Starts an empty log at the point where the log ended when the head was written. */
function beginAtCheckpoint(state: RaftState, { last, snapshot, memberships }: CheckpointRecord): void {
  state.log = []
  state.compacted = last
  state.snapshot = snapshot
  state.memberships = [...memberships]
}

/** Every head has a membership, so a state without one has not seen its first head. */
function isNothingRestored(state: RaftState): boolean {
  return state.memberships.length === 0
}

/** Whether the restored log has this entry, and so all before it (Log Matching, Figure 3). Compacted ones count. */
function attaches(state: RaftState, index: Index, term: Term): boolean {
  return index < state.compacted.index || termAt(state, index) === term
}

// Replaying a journal at startup
//
// A gap sets `state.repair`, which describes what may be lost:
//
// - `through`: the log had reached at least this index.
// - `bounded`: whether it is known to have reached no further.
// - `hardState`: whether the latest term and vote are known.
//
// The next readable record often tells more. Suppose that the log has the entries 1 to 5 when the gap occurs:
//
//   after reading         state.repair
//   the gap               through 5, not bounded, hard state unknown
//   then entry 6          cleared: the record attaches, so no entry was lost
//   or entries 9 and 10   through 10, bounded, hard state known. The log stays at entry 5.
//
// In the last case, the member starts, and gets the entries 6 to 10 from its peers (repair.ts). It first _notes_ the
// loss in a `repairing` record, which sets a fourth field, `noted`. Later records are written without the lost data, so
// they prove nothing about it. For example, the member gets entry 6 again, and restarts. That record attaches, but the
// entries 7 to 10 are still missing. So once `noted` is set, an ordinary record neither clears the repair, nor sets
// `bounded` or `hardState`.

/** Applies a record from a journal that may have gaps. */
export function restore(state: RaftState, written: Durable): void {
  // In the term in which a repair ends, the vote in the `repaired` record is the one that counts. It replaces even an
  // earlier vote that was unreadable during the repair, and is readable again now.
  if (written.type === 'repaired' && written.currentTerm === state.currentTerm) state.votedFor = written.votedFor

  // An older term follows a newer one only if the record was still queued when the segment head was written.
  const isOlderThanHead = written.currentTerm < state.currentTerm
  const record = withNewestHardState(state, written)

  // A record from during a repair shows that the loss was noted, even if the note itself is lost too.
  if (written.repairing === true && state.repair !== undefined) state.repair = { ...state.repair, noted: true }

  switch (record.type) {
    case 'entries':
      restoreEntries(state, record, isOlderThanHead)
      break
    case 'checkpoint':
      restoreCheckpoint(state, record)
      noteHead(state, record)
      break
    case 'repairing':
      restoreRepairing(state, record.repair)
      applyHardState(state, record)
      // The startup that wrote this record had called `connectLogToSnapshot`, which skips ahead to the snapshot if the
      // log ends before it. The entries after this record rely on that, so do the same here.
      skipToSnapshot(state)
      break
    case 'repaired':
      restoreRepaired(state, record)
      break
    case 'hardState':
    case 'snapshot':
      applyRecord(state, record)
  }

  // Every record carries the term and vote, so one that follows a gap restores them. That does not hold once the loss
  // is `noted`: the member then wrote only what it still knew, which may omit a lost vote.
  const { repair } = state
  if (repair !== undefined && !repair.noted) state.repair = { ...repair, hardState: true }
}

/**
 * Returns the record with the latest term and vote read so far. Two kinds of records can have older ones:
 *
 * - Records that were still queued when a segment head was written, and therefore follow it.
 * - Records written after a startup that could not read some record which is readable now.
 */
function withNewestHardState(state: RaftState, record: Durable): Durable {
  const { currentTerm, votedFor } = state
  if (record.currentTerm > currentTerm) return record
  if (record.currentTerm < currentTerm) return { ...record, currentTerm, votedFor }
  if (votedFor === undefined || votedFor === record.votedFor) return record
  return { ...record, votedFor }
}

function applyHardState(state: RaftState, { currentTerm, votedFor }: Durable): void {
  applyRecord(state, { type: 'hardState', currentTerm, votedFor })
}

/** After a gap, entries that attach prove that the log is complete. Entries that do not attach show how long it was. */
function restoreEntries(state: RaftState, record: EntriesRecord, isOlderThanHead: boolean): void {
  const { prevIndex, prevTerm, entries } = record
  const { repair } = state

  if (isNothingRestored(state)) {
    // The first head was lost, so there is no log to attach to.
    assert(repair !== undefined, 'a journal begins with a checkpoint')
    applyHardState(state, record)
    state.repair = withKnownLength(repair, prevIndex + entries.length)
    return
  }

  if (attaches(state, prevIndex, prevTerm)) {
    applyRecord(state, record)
    noteEntries(state, record)
    // If there was a gap, it held nothing that the log needs.
    if (repair?.noted === false) state.repair = undefined
    return
  }

  // Nothing is lost: these entries were queued behind the head, and a newer leader had already replaced them.
  if (repair === undefined && isOlderThanHead) return

  // The entries before these were in a gap.
  assert(repair !== undefined, `entries after ${prevIndex} attach to the log, unless a part of it was lost`)
  applyHardState(state, record)
  state.repair = withKnownLength(repair, prevIndex + entries.length)
}

/** Remembers a head that the log does not match. stale-heads.ts says why. */
function noteHead(state: RaftState, { last }: CheckpointRecord): void {
  if (termAt(state, last.index) !== last.term) state.unmatchedHeads = [...(state.unmatchedHeads ?? []), last.index]
}

/** Forgets the heads that these entries override. */
function noteEntries(state: RaftState, { prevIndex }: EntriesRecord): void {
  if (state.unmatchedHeads === undefined) return

  const remaining = state.unmatchedHeads.filter((index) => index <= prevIndex)
  if (remaining.length > 0) state.unmatchedHeads = remaining
  else delete state.unmatchedHeads
}

/** A head needs more than `applyRecord` if it was written during a repair, or if it follows a gap. */
function restoreCheckpoint(state: RaftState, record: CheckpointRecord): void {
  const { repair } = state
  const isFirstHead = isNothingRestored(state)
  applyRecord(state, record)

  if (record.repair !== undefined) restoreHeadFromRepair(state, record, record.repair)
  else if (!isFirstHead && repair !== undefined) restoreHeadAfterGap(state, record, repair)
}

/**
 * The member wrote this head in the middle of the repair `recorded`. Its log was incomplete then, so the head cannot
 * prove that nothing is missing, and that repair continues.
 */
function restoreHeadFromRepair(state: RaftState, record: CheckpointRecord, recorded: Repair): void {
  const { last } = record
  // The entries that a snapshot covers are never truncated, whether or not they are compacted yet. If the head's log
  // ends before them, the member had lost its snapshot and started a new log. The log that was restored so far is then
  // the lost one.
  const covered = Math.max(state.compacted.index, positionOf(state.snapshot).index)
  const isNewLog = last.index < covered
  const through = Math.max(recorded.through, isNewLog ? lastIndex(state) : last.index)
  if (isNewLog) beginAtCheckpoint(state, record)
  restoreRepairing(state, { ...recorded, through, noted: true })
}

/** A head after a gap shows where the log ended. If it attaches, the gap held nothing that the log needs. */
function restoreHeadAfterGap(state: RaftState, record: CheckpointRecord, repair: Repair): void {
  const { last } = record
  if (!attaches(state, last.index, last.term)) {
    state.repair = withKnownLength(repair, last.index)
  } else if (!repair.noted) {
    // The gap may have held a truncation of the log, so drop any entries beyond the end that the head shows.
    if (last.index >= state.compacted.index) truncateAfter(state, last.index)
    state.repair = undefined
  }
}

/** Combines the loss that an earlier startup has `recorded` with any further loss that this startup has found. */
function restoreRepairing(state: RaftState, recorded: Repair): void {
  const foundNow = state.repair
  state.repair = {
    ...recorded,
    through: Math.max(recorded.through, foundNow?.through ?? 0),
    bounded: recorded.bounded && (foundNow?.bounded ?? true),
  }
}

/**
 * A `repaired` record says that a repair has ended, with a complete log up to `last`. Applying it clears
 * `state.repair`. If the readable entries no longer reach `last`, they were lost afterwards, and a new repair must
 * recover them. That repair must not inherit the old one's `term`, because the member has acknowledged entries since.
 */
function restoreRepaired(state: RaftState, record: Durable & { type: 'repaired' }): void {
  const { repair } = state
  const { last } = record
  // Without the first head, even an empty log is incomplete, because it lacks its membership.
  const isComplete = !isNothingRestored(state) && attaches(state, last.index, last.term)
  applyRecord(state, record)
  if (!isComplete && repair !== undefined)
    state.repair = { ...withKnownLength(repair, last.index), noted: false, bounded: true, term: undefined }
}

/**
 * Returns the repair after a record has shown that the lost log reached `index`. That is also an upper bound, unless
 * the record was written after the loss was noted.
 */
function withKnownLength(repair: Repair, index: Index): Repair {
  return { ...repair, through: Math.max(repair.through, index), bounded: repair.noted ? repair.bounded : true }
}

/** The last entry that a record shows the log to have had. A repair's `through` may come from peers instead. */
export function lastPositionIn(record: Durable): Position | undefined {
  switch (record.type) {
    case 'entries':
      return { index: record.prevIndex + record.entries.length, term: record.entries.at(-1)?.term ?? record.prevTerm }
    case 'snapshot':
      return positionOf(record.snapshot)
    case 'hardState':
      return record.committed
    case 'checkpoint':
    case 'repaired':
      return record.last
    case 'repairing':
      return undefined
  }
}

// Damage that the host reports

/** The fields that a `Repair` has only because they are part of the format on disk. */
const unusedFields = { awaiting: [], told: [], known: [], committed: 0 } as const

/** Called when part of the journal is unreadable. Later records may show what it contained. */
export function loseRecords(state: RaftState): void {
  const { repair } = state
  state.repair = {
    through: Math.max(repair?.through ?? 0, lastIndex(state)),
    bounded: false,
    hardState: false,
    term: undefined,
    noted: repair?.noted ?? false,
    ...unusedFields,
  }
}

/** Called when the latest snapshot is unreadable. The log is useless without it, so only its length is kept. */
export function loseSnapshot(state: RaftState): void {
  const membership = membershipOf(state)
  giveUpLog(state)
  state.snapshot = undefined
  if (!isNothingRestored(state)) beginAfter(state, { index: 0, term: 0 }, { index: 0, membership })
}

/** Begins or extends a repair that must recover the whole log. Unlike a gap, this loses no term or vote. */
function giveUpLog(state: RaftState): void {
  const { repair } = state
  state.repair = {
    through: Math.max(repair?.through ?? 0, lastIndex(state)),
    bounded: repair?.bounded ?? true,
    hardState: repair?.hardState ?? true,
    term: undefined,
    noted: repair?.noted ?? false,
    ...unusedFields,
  }
}

// After the last record

/** Called after the last record. The state machine starts from the snapshot, so the log must continue from it. */
export function connectLogToSnapshot(state: RaftState): void {
  const base = positionOf(state.snapshot)
  if (state.compacted.index > base.index) {
    // The record of a newer snapshot was lost, and the entries up to that snapshot are gone already.
    giveUpLog(state)
    beginAfterSnapshot(state)
  } else {
    skipToSnapshot(state)
    adoptSnapshotMembership(state)
  }
}

/**
 * Corrects the membership at the start of the log, which `applyEntries` may have had to leave unknown. If the
 * membership does not change between the start of the log and the snapshot, the snapshot has the right one.
 */
function adoptSnapshotMembership({ snapshot, memberships }: RaftState): void {
  const [first, next] = memberships
  if (snapshot === undefined || first === undefined) return
  if (next !== undefined && next.index <= snapshot.index) return

  memberships[0] = { index: first.index, membership: snapshot.membership }
}

/**
 * If the log lacks the snapshot's last entry, because records are lost, it begins again after the snapshot. The log may
 * end earlier, or still have the uncommitted entries that the snapshot has replaced.
 */
function skipToSnapshot(state: RaftState): void {
  const { index, term } = positionOf(state.snapshot)
  if (!attaches(state, index, term)) beginAfterSnapshot(state)
}

function beginAfterSnapshot(state: RaftState): void {
  const base = positionOf(state.snapshot)
  const membership = state.snapshot?.membership ?? membershipOf(state)
  beginAfter(state, base, { index: base.index, membership })
}

// Reading the persistent state

/** A copy of the persistent part of a state, to which further records can be applied. */
export function durablePart(state: RaftState): RaftState {
  const { currentTerm, votedFor, log, compacted, snapshot, memberships, repair, committed } = state
  const persistent = {
    currentTerm,
    votedFor,
    log: [...log],
    compacted,
    snapshot,
    memberships: [...memberships],
    repair,
    committed,
  }
  return Object.assign(initialState(), persistent)
}

/** Builds a segment head: all persistent state except the log. */
export function checkpointOf(state: RaftState): CheckpointRecord {
  return {
    type: 'checkpoint',
    currentTerm: state.currentTerm,
    votedFor: state.votedFor,
    last: lastPosition(state),
    snapshot: state.snapshot,
    memberships: openMemberships(state),
    repair: state.repair,
  }
}
