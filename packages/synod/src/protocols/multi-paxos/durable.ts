import { assert, type Index } from '../../core/index.ts'
import { highest, isLower } from './ballot.ts'
import { acceptedAt, compactThrough, lastIndex, positionOf, put } from './log.ts'
import type { CheckpointRecord, Durable, Repair, SnapshotRecord } from './messages.ts'
import { initialState, type MultiPaxosState } from './state.ts'

// How journal records become the persistent state. A running member applies each record that it writes with `fold`. At
// startup, the host passes the journal to `restore`, calls `loseRecords` for each unreadable part (a _gap_), and
// `MultiPaxos.start` finishes with `connectLogToSnapshot`.
//
// - The journal consists of segments, and old ones are deleted. Each begins with a _head_: a checkpoint record with all
//   persistent state except the log.
// - `state.claimed` is the highest slot that the records say is decided.
// - A gap sets `state.repair`, and repair.ts recovers the rest from the peers. `repair.through` is the last slot in
//   which the member may have accepted a value.
// - Every record carries the promised ballot and the decided slot. A `hard` record has nothing else.

/** A repair that has learned nothing yet. */
const blankRepair: Repair = { through: 0, known: false, round: undefined, awaiting: [], told: [], members: [] }

const fnvOffsetBasis = 0x811c9dc5
const fnvPrime = 0x01000193

/** Applies a record to the state. Records older than the state occur only when replaying the journal. */
export function fold(state: MultiPaxosState, record: Durable): void {
  state.promised = highest(state.promised, record.promised)

  switch (record.type) {
    case 'hard':
      break
    case 'accepted':
      for (const placed of record.accepted) put(state, placed)
      break
    case 'snapshot':
      foldSnapshot(state, record)
      break
    case 'checkpoint':
      foldCheckpoint(state, record)
      break
    case 'repairing':
      state.repair = record.repair
      break
    case 'repaired':
      state.repair = undefined
      cutToSnapshot(state)
  }

  // A head's decided slot is ignored, because the records with those values may still follow it.
  if (state.repair === undefined && record.type !== 'checkpoint')
    state.claimed = Math.max(state.claimed, record.decided)
}

function foldSnapshot(state: MultiPaxosState, { snapshot, through }: SnapshotRecord): void {
  if (snapshot.index >= positionOf(state.snapshot).index) state.snapshot = snapshot
  if (through > state.compacted) compactThrough(state, through)

  const { memberships, decided } = state
  if (snapshot.index > decided) {
    // The snapshot was installed from a peer, or replayed. Its membership replaces all earlier ones.
    const later = memberships.filter(({ index }) => index > snapshot.index)
    state.memberships = [{ index: snapshot.index, membership: snapshot.membership }, ...later]
  }

  // Keep two memberships from before the compacted slot, because the older one still applies for α (`options.alpha`)
  // slots after the newer one was chosen.
  while ((state.memberships[2]?.index ?? Infinity) <= through) state.memberships.shift()

  if (state.repair === undefined) state.claimed = Math.max(state.claimed, snapshot.index)
}

/** Whether nothing was restored yet: every checkpoint has a membership. */
function isFresh(state: MultiPaxosState): boolean {
  return state.memberships.length === 0
}

function foldCheckpoint(state: MultiPaxosState, { last, snapshot, memberships, repair }: CheckpointRecord): void {
  // Compaction is never undone. If the head's log ends before the slots that are compacted already, the member that
  // wrote it had lost its snapshot and started a new log.
  if (repair !== undefined && last < state.compacted) {
    giveUpLog(state)
    state.repair = {
      ...blankRepair,
      through: Math.max(state.repair?.through ?? 0, repair.through),
      members: repair.members,
    }
    state.snapshot = snapshot
    state.compacted = last
  }

  if (isFresh(state)) {
    state.compacted = last
    state.log = []
    state.snapshot = snapshot
    if (repair !== undefined) state.repair = repair
  }

  // A chosen membership stays chosen, so a later segment head has all those that still matter.
  const newest = memberships.at(-1)
  const newestKnown = state.memberships.at(-1)?.index ?? 0
  if (newest !== undefined && newest.index >= newestKnown) state.memberships = [...memberships]
}

/**
 * Applies a record during recovery. After a gap, a record still proves its own content, but not that nothing was lost.
 */
