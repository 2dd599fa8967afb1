import { handlersOf, type MachineCode, type MachineState, type Operation } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { membersWithOtherCommands } from '../upgrade/published.ts'

interface SuspensionParts {
  readonly member: Pick<LocalMember, 'status' | 'isUnreachable'>
  readonly machine: Pick<MachineState, 'system' | 'version'>
  readonly code: MachineCode
}

/**
 * A timer runs a command later, but a deployment may remove that command meanwhile. The leader then _suspends_ the
 * timers with that command, which turns them from pending into waiting ones. It _resumes_ them when all members have
 * the command again. Returns the next operation for either, if one is needed.
 */
export function suspendOrResume(parts: SuspensionParts): Operation | undefined {
  const { machine, code } = parts

  // The commands that this code declares for the running version, by name. Undefined if the machine has a single
  // `apply` function, which takes any command.
  const declared = handlersOf(code.machine)?.at(machine.version)?.commands
  // The keys of these maps are the names of the commands that the pending and the waiting timers would run.
  const { pendingCommands, waitingCommands } = machine.system.timers

  // Suspend the pending timers whose command is gone.
  if (declared !== undefined) {
    for (const command of pendingCommands.keys()) if (!declared.has(command)) return { type: 'suspendTimers', command }
  }

  // Resume the waiting timers whose command is back.
  const isRunnable = (name: string): boolean => declared === undefined || declared.has(name)
  const command = [...waitingCommands.keys()].find(isRunnable)
  return command !== undefined && allHaveSameCommands(parts) ? { type: 'resumeTimers', command } : undefined
}

/**
 * Whether resuming is safe. A deployment can bring a command back without a new version of the machine, one member at
 * a time. If a timer fired too early, a member that still lacks the command would have to stop.
 */
function allHaveSameCommands({ member, machine, code }: SuspensionParts): boolean {
  const { committedMembership } = member.status
  const differing = membersWithOtherCommands(committedMembership, code, machine.version)

  // Only an unreachable non-voter is allowed to differ. It might never return, and would then delay the timers forever.
  return differing.every((id) => !committedMembership.voters.includes(id) && member.isUnreachable(id))
}
