import { isError } from '../../core/index.ts'
import type { CommandOperation, MachineState, Operation } from '../../machine/index.ts'
import type { ClusterClock } from '../cluster-clock.ts'
import type { LocalMember } from '../local-member.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import type { Execution, SentCommand } from './execution.ts'

interface OnEveryMemberParts {
  readonly member: Pick<LocalMember, 'status' | 'send' | 'isQueued' | 'submit'>
  readonly machine: Pick<MachineState, 'rules' | 'version'>
  readonly clock: Pick<ClusterClock, 'reading'>
}

/** Puts the commands themselves into the log, so that every member runs them. */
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
   * Fires up to `count` due timers, with one operation each. Resolves with false if any operation has failed.
   *
   * The operation names no timer: each member takes the earliest one that is due at the operation's time, so a repeated
   * or late operation is harmless.
   */
  async fire(count: number): Promise<boolean> {
    const operation = this.fireOperation()

    const results = await Promise.all(Array.from({ length: count }, async () => this.parts.member.submit(operation)))
    return !results.some((result) => isError(result))
  }

  private fireOperation(): Operation {
    const { member, machine, clock } = this.parts
    // `isAmongDialects` records that the members' libraries are known to behave differently. The storage then rejects
    // a command whose result would differ between them.
    const fields = { time: clock.reading, isAmongDialects: hasDialects(member.status.membership) }

    // The older operation, `fire`, is used until the cluster's level has the rule `keptTimers`.
    if (!machine.rules.keptTimers) return { type: 'fire', ...fields }
    return { type: 'fireInVersion', version: machine.version, ...fields }
  }
}
