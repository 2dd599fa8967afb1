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
  placedMembers,
  positionOf,
  termAt,
  truncateAfter,
} from './log.ts'
import type { CheckpointRecord, Durable, EntriesRecord, Repair, SnapshotRecord } from './messages.ts'
import { initialState, type RaftState } from './state.ts'

// How journal records become Raft's persistent state. A running member applies each record that it writes with `fold`.
// At startup, the host passes the journal to `restore`, calls `loseRecords` for each unreadable part (a _gap_), and
// `Raft.start` finishes with `connectLogToSnapshot`.
//
// - The journal consists of segments, and old ones are deleted. Each begins with a _head_: a checkpoint record with all
//   persistent state except the log. The head may be newer than the records that were queued when it was written.
// - A record _attaches_ if the log has the entry, by index and term, that the record continues from.
// - A gap sets `state.repair`, which later records may narrow down or clear. Once a startup has written the loss to the
//   journal, it is `noted`, and records after that no longer prove anything about the gap. repair.ts does the rest.
// - In a repair, `through` is the index that the lost log is known to have reached, and the flag `bounded` says that it
//   reached no further. The flag `hardState` says that the _hard state_, the latest term and vote, is known.

/** Applies a record to the state. The record must attach to the log, which `restore` checks during recovery. */
export function fold(state: RaftState, record: Durable): void {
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
      foldEntries(state, record)
      return
    case 'snapshot':
      foldSnapshot(state, record)
      return
    case 'checkpoint':
      foldCheckpoint(state, record)
      return
    case 'repairing':
      state.repair = record.repair
      return
    case 'repaired':
      state.repair = undefined
      state.snapshot = record.snapshot
  }
}

function foldEntries(state: RaftState, { prevIndex, prevTerm, entries }: EntriesRecord): void {
  if (prevIndex < state.compacted.index) {
    // The journal starts at a later segment, and either these entries were still queued when its head was written, or a
    // new leader truncated the log to before the head. A head records the latest committed membership. If that is later
    // A membership placed at index 0 stands for that unknown one.
    // than these entries, the members are unknown until `placeSnapshot` takes them from the snapshot.
    const isKnown = state.memberships.some((placed) => placed.index <= prevIndex)
    const placed = { index: isKnown ? prevIndex : 0, membership: membershipAt(state, prevIndex) }
    beginAfter(state, { index: prevIndex, term: prevTerm }, placed)
  } else {
    truncateAfter(state, prevIndex)
  }
  append(state, entries)
}

/** Keeps the entries after the snapshot if the log contains the snapshot's last entry, otherwise none (§7). */
function foldSnapshot(state: RaftState, { snapshot, through }: SnapshotRecord): void {
  if (snapshot.index >= positionOf(state.snapshot).index) state.snapshot = snapshot
  if (snapshot.index < state.compacted.index) return

  if (termAt(state, snapshot.index) === snapshot.term) {
    compactThrough(state, Math.max(through.index, state.compacted.index))
  } else {
    beginAfter(state, positionOf(snapshot), { index: snapshot.index, membership: snapshot.membership })
  }
}

/** Only the first checkpoint is needed. Later ones repeat what the records before them have established. */
function foldCheckpoint(state: RaftState, record: CheckpointRecord): void {
  if (!isFresh(state)) return
  beginAsWritten(state, record)
  state.repair = record.repair
}

/** Starts an empty log where the writer's log ended, so that the next entries attach to it. */
function beginAsWritten(state: RaftState, { last, snapshot, memberships }: CheckpointRecord): void {
  state.log = []
  state.compacted = last
  state.snapshot = snapshot
  state.memberships = [...memberships]
}

/** Whether nothing was restored yet: every checkpoint has a membership. */
function isFresh(state: RaftState): boolean {
  return state.memberships.length === 0
}

/** Whether this log matches the log of the record's writer up to this position (Log Matching, Figure 3). */
function attaches(state: RaftState, index: Index, term: Term): boolean {
  return index < state.compacted.index || termAt(state, index) === term
}

