import { isError, type Logger } from '../../core/index.ts'
import type { MachineState, WayOfExecution } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { ExecutionChoice } from './choice.ts'

interface ExecutionSwitchParts {
  readonly member: Pick<LocalMember, 'status' | 'alarm' | 'submit'>
  readonly machine: Pick<MachineState, 'version' | 'execution'>
  readonly execution: Pick<ExecutionChoice, 'wanted'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly log: Logger
}

/**
 * Makes the leader record in the log where commands run, whenever a deployment has turned `execution: 'leader'` on or
 * off. A switch of the machine's version records that itself, because no command may come between the two.
 */
export class ExecutionSwitch {
  private readonly parts: ExecutionSwitchParts
  private readonly alarm: Alarm
  private isProposing = false

  constructor(parts: ExecutionSwitchParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => void this.proposeIfDue())
  }

  start(): void {
    const { state, signals } = this.parts
    const check = (): void => {
      if (this.due !== undefined) this.alarm.soon()
    }
    for (const signal of [state.changed, signals.statusChanged, signals.applied]) signal.on(check)
  }

  /** The way of execution that this member has to propose now, if any. */
  private get due(): WayOfExecution | undefined {
    const { member, machine, execution, state } = this.parts
    const mayPropose = member.status.leading && state.allows.leaderWork
    if (!mayPropose || this.isProposing) return undefined

    const { wanted } = execution
    return wanted === machine.execution ? undefined : wanted
  }

  private async proposeIfDue(): Promise<void> {
    const { member, machine, log } = this.parts
    const execution = this.due
    if (execution === undefined) return

    this.isProposing = true
    const result = await member.submit({ type: 'setExecution', execution, version: machine.version })
    this.isProposing = false

    if (!isError(result) && machine.execution === execution)
      log.info(`commands now run on ${execution === 'leader' ? 'the leader' : 'every member'}`)
    // The proposal may have failed, or the members' options may have changed again.
    if (this.due !== undefined) this.alarm.after(retryMs)
  }
}
