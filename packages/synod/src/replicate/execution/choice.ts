import { membersOf, type Logger, type Membership } from '../../core/index.ts'
import type { ExecutionSetting, Handlers, MachineState, WayOfExecution } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'
import { defaultExecutionFeature, leaderExecutionFeature } from '../upgrade/published.ts'
import type { LocalMember } from '../base/local-member.ts'
import { perMembership } from '../base/per-membership.ts'
import type { Execution } from './execution.ts'

/** Which settings, other than `all`, the members announce in their metadata. Cached. */
const publishedSettings = perMembership((membership: Membership) => {
  const features = new Set(membersOf(membership).flatMap((id) => readContact(membership.contacts[id]).features))
  return { hasLeader: features.has(leaderExecutionFeature), hasDefault: features.has(defaultExecutionFeature) }
})

interface ChoiceParts {
  readonly member: Pick<LocalMember, 'status'>
  readonly machine: Pick<MachineState, 'rules' | 'version' | 'recorder' | 'execution' | 'executionSetting'>
  /** The commands that the user's machine declares. Undefined if the machine has a single `apply` function instead. */
  readonly handlers: Handlers | undefined
  readonly log: Logger
  readonly onEveryMember: Execution
  /** Undefined if the user's machine, or the consensus engine, does not support running commands on the leader. */
  readonly onLeader: Execution | undefined
}

/**
 * Chooses where the next command or timer runs: on every member, or on the leader. "The option" in this class is the
 * machine's `execution: 'leader'`. Under the rule `leaderByDefault`, a machine with the setting `default` has it too.
 *
 * The answer can change during a deployment, so callers ask again for each command. Two members may choose differently.
 * That is safe, because the log has the last word: while it says that commands run on the leader, a command that was
 * proposed for every member is skipped, and its proposer asks again.
 */
export class ExecutionChoice {
  private readonly parts: ChoiceParts
  private hasWarned = false

  constructor(parts: ChoiceParts) {
    this.parts = parts
  }

  get current(): Execution {
    const { onEveryMember, onLeader } = this.parts
    if (onLeader !== undefined && this.isLeaderRequested && this.canVersionRunOnLeader) return onLeader

    if (this.isDefaultPending) this.warnOnce()
    return onEveryMember
  }

  /** Whether commands would run on the leader by default, if only the upgrade of Synod were finalized. */
  private get isDefaultPending(): boolean {
    const { machine } = this.parts
    return !machine.rules.leaderByDefault && machine.executionSetting() === 'default'
  }

  /**
   * Whether the log, or the option on any member, asks for commands to run on the leader.
   *
   * One member with the option decides for all. Suppose instead that each member followed only its own option during a
   * deployment. The leader runs a command, and the writes count only if the state is still the same when they reach the
   * log. Any command from a member without the option would change the state in between. The leader would have to run
   * its command again, and might never get it through.
   */
  get isLeaderRequested(): boolean {
    const { machine, handlers } = this.parts
    if (handlers === undefined) return false
    return machine.execution === 'leader' || this.hasOption || this.isOptionPublished
  }

  /**
   * The way of execution that the log should record. Undefined if it should stay as it is.
   *
   * Only an option that a member has published turns execution on the leader on, and it goes off only once all members
   * ask for that. So two leaders with different code cannot undo each other's entries.
   */
  get wanted(): WayOfExecution | undefined {
    const { member, onLeader } = this.parts
    if (this.isOptionPublished) return onLeader !== undefined && this.canVersionRunOnLeader ? 'leader' : undefined

    // The default never turns it off, even before it counts as the option. The deployment that upgrades Synod may have
    // removed `execution: 'leader'` from commands that are unfit to run on every member.
    const isDefaultPublished = publishedSettings(member.status.membership).hasDefault
    const asksForAll = this.ownSettings.every((setting) => setting === 'all')
    return asksForAll && !isDefaultPublished ? 'all' : undefined
  }

  private get isOptionPublished(): boolean {
    const { member, machine } = this.parts
    const { hasLeader, hasDefault } = publishedSettings(member.status.membership)
    return hasLeader || (hasDefault && machine.rules.leaderByDefault)
  }

  /**
   * The settings of this member's machine. Until the cluster has switched to its newest version, that of the running
   * version counts too, because that version's commands may be unfit to run on every member.
   */
  private get ownSettings(): readonly ExecutionSetting[] {
    const { machine } = this.parts
    return [machine.executionSetting(), machine.executionSetting(machine.version)]
  }

  private get hasOption(): boolean {
    const { leaderByDefault } = this.parts.machine.rules
    return this.ownSettings.some((setting) => setting === 'leader' || (setting === 'default' && leaderByDefault))
  }

  /**
   * The cluster may still run an earlier version of the user's machine. That version can run on the leader only if it
   * declares commands, and its storage can record writes, which an immutable state cannot.
   */
  private get canVersionRunOnLeader(): boolean {
    const { machine, handlers } = this.parts
    return handlers?.at(machine.version) !== undefined && machine.recorder !== undefined
  }

  private warnOnce(): void {
    if (this.hasWarned) return
    this.hasWarned = true

    this.parts.log.warn(
      'commands run on the leader once the Synod upgrade is finalized: until then, they run on every member, and ' +
        'must stay deterministic and unchanged',
    )
  }
}
