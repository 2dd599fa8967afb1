import type { Command, LogEnd, SalvagedLog, Term } from '../../core/index.ts'
import { isSame } from './ballot.ts'
import { connectLogToSnapshot } from './durable.ts'
import { acceptedAt, isVoid, positionOf } from './log.ts'
import { firstLostSlot } from './lost-slots.ts'
import type { Accepted } from './messages.ts'
import type { MultiPaxosState } from './state.ts'

/**
 * Extracts the commands after the snapshot from a member's restored state, for disaster recovery. The list ends at the
 * first lost slot, because another member may have accepted a value there, on which the later commands depend.
 */
export function salvage(state: MultiPaxosState): SalvagedLog {
  // As at any restart, first make sure that the log continues without a gap from the snapshot.
  connectLogToSnapshot(state)

  // `base` is the snapshot's last slot. The log begins after the slot `compacted`, which may be an earlier one.
  const base = positionOf(state.snapshot)
  const slots = state.log.slice(base.index - state.compacted)
  const lostSlot = firstLostSlot(base, (slot) => acceptedAt(state, slot))
  const usable = slots.slice(0, lostSlot - base.index - 1).filter((accepted) => accepted !== undefined)

  // The list has a place for each slot. That place holds undefined if the slot has a no-op, or a _void_ command.
  //
  // A value's `term` is the ballot round in which it was first proposed, and a command is void if it follows a value of
  // a later term. Suppose that slot 5 has a value of term 3, and slot 6 a command of term 2. On seeing slot 5, the
  // command's member may have taken it for lost, and submitted it again. Applying slot 6 could then run it twice.
  const commands: (Command | undefined)[] = []
  const terms: Term[] = []
  let highestTerm = base.term
  for (const accepted of usable) {
    const { term, command } = isVoid(accepted.value, highestTerm) ? { term: 0, command: undefined } : accepted.value
    commands.push(command)
    terms.push(term)
    highestTerm = Math.max(highestTerm, accepted.value.term)
  }

  const valuesAfterGap = slots.slice(commands.length).filter((accepted) => accepted !== undefined)
  // `claimed` is the last slot that the journal records as decided. The commands after it may never have been chosen.
  const decidedInJournal = state.claimed
  const end = comparableEnd(state, usable, valuesAfterGap.length)
  return { commands, decided: decidedInJournal, omitted: valuesAfterGap.length, end, terms }
}

/**
 * Finds the part of the log that can be compared as Raft's logs are. `usable` has the values after the snapshot.
 *
 * The last value alone proves nothing: a member may accept it from a new leader while earlier slots still hold the
 * proposals of a deposed one. So after the decided slots, only an unbroken run of one ballot counts. And it counts only
 * once the log has a value of that ballot's own term, which follows all values that its leader has adopted.
 */
function comparableEnd(state: MultiPaxosState, usable: readonly Accepted[], omitted: number): LogEnd {
  const base = positionOf(state.snapshot)
  const endAfter = (count: number): LogEnd => ({
    term: usable.slice(0, count).reduce((term, { value }) => Math.max(term, value.term), base.term),
    index: base.index + count,
    unordered: usable.length - count + omitted,
  })

  const decidedCount = Math.min(state.claimed - base.index, usable.length)
  const ballot = usable[decidedCount]?.ballot
  if (ballot === undefined) return endAfter(decidedCount)

  const firstOther = usable.findIndex((accepted, i) => i > decidedCount && !isSame(accepted.ballot, ballot))
  const endOfRun = endAfter(firstOther < 0 ? usable.length : firstOther)
  return endOfRun.term === ballot.round ? endOfRun : endAfter(decidedCount)
}
