import type { Command, SalvagedLog } from '../../core/index.ts'
import { connectLogToSnapshot } from './durable.ts'
import { isVoid, positionOf } from './log.ts'
import type { MultiPaxosState } from './state.ts'

/**
 * Extracts the commands after the snapshot from a member's restored state, for disaster recovery. The list ends at the
 * first empty slot, because another member may have accepted a value there, on which the later commands depend.
 */
export function salvage(state: MultiPaxosState): SalvagedLog {
  // As at any restart, first make sure that the log continues without a gap from the snapshot.
  connectLogToSnapshot(state)

  // `base` is the snapshot's last slot. The log begins after the slot `compacted`, which may be an earlier one.
  const base = positionOf(state.snapshot)
  const slots = state.log.slice(base.index - state.compacted)

  // The list has a place for each slot. That place holds undefined if there is nothing to apply: the slot has a no-op,
  // or a _void_ command. A command is void if it follows a value of a later term. Its member may have taken it for lost
  // on seeing that value, and submitted it again, so applying this copy could run the command twice.
  const commands: (Command | undefined)[] = []
  let highestTerm = base.term
  for (const accepted of slots) {
    if (accepted === undefined) break
    commands.push(isVoid(accepted.value, highestTerm) ? undefined : accepted.value.command)
    highestTerm = Math.max(highestTerm, accepted.value.term)
  }

  const valuesAfterGap = slots.slice(commands.length).filter((accepted) => accepted !== undefined)
  const decidedInJournal = state.claimed
  return { commands, decided: decidedInJournal, omitted: valuesAfterGap.length }
}
