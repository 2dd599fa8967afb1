import type { Command, SalvagedLog } from '../../core/index.ts'
import { connectLogToSnapshot } from './durable.ts'
import { isVoid, positionOf } from './log.ts'
import type { MultiPaxosState } from './state.ts'

/**
 * The accepted commands after the snapshot, for disaster recovery. They end at the first empty slot: another member may
 * have accepted a value there, and the commands after it may depend on that value.
 *
 * A no-op yields undefined, and so does a _void_ command: one that follows a value of a later term, and is therefore
 * never applied. `decided` is the last slot that the journal records as decided, and `omitted` counts the values after
 * the first empty slot.
 */
export function salvage(state: MultiPaxosState): SalvagedLog {
  connectLogToSnapshot(state)
  const base = positionOf(state.snapshot)
  const slots = state.log.slice(base.index - state.compacted)

  const commands: (Command | undefined)[] = []
  let { term } = base
  for (const accepted of slots) {
    if (accepted === undefined) break
    commands.push(isVoid(accepted.value, term) ? undefined : accepted.value.command)
    term = Math.max(term, accepted.value.term)
  }

  const omitted = slots.slice(commands.length).filter((accepted) => accepted !== undefined).length
  return { commands, decided: state.claimed, omitted }
}
