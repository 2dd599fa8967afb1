import { isError } from '../../core/index.ts'
import type { CommandOperation, MachineState, Operation } from '../../machine/index.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import type { LocalMember } from '../base/local-member.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import type { Execution, SentCommand } from './execution.ts'

interface OnEveryMemberParts {
  readonly member: Pick<LocalMember, 'status' | 'send' | 'isQueued' | 'submit'>
  readonly machine: Pick<MachineState, 'version'>
  readonly clock: Pick<ClusterClock, 'reading'>
}

/** The default way to run commands: the commands themselves go into the log, and every member runs them. */
export class OnEveryMember implements Execution {
  private readonly parts: OnEveryMemberParts

  constructor(parts: OnEveryMemberParts) {
    this.parts = parts
  }

  send(command: CommandOperation, sent: SentCommand): number {
    return this.parts.member.send(command, sent)
  }

  isQueued(sent: SentCommand): boolean {
    return this.parts.member.isQueued(sent)
  }

  /**
   * Each timer takes one operation in the log. The operation names no timer: each member takes the earliest one that is
   * due at the operation's time, so a repeated or late operation is harmless.
   */
  async fire(count: number): Promise<boolean> {
    const operation = this.fireOperation()

    const results = await Promise.all(Array.from({ length: count }, async () => this.parts.member.submit(operation)))
    return !results.some((result) => isError(result))
  }

  private fireOperation(): Operation {
    const { member, machine, clock } = this.parts

    const isAmongDialects = hasDialects(member.status.membership)
    const fields = { time: clock.reading, isAmongDialects }

    // Before the operation is applied, the cluster may switch to a version of the machine that lacks the timer's
    // command. `fireInVersion` guards against that: it does nothing if the version has changed.
    return { type: 'fireInVersion', version: machine.version, ...fields }
  }
}
