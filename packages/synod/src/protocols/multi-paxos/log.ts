import { assert, isSameMembership, present, type Index, type SnapshotId, type Term } from '../../core/index.ts'
import { isLower } from './ballot.ts'
import type { Accepted, Placed, Value } from './messages.ts'
import type { MultiPaxosState } from './state.ts'

// Queries and edits of the in-memory log. Slots start at 1, and `state.log` holds only those after `state.compacted`.
// It may have holes, because values are accepted in any order.

type Log = Pick<MultiPaxosState, 'log' | 'compacted'>

/** The highest slot in which a value was accepted, or the last compacted one if there is none. */
export function lastIndex(state: Log): Index {
  return state.compacted + state.log.length
}

/** The accepted value of a slot, or undefined if the slot is empty or compacted. */
export function acceptedAt(state: Log, slot: Index): Accepted | undefined {
  return state.log[slot - state.compacted - 1]
}

/** The chosen value of a slot that is decided here and not compacted. */
export function chosenAt(state: Log, slot: Index): Accepted {
  return present(acceptedAt(state, slot), 'the log has what is decided')
}

/** Stores an accepted value, unless the slot already has one of a higher ballot. */
export function put(state: Log, { slot, ballot, value }: Placed): void {
  const at = slot - state.compacted - 1
  // The slot is compacted already.
  if (at < 0) return

  while (state.log.length < at) state.log.push(undefined)
  const known = state.log[at]
  if (known === undefined || !isLower(ballot, known.ballot)) state.log[at] = { ballot, value }
}

/** Rough sizes in bytes: of a value without its command, and of a membership. */
const valueOverheadBytes = 80
const membershipBytes = 500

/** The size of a value, for enforcing limits: its command plus an estimate of the overhead. */
export function valueBytes({ command, membership }: Value): number {
  return valueOverheadBytes + (command?.bytes.length ?? 0) + (membership === undefined ? 0 : membershipBytes)
}

/** The longest prefix of `values` that fits into `maxBytes`. It has at least one value, even if that is too large. */
export function prefixWithin<T extends { readonly value: Value }>(
  values: readonly T[],
  maxBytes: number,
): readonly T[] {
  let bytes = 0
  let count = 0
  for (const { value } of values) {
    bytes += valueBytes(value)
    if (count > 0 && bytes > maxBytes) break
    count++
  }
  return values.slice(0, count)
}

/** Splits the values into batches of at most `maxBytes`. */
export function splitIntoBatches<T extends { readonly value: Value }>(
  values: readonly T[],
  maxBytes: number,
): (readonly T[])[] {
  const batches: (readonly T[])[] = []
  let rest = values
  while (rest.length > 0) {
    const batch = prefixWithin(rest, maxBytes)
    batches.push(batch)
    rest = rest.slice(batch.length)
  }
  return batches
}

/** Whether two values are the same: the same command, membership or no-op, first proposed by the same leader. */
export function isSameValue(a: Value, b: Value): boolean {
  if (a === b) return true
  if (a.term !== b.term) return false

  if (a.command === undefined || b.command === undefined) {
    return a.command === b.command && isSameMembership(a.membership, b.membership)
  }

  // A command is identified by the member that submitted it and that member's sequence number.
  return (
    a.command.origin === b.command.origin &&
    a.command.sequence === b.command.sequence &&
    a.command.checksum === b.command.checksum
  )
}

/**
 * Whether a decided value is _void_, which means that it is applied as a no-op.
 *
 * A value's `term` is the round of the leader that first proposed it, and `decidedTerm` is the highest term among the
 * values decided before it.
 *
 * Suppose that a member submits a command in term 3, and then sees a value of term 4 decided. It concludes that the
 * command is lost, and submits it again. But the copy from term 3 may still be chosen in a later slot. If that copy
 * were applied too, the command would run twice.
 *
 * Term 0 marks a no-op that only fills a slot.
 */
export function isVoid({ term }: Value, decidedTerm: Term): boolean {
  return term > 0 && term < decidedTerm
}

/** The highest term among the values decided up to `index`, which must not precede the latest snapshot. */
export function termThrough(state: MultiPaxosState, index: Index): Term {
  if (index === state.decided) return state.decidedTerm

  const base = positionOf(state.snapshot)
  assert(index >= base.index, 'snapshots are taken one after the other')
  let { term } = base
  for (let slot = base.index + 1; slot <= index; slot++) term = Math.max(term, chosenAt(state, slot).value.term)
  return term
}

/** Drops every slot up to `through`. */
export function compactThrough(state: Log, through: Index): void {
  assert(through >= state.compacted, 'the log is compacted once')
  state.log.splice(0, through - state.compacted)
  state.compacted = through
}

/** The position of a snapshot's last slot. Without a snapshot, it is the position before the first slot. */
export function positionOf(snapshot: SnapshotId | undefined): Pick<SnapshotId, 'index' | 'term'> {
  return snapshot ?? { index: 0, term: 0 }
}
