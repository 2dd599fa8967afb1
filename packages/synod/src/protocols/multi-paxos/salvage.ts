import type { Command, SalvagedLog } from '../../core/index.ts'
import { connectLogToSnapshot } from './durable.ts'
import { acceptedAt, isVoid, positionOf } from './log.ts'
import { firstLostSlot } from './lost-slots.ts'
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
  let highestTerm = base.term
  for (const accepted of usable) {
    commands.push(isVoid(accepted.value, highestTerm) ? undefined : accepted.value.command)
    highestTerm = Math.max(highestTerm, accepted.value.term)
  }

  const valuesAfterGap = slots.slice(commands.length).filter((accepted) => accepted !== undefined)
  // `claimed` is the last slot that the journal records as decided. The commands after it may never have been chosen.
  const decidedInJournal = state.claimed
  return { commands, decided: decidedInJournal, omitted: valuesAfterGap.length }
}
