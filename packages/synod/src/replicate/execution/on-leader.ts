import { Malformed, type Logger, type NodeId } from '../../core/index.ts'
import type { CallIdentity, CommandOperation, Handlers, Outcome, ReplicatedMachine } from '../../machine/index.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { MemberHost } from '../base/member-host.ts'
import { nameIn } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { Execution, SentCommand } from './execution.ts'
import { Executor } from './executor.ts'
import { Forwarder } from './forwarder.ts'
import { Intake } from './intake.ts'
import { readMessage, type Message } from './messages.ts'
import { Pauses } from './pauses.ts'
import { SlowCommands } from './slow-commands.ts'
import { TimerJobs } from './timer-jobs.ts'

export interface OnLeaderParts {
  readonly member: LocalMember
  readonly machine: ReplicatedMachine
  readonly handlers: Handlers
  readonly host: MemberHost
  readonly clock: ClusterClock
  readonly state: ReplicaState
  readonly signals: Signals
  readonly log: Logger
  /** How long a command may take, in milliseconds. */
  readonly commandTimeLimit: number
}

/**
 * Implements `execution: 'leader'`, by connecting these components:
 *
 * - The `Forwarder` sends this member's commands to the leader.
 * - The `Intake` receives commands on the leader, and gives them to the executor.
 * - `TimerJobs` gives the executor the timers that are due.
 * - The `Executor` runs the commands, and proposes their writes.
 * - `SlowCommands` and `Pauses` keep a slow command from costing the leader its place.
 *
 * Every member has all of them, because any member may become the leader.
 */
export class OnLeader implements Execution {
  private readonly log: Logger
  private readonly intake: Intake
  private readonly forwarder: Forwarder
  private readonly executor: Executor
  private readonly timerJobs: TimerJobs
  private readonly pauses: Pauses

  constructor(parts: OnLeaderParts) {
    const pauses = new Pauses({ ...parts, began: () => this.executor.checkWaitingSoon() })
    const slowCommands = new SlowCommands({ ...parts, pauses })
    const executor = new Executor({ ...parts, pauses, slowCommands })
    const intake = new Intake({ ...parts, executor, refuseOwn: (refusal) => this.forwarder.refused(refusal) })

    this.log = parts.log
    this.pauses = pauses
    this.intake = intake
    this.executor = executor
    this.forwarder = new Forwarder({ ...parts, intake })
    this.timerJobs = new TimerJobs({ ...parts, machine: parts.machine.state, executor })
  }

  /** Whether a caller on this member still waits for the outcome of a command. */
  get hasCalls(): boolean {
    return !this.forwarder.isIdle
  }

  send(command: CommandOperation, sent: SentCommand): number {
    this.forwarder.send(command, sent)
    return command.text.length
  }

  isQueued(sent: SentCommand): boolean {
    return this.forwarder.isQueued(sent)
  }

  async fire(count: number): Promise<boolean> {
    return this.timerJobs.fire(count)
  }

  /** Called just before the member proposes the operations that it has collected in a tick. */
  endTick(): void {
    // The forwarder goes first, so that a leader's own commands reach the executor in time.
    this.forwarder.sendWaiting()
    this.executor.endTick()
  }

  /** Called when the machine has applied the run or the `repeat` of a call, whichever member has made that call. */
  concluded(call: CallIdentity, outcome: Outcome | undefined): void {
    this.forwarder.concluded(call, outcome)
  }

  /** Handles a message from a peer's replica. The bytes are valid only during the call. */
  received(from: NodeId, bytes: Uint8Array): void {
    try {
      this.dispatch(from, readMessage(bytes))
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.log.warn('dropped a message about commands that cannot be read', { from: nameIn(from), why: error.message })
    }
  }

  private dispatch(from: NodeId, message: Message): void {
    switch (message.type) {
      case 'requests':
        return this.intake.receive(from, message)
      case 'refusal':
        return this.forwarder.refused(message)
      case 'pause':
        return this.pauses.announced(from, message)
      case 'pauseAccepted':
        return this.pauses.accepted(from, message)
      case 'overrun':
        return this.timerJobs.noteOverrun(message)
    }
  }
}
