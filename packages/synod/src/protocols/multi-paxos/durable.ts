import { assert, type Index, type Term } from '../../core/index.ts'
import { highest, isLower } from './ballot.ts'
import { acceptedAt, compactThrough, lastIndex, positionOf, put } from './log.ts'
import type { CheckpointRecord, Durable, Repair, SnapshotRecord } from './messages.ts'
import { initialState, type MultiPaxosState } from './state.ts'

// How journal records become a member's persistent state: its promise, its log, its snapshot and its memberships.
//
// A running member applies each record that it writes with `fold`. At startup, the host passes each readable record to
// `restore`, and calls `loseRecords` for each unreadable part of the journal. `connectLogToSnapshot` comes last.
//
// A _slot_ is a position in the log. The state tracks three of them:
//
// - `compacted`: the slots up to here have been dropped from the log.
// - `claimed`: the last decided slot according to the records. Every record carries one, along with the promise.
// - `decided`: how far the running member has decided. It may be ahead of `claimed`, and is 0 during startup.
//
// A member that has lost records is _under repair_ until it has recovered them from its peers. Meanwhile,
// `state.repair` has the last slot in which it may have accepted a value (`through`).

/** The record format has more fields than `through`, which only 0.5.0 and earlier used. */
const blankRepair: Repair = { through: 0, known: false, round: undefined, awaiting: [], told: [], members: [] }

/** Applies a record to the state. Records older than the state occur only when replaying the journal. */
export function fold(state: MultiPaxosState, record: Durable): void {
  state.promised = highest(state.promised, record.promised)

  switch (record.type) {
    // This record has only the promise and the decided slot.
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
    // This record notes that earlier ones were lost.
    case 'repairing':
      state.repair = record.repair
      break
    case 'repaired':
      state.repair = undefined
      cutToSnapshot(state)
  }

  // Believe the record's decided slot only if the log is sure to have all values up to it. There are two risks:
  //
  // - Under repair, values may be lost.
  // - A checkpoint is written ahead of the records that are still waiting for the disk. It may say that slot 9 is
  //   decided, although the record with the value of slot 9 comes after it in the journal.
  if (state.repair === undefined && record.type !== 'checkpoint')
    state.claimed = Math.max(state.claimed, record.decided)
}

/** Applies a record which says that `snapshot` is durable, and that the log up to `through` can be dropped. */
function foldSnapshot(state: MultiPaxosState, { snapshot, through }: SnapshotRecord): void {
  if (snapshot.index >= positionOf(state.snapshot).index) state.snapshot = snapshot
  if (through > state.compacted) compactThrough(state, through)

  // `memberships` lists those that still matter, oldest first, each with the slot in which it was chosen (`index`).
  const { memberships, decided } = state
  if (snapshot.index > decided) {
    // A snapshot is ahead of the decisions if it came from a peer, or if the journal is being replayed. Its membership
    // then replaces all memberships up to its slot.
    const later = memberships.filter(({ index }) => index > snapshot.index)
    state.memberships = [{ index: snapshot.index, membership: snapshot.membership }, ...later]
  }

  // Drop the oldest membership for as long as the third one is in a compacted slot too. Two must stay, because a
  // membership takes effect only some slots after it was chosen. For example, take memberships from slots 10, 20 and
  // 30, and a log that is compacted through 30. Slot 31 may still use the one from slot 20, so only the first can go.
  while ((state.memberships[2]?.index ?? Infinity) <= through) state.memberships.shift()

  if (state.repair === undefined) state.claimed = Math.max(state.claimed, snapshot.index)
}

/**
 * Applies a `checkpoint` record. The journal consists of segments, and old ones are deleted. So each segment begins
 * with a checkpoint, which repeats all persistent state except the log.
 */
function foldCheckpoint(state: MultiPaxosState, checkpoint: CheckpointRecord): void {
  // `last` was the last slot of the log when the checkpoint was written.
  const { last, snapshot, memberships, repair } = checkpoint

  // A log never ends before its compacted slots. Suppose that earlier records have compacted it through slot 100, but
  // the checkpoint says that it ends at 20. Then the member had lost its snapshot in between, and had begun a new log.
  // If nothing was compacted yet, only the missing snapshot shows that.
  const hasLostSnapshot = last < state.compacted || (snapshot === undefined && state.snapshot !== undefined)
  if (repair !== undefined && hasLostSnapshot) {
    startOverAt(state, checkpoint, repair)
  }

  // Every checkpoint brings a membership. If the state has none yet, this is the oldest segment that is left. The slots
  // up to `last` were in segments that have been deleted, so they are compacted.
  const isOldestSegment = state.memberships.length === 0
  if (isOldestSegment) {
    state.compacted = last
    state.log = []
    // If earlier heads are unreadable, the records after them may have claimed slots of the log that is dropped here.
    state.claimed = Math.min(state.claimed, last)
    state.snapshot = snapshot
    if (repair !== undefined) state.repair = repair
  }

  // Take over the checkpoint's memberships, unless a newer one is known. The checkpoint has all that still matter.
  const newest = memberships.at(-1)
  const newestKnown = state.memberships.at(-1)?.index ?? 0
  if (newest === undefined || newest.index < newestKnown) return

  // But a checkpoint may overtake the record of its snapshot, which a crash can still destroy. The member would then
  // continue from its earlier log, and need the earlier memberships. `foldSnapshot` drops them if the record follows.
  const isAheadOfSnapshot = positionOf(snapshot).index > positionOf(state.snapshot).index
  const oldestIndex = memberships[0]?.index ?? 0
  const earlier = isAheadOfSnapshot ? state.memberships.filter(({ index }) => index < oldestIndex) : []
  state.memberships = [...earlier, ...memberships]
}