/** Applies a record from a journal that may have gaps. */
export function restore(state: RaftState, written: Durable): void {
  // In the term of its repair, a member votes only for its leader, even if an earlier vote is readable again.
  if (written.type === 'repaired' && written.currentTerm === state.currentTerm) state.votedFor = written.votedFor

  // An older term follows a newer one only if the record was still queued when the segment head was written.
  const overtaken = written.currentTerm < state.currentTerm
  const record = withNewestHardState(state, written)

  // Remember that the loss was recorded, even if the `repairing` record itself is lost too.
  if (written.repairing === true && state.repair !== undefined) state.repair = { ...state.repair, noted: true }

  switch (record.type) {
    case 'entries':
      restoreEntries(state, record, overtaken)
      break
    case 'checkpoint':
      restoreCheckpoint(state, record)
      break
    case 'repairing':
      restoreRepairing(state, record.repair)
      foldHardState(state, record)
      // The writer had completed startup, so its log continued from the snapshot.
      reachSnapshot(state)
      break
    case 'repaired':
      restoreRepaired(state, record)
      break
    case 'hardState':
    case 'snapshot':
      fold(state, record)
  }

  // Every record carries the term and vote, so one that follows a gap restores them. That does not hold once the loss
  // is `noted`: such records only repeat what the member knew then, which may omit a lost vote.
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

function foldHardState(state: RaftState, { currentTerm, votedFor }: Durable): void {
  fold(state, { type: 'hardState', currentTerm, votedFor })
}

/**
 * After a gap, entries that attach prove that the log is complete, and entries that do not attach show how long it was.
 * `overtaken` marks entries that were queued behind their segment head. If those do not attach, a newer leader had
 * already replaced them.
 */
function restoreEntries(state: RaftState, record: EntriesRecord, overtaken: boolean): void {
  const { prevIndex, prevTerm, entries } = record
  const { repair } = state

  if (isFresh(state)) {
    // The first head was lost, so there is no log to attach to.
    assert(repair !== undefined, 'a journal begins with a checkpoint')
    foldHardState(state, record)
    state.repair = reaching(repair, prevIndex + entries.length)
  } else if (attaches(state, prevIndex, prevTerm)) {
    fold(state, record)
    // The gap held nothing that the log needs.
    if (repair?.noted === false) state.repair = undefined
  } else if (repair !== undefined || !overtaken) {
    assert(repair !== undefined, `entries after ${prevIndex} attach to the log, unless a part of it was lost`)
    foldHardState(state, record)
    state.repair = reaching(repair, prevIndex + entries.length)
  }
}

/** A head after a gap shows where the log ended. If it attaches, the gap held nothing that the log needs. */
function restoreCheckpoint(state: RaftState, record: CheckpointRecord): void {
  const { repair } = state
  const { last } = record
  const wasFresh = isFresh(state)
  fold(state, record)

  if (record.repair !== undefined) {
    // The writer had lost records, so this head proves nothing about the log. Compacted entries are never truncated, so
    // a writer whose log ended before them had lost its snapshot and started a new log.
    const isNewLog = last.index < state.compacted.index
    const through = Math.max(record.repair.through, isNewLog ? lastIndex(state) : last.index)
    if (isNewLog) beginAsWritten(state, record)
    restoreRepairing(state, { ...record.repair, through, noted: true })
    return
  }

  if (wasFresh || repair === undefined) return

  if (!attaches(state, last.index, last.term)) {
    state.repair = { ...reaching(repair, last.index), known: placedMembers(record.memberships) }
  } else if (!repair.noted) {
    if (last.index >= state.compacted.index) truncateAfter(state, last.index)
    state.repair = undefined
  }
}

/** Combines an earlier recovery's findings with any further loss found by this one. */
function restoreRepairing(state: RaftState, recorded: Repair): void {
  const lost = state.repair
  state.repair = {
    ...recorded,
    through: Math.max(recorded.through, lost?.through ?? 0),
    bounded: recorded.bounded && (lost?.bounded ?? true),
  }
}

/** The log was complete when this record was written. It still is if the readable entries reach that far. */
function restoreRepaired(state: RaftState, record: Durable & { type: 'repaired' }): void {
  const { repair } = state
  const { last } = record
  const isComplete = attaches(state, last.index, last.term)
  fold(state, record)
  if (!isComplete && repair !== undefined)
    state.repair = { ...reaching(repair, last.index), noted: false, bounded: true }
}

/** Raises the known length of the lost log. Records written after the loss was recorded give no upper bound. */
function reaching(repair: Repair, index: Index): Repair {
  return { ...repair, through: Math.max(repair.through, index), bounded: repair.noted ? repair.bounded : true }
}

/** Called when part of the journal is unreadable. Later records may show what it contained. */
export function loseRecords(state: RaftState): void {
  const { repair } = state
  state.repair = {
    through: Math.max(repair?.through ?? 0, lastIndex(state)),
    bounded: false,
    hardState: false,
    term: undefined,
    noted: repair?.noted ?? false,
    awaiting: [],
    told: [],
    known: repair?.known ?? [],
    committed: 0,
  }
}

/** Called when the latest snapshot is unreadable. The log is useless without it, so only its length is kept. */
export function loseSnapshot(state: RaftState): void {
  const membership = membershipOf(state)
  giveUpLog(state)
  state.snapshot = undefined
  if (!isFresh(state)) beginAfter(state, { index: 0, term: 0 }, { index: 0, membership })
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
    awaiting: [],
    told: [],
    known: repair?.known ?? [],
    committed: 0,
  }
}

/** Called after the last record. The state machine starts from the snapshot, so the log must continue from it. */
export function connectLogToSnapshot(state: RaftState): void {
  const base = positionOf(state.snapshot)
  if (state.compacted.index > base.index) {
    // The record of a newer snapshot was lost, and the entries up to that snapshot are gone already.
    giveUpLog(state)
    beginAfterSnapshot(state)
  } else {
    reachSnapshot(state)
    placeSnapshot(state)
  }
}

/** If the log has no membership change up to the snapshot, it starts with the snapshot's membership. */
function placeSnapshot({ snapshot, memberships }: RaftState): void {
  const [first, next] = memberships
  if (snapshot === undefined || first === undefined) return
  if (next !== undefined && next.index <= snapshot.index) return

  memberships[0] = { index: first.index, membership: snapshot.membership }
}

/** If the entries before the snapshot are lost, the log begins at the snapshot. */
function reachSnapshot(state: RaftState): void {
  if (lastIndex(state) < positionOf(state.snapshot).index) beginAfterSnapshot(state)
}

function beginAfterSnapshot(state: RaftState): void {
  const base = positionOf(state.snapshot)
  const membership = state.snapshot?.membership ?? membershipOf(state)
  beginAfter(state, base, { index: base.index, membership })
}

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
