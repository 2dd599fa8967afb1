import { membersOf, type Logger, type Membership } from '../../core/index.ts'
import type { Handlers, MachineState } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'
import { leaderExecutionFeature } from '../leader/published.ts'
import type { LocalMember } from '../local-member.ts'
import { perMembership } from '../upgrade/per-membership.ts'
import type { Execution } from './execution.ts'

/** Whether any member has published that its machine has `execution: 'leader'`. */
const isPublished = perMembership((membership: Membership) =>
  membersOf(membership).some((id) => readContact(membership.contacts[id]).features.includes(leaderExecutionFeature)),
)

interface ChoiceParts {
  readonly member: Pick<LocalMember, 'status'>
  readonly machine: Pick<MachineState, 'rules' | 'version' | 'commands' | 'recorder'>
  readonly handlers: Handlers | undefined
  readonly holdUpgrade: boolean
  readonly log: Logger
  readonly onEveryMember: Execution
  /** Undefined if this machine or this engine cannot run commands on the leader. */
  readonly onLeader: Execution | undefined
}

/**
 * Chooses where the next command or timer runs: on the leader, or on every member. The proposer and the timers ask it
 * each time. Safety does not depend on all members choosing alike.
 */
export class ExecutionChoice {
  private readonly parts: ChoiceParts
  private hasWarned = false

  constructor(parts: ChoiceParts) {
    this.parts = parts
  }

  get current(): Execution {
    const { machine, handlers, holdUpgrade, onEveryMember, onLeader } = this.parts
    if (onLeader === undefined || !this.isOnLeader || !this.isPossible) return onEveryMember

    // Running on the leader needs a cluster level with the rule `runs`. Until the cluster has it, there are two cases:
    //
    // - One deployment brings both this release and the option. Commands have run on every member so far, and keep
    //   doing so.
    // - The cluster is new, or its upgrade is held. Its commands may be unfit to run on every member, so they go to
    //   `onLeader`, where they wait for the level.
    //
    // The hold counts only on a member that has the option itself. Another is yet to be deployed, which may end its
    // hold.
    const isHeld = holdUpgrade && handlers?.runsOnLeader === true
    const isUpgrading = !machine.rules.runs && machine.commands > 0 && !isHeld
    if (!isUpgrading) return onLeader

    this.warnOnce()
    return onEveryMember
  }

  /**
   * Whether commands are to run on the leader. One member with the option is enough. A command that runs on every
   * member invalidates the results that the leader has in flight, so members that chose for themselves could starve the
   * leader during a deployment.
   */
  get isOnLeader(): boolean {
    const { member, handlers } = this.parts
    return handlers !== undefined && (handlers.runsOnLeader || isPublished(member.status.membership))
  }

  /** False while the cluster runs an earlier version of the machine that has an `apply`, or an immutable state. */
  private get isPossible(): boolean {
    const { machine, handlers } = this.parts
    return handlers?.at(machine.version) !== undefined && machine.recorder !== undefined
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