/** Discards the log that earlier records have built, and continues with the checkpoint's log and its repair. */
function startOverAt(state: MultiPaxosState, { last, snapshot }: CheckpointRecord, repair: Repair): void {
  giveUpLog(state)
  state.repair = { ...blankRepair, through: Math.max(state.repair?.through ?? 0, repair.through) }
  state.snapshot = snapshot
  state.compacted = last
}

/**
 * Applies a record that was read from the journal at startup. The journal may contain a whole earlier repair:
 *
 *     accepted 1   (unreadable)   repairing   accepted 2, 3   repaired   accepted 4
 *
 * At the unreadable part, `loseRecords` begins a repair. The records that follow rebuild the log as the earlier run
 * did, and `repaired` ends the repair. But if `accepted 2, 3` is now unreadable too, the log differs from the one that
 * `repaired` describes, and the member stays under repair.
 */
export function restore(state: MultiPaxosState, record: Durable): void {
  const repairBefore = state.repair
  if (repairBefore === undefined) return fold(state, record)

  // A `repaired` record has a hash (`digest`) of the log as it was then. The repair ends only if the log still has that
  // hash, and has no holes.
  if (record.type === 'repaired' && record.digest === digestOf(state) && hasSlotsThrough(state, record.decided))
    return fold(state, record)

  // Any other record is valid in itself, but cannot show that nothing is missing, so the repair goes on. A `repaired`
  // record that failed the test above is applied as a `hard` one, for the sake of its promise.
  fold(state, record.type === 'repaired' ? { ...record, type: 'hard' } : record)

  // `fold` may have replaced the repair with one that an earlier run had saved in the record. Keep the highest slot that
  // anything so far has mentioned.
  const repairAfter = state.repair ?? repairBefore
  const through = Math.max(repairBefore.through, repairAfter.through, record.decided, lastIndex(state))
  state.repair = { ...blankRepair, through }
}

/**
 * Whether the log has every slot from the snapshot up to `through`. If the record of a peer's snapshot was lost, the
 * slots that it covered are empty. The digest skips empty slots, and so would not reveal that.
 */
function hasSlotsThrough(state: MultiPaxosState, through: Index): boolean {
  for (let slot = positionOf(state.snapshot).index + 1; slot <= through; slot++)
    if (acceptedAt(state, slot) === undefined) return false
  return true
}

/** The last slot that a record shows the log to have reached. A repair's `through` may come from peers of 0.5.0. */
export function lastIndexIn(record: Durable): Index {
  if (record.type === 'accepted')
    return record.accepted.reduce((last, { slot }) => Math.max(last, slot), record.decided)
  if (record.type === 'snapshot') return record.snapshot.index
  return record.type === 'checkpoint' ? record.last : record.decided
}

/** The highest term up to that slot, or undefined if the record does not show it. */
export function lastTermIn(record: Durable): Term | undefined {
  if (record.type === 'snapshot') return record.snapshot.term
  // During a repair, the last slot may hold a leftover of any earlier term.
  if (record.type === 'checkpoint' && record.repair !== undefined) return positionOf(record.snapshot).term
  if (record.type !== 'accepted' || record.accepted.length === 0) return undefined

  return record.accepted.reduce((highestTerm, { value }) => Math.max(highestTerm, value.term), 0)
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

/**
 * Called after the last record. The state machine starts from the snapshot, so the log must continue exactly there, and
 * everything in the snapshot counts as decided.
 */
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

/** Drops the slots that the snapshot covers. After a loss they may have holes, so they must not be served to peers. */
function cutToSnapshot(state: MultiPaxosState): void {
  const base = positionOf(state.snapshot)
  if (base.index > state.compacted) compactThrough(state, base.index)
}

const fnvOffsetBasis = 0x811c9dc5
const fnvPrime = 0x01000193

/**
 * An FNV-1a hash of the log after the snapshot. It covers only the slot and the ballot of each value, because a ballot
 * proposes only one value in a slot.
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

/** Builds the record that begins a journal segment: all persistent state except the log. */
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