export function restore(state: MultiPaxosState, record: Durable): void {
  const { repair } = state
  if (repair === undefined) return fold(state, record)

  // A `repaired` record ends the repair only if the log is still the one that it describes.
  if (record.type === 'repaired' && record.digest === digestOf(state) && hasSlotsThrough(state, record.decided))
    return fold(state, record)

  // Otherwise only its promise is used.
  fold(state, record.type === 'repaired' ? { ...record, type: 'hard' } : record)
  // Keep the results of an earlier recovery, if this record has them.
  const { through, members } = state.repair ?? repair
  state.repair = {
    ...blankRepair,
    through: Math.max(repair.through, through, record.decided, lastIndex(state)),
    members,
  }
}

/**
 * Whether the log has every slot from the snapshot up to `through`. The digest alone cannot show that the record of an
 * installed snapshot was lost, because it skips empty slots.
 */
function hasSlotsThrough(state: MultiPaxosState, through: Index): boolean {
  for (let slot = positionOf(state.snapshot).index + 1; slot <= through; slot++)
    if (acceptedAt(state, slot) === undefined) return false
  return true
}

/** Called when part of the journal is unreadable. */
export function loseRecords(state: MultiPaxosState): void {
  state.repair = { ...blankRepair, through: Math.max(lastIndex(state), state.claimed) }
}

/** Called when the latest snapshot is unreadable. The log is useless without it, so only its length is kept. */
export function loseSnapshot(state: MultiPaxosState): void {
  giveUpLog(state)
  state.snapshot = undefined
}

/** Discards the log, and begins a repair that must recover all of its slots. */
function giveUpLog(state: MultiPaxosState): void {
  const through = Math.max(state.repair?.through ?? 0, lastIndex(state), state.claimed)
  state.repair = { ...blankRepair, through }
  state.log = []
  state.compacted = 0
  state.claimed = 0
}

/** Called after the last record. The state machine starts from the snapshot, so decisions must continue from it. */
export function connectLogToSnapshot(state: MultiPaxosState): void {
  const base = positionOf(state.snapshot)
  if (state.compacted > base.index) {
    // The record of a newer snapshot was lost, and the slots that it covers are gone already.
    giveUpLog(state)
    compactThrough(state, base.index)
  }

  if (state.repair !== undefined) cutToSnapshot(state)
  state.claimed = Math.max(state.claimed, base.index)
}

/** After data loss, slots before the snapshot may be incomplete, so they must not be served to peers. */
function cutToSnapshot(state: MultiPaxosState): void {
  const base = positionOf(state.snapshot)
  if (base.index > state.compacted) compactThrough(state, base.index)
}

/**
 * An FNV-1a hash of the values accepted after the snapshot. Slot and ballot suffice, because they determine the value.
 */
export function digestOf({ log, compacted, snapshot }: MultiPaxosState): number {
  let digest = fnvOffsetBasis
  const add = (number: number): void => {
    digest = Math.imul(digest ^ (number % 2 ** 32), fnvPrime) >>> 0
  }

  const base = positionOf(snapshot).index
  for (const [i, accepted] of log.entries()) {
    const slot = compacted + 1 + i
    if (slot <= base || accepted === undefined) continue
    add(slot)
    add(accepted.ballot.round)
    for (let at = 0; at < accepted.ballot.id.length; at++) add(accepted.ballot.id.charCodeAt(at))
  }
  return digest
}

/** A copy of the persistent part of a state, to which further records can be applied. */
export function durablePart(state: MultiPaxosState): MultiPaxosState {
  const { promised, log, compacted, snapshot, memberships, claimed, repair } = state
  const persistent = { promised, log: [...log], compacted, snapshot, memberships: [...memberships], claimed, repair }
  return Object.assign(initialState(), persistent)
}

/** Builds a segment head: all persistent state except the log. */
export function checkpointOf(state: MultiPaxosState): CheckpointRecord {
  const { promised, decided, snapshot, memberships, repair } = state
  return {
    type: 'checkpoint',
    promised,
    decided,
    last: lastIndex(state),
    snapshot,
    memberships: [...memberships],
    repair,
  }
}

/** The fields that every record repeats. */
export function hardState(state: MultiPaxosState): Pick<Durable, 'promised' | 'decided'> {
  return { promised: state.promised, decided: state.decided }
}

/** Asserts that a running member never lowers its promise or its decided slot. */
export function assertForward(state: MultiPaxosState, record: Durable): void {
  assert(!isLower(record.promised, state.promised), 'a promise is never taken back')
  assert(record.decided >= state.claimed || state.repair !== undefined, 'what is decided stays decided')
}
