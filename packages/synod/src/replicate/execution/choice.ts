import { membersOf, type Logger, type Membership } from '../../core/index.ts'
import type { Handlers, MachineState } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'
import { leaderExecutionFeature } from '../leader/published.ts'
import type { LocalMember } from '../local-member.ts'
import { perMembership } from '../upgrade/per-membership.ts'
import type { Execution } from './execution.ts'

/** Whether any member announces, in its metadata, that its machine has the option `execution: 'leader'`. */
const anyMemberHasOption = perMembership((membership: Membership) =>
  membersOf(membership).some((id) => readContact(membership.contacts[id]).features.includes(leaderExecutionFeature)),
)

interface ChoiceParts {
  readonly member: Pick<LocalMember, 'status'>
  readonly machine: Pick<MachineState, 'rules' | 'version' | 'commands' | 'recorder'>
  /** The commands that the user's machine declares. Undefined if the machine has a single `apply` function instead. */
  readonly handlers: Handlers | undefined
  /** The option with which an operator postpones finalizing a Synod upgrade. */
  readonly holdUpgrade: boolean
  readonly log: Logger
  readonly onEveryMember: Execution
  /** Undefined if the user's machine, or the consensus engine, does not support running commands on the leader. */
  readonly onLeader: Execution | undefined
}

/**
 * Chooses where the next command or timer runs. By default, every member runs it. With the machine option
 * `execution: 'leader'`, only the leader does, and the others apply its writes.
 *
 * The answer can change during a deployment, so callers ask again for each command. It is safe for two members to
 * choose differently.
 */
export class ExecutionChoice {
  private readonly parts: ChoiceParts
  private hasWarned = false

  constructor(parts: ChoiceParts) {
    this.parts = parts
  }

  get current(): Execution {
    const { onEveryMember, onLeader } = this.parts
    if (onLeader === undefined || !this.isOnLeader || !this.canVersionRunOnLeader) return onEveryMember
    if (!this.mustKeepRunningEverywhere) return onLeader

    this.warnOnce()
    return onEveryMember
  }

  /**
   * Whether the option asks for commands to run on the leader, on this member or on any other.
   *
   * One member with the option decides for all. Suppose that each member followed only its own option during a
   * deployment. Every command from a member without the option would change the state under the leader, and invalidate
   * the results that the leader has not committed yet. The leader might then never get a command through.
   */
  get isOnLeader(): boolean {
    const { member, handlers } = this.parts
    return handlers !== undefined && (handlers.runsOnLeader || anyMemberHasOption(member.status.membership))
  }

  /**
   * The cluster may still run an earlier version of the user's machine. That version can run on the leader only if it
   * declares commands, and its storage can record writes, which an immutable state cannot.
   */
  private get canVersionRunOnLeader(): boolean {
    const { machine, handlers } = this.parts
    return handlers?.at(machine.version) !== undefined && machine.recorder !== undefined
  }

  /**
   * Commands can run on the leader only after the Synod upgrade is finalized, which sets `rules.runs`. Until then:
   *
   * - If one deployment has brought both this release and the option, the commands have run on every member so far.
   *   They keep doing so, and the result is true.
   * - If the cluster is new, or the operator holds the upgrade, the commands may be unfit to run on every member. The
   *   result is false, so they go to `onLeader`, which keeps them waiting for the upgrade.
   */
  private get mustKeepRunningEverywhere(): boolean {
    const { machine, handlers, holdUpgrade } = this.parts

    // A member without the option is still to be redeployed, and that may remove its hold. So its hold does not count.
    const isHeld = holdUpgrade && handlers?.runsOnLeader === true
    return !machine.rules.runs && machine.commands > 0 && !isHeld
  }

  private warnOnce(): void {
    if (this.hasWarned) return
    this.hasWarned = true

    this.parts.log.warn(
      "`execution: 'leader'` takes effect once the Synod upgrade is finalized: until then, commands run on every " +
        'member, and must stay deterministic and unchanged',
    )
  }
}
