import type { Logger } from '../../core/index.ts'
import type { MachineCode, MachineState } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { ClusterEvent } from '../base/event-types.ts'
import { differingLibraries } from './libraries.ts'
import type { SwitchConditions } from './switch-conditions.ts'
import { blockersOf, isMajorityKind, maySwitch, newestVersionOf, outdatedLearners } from './versions.ts'

interface SwitchObstaclesParts {
  readonly member: Pick<LocalMember, 'self' | 'status'>
  readonly code: MachineCode
  readonly machine: Pick<MachineState, 'version' | 'awaitsMigration'>
  readonly log: Logger
}

/** Why the cluster has not switched to a newer version: the switch is waiting, or its migration has failed. */
export type Obstacle = Extract<ClusterEvent, { type: 'switch-blocked' | 'migration-failed' }>

/**
 * Explains why the cluster has not switched to a newer version of the user's state machine, for events, logs and
 * errors. `SwitchConditions` makes the decision itself.
 *
 * Each member _advertises_ in the membership which versions its code has. A _blocker_ is a member that prevents the
 * switch, normally a voter whose code lacks the version.
 *
 * `status.membership` is the newest membership, which `SwitchConditions` checks. `VersionSwitch` requires that
 * `status.committedMembership` allows the switch too. The two differ only while a membership change is uncommitted.
 */
export class SwitchObstacles {
  /** The owner sets this once a migration has failed. */
  failedMigration: Obstacle | undefined
  private readonly parts: SwitchObstaclesParts
  private readonly conditions: SwitchConditions

  // What was last logged, so that the same message is not repeated.
  private loggedLibraries: string | undefined
  private loggedReason: string | undefined

  constructor(parts: SwitchObstaclesParts, conditions: SwitchConditions) {
    this.parts = parts
    this.conditions = conditions
  }

  /** Why the cluster does not switch to the newest version in this member's own code, if a reason is known. */
  get toOwnVersion(): Obstacle | undefined {
    const { conditions } = this
    const { member, machine, code } = this.parts
    const version = code.versions.at(-1) ?? 0
    if (machine.version >= version) return undefined
    if (this.failedMigration !== undefined) return this.failedMigration

    // The switch waits for the blockers, and for learners that lack the version and have not long been unreachable.
    const { membership } = member.status
    const members = [...blockersOf(membership, version), ...conditions.awaitedLearners(version)]
      .filter((candidate) => candidate !== member.self)
      .map((id) => nameOf(id, membership))
    if (members.length > 0) return this.notDeployed(version, members)

    // No member blocks the switch. It may still have to wait because the migration is refused, because the voters have
    // different migrations, because their libraries are different dialects, or because the migration needs an upgrade
    // of Synod itself. Each of these is a text if it applies, and otherwise undefined.
    const dialectMismatch = conditions.awaitsOneDialect ? differingLibraries(membership) : undefined
    const reason = conditions.whyMigrationIsRefused(version) ?? conditions.migrationMismatch ?? dialectMismatch
    return reason === undefined ? undefined : { type: 'switch-blocked', version, members, reason }
  }

  /**
   * Why the cluster does not switch to the newest version that any member advertises, if some members lack it. Unlike
   * `toOwnVersion`, this also finds the obstacle on a member that still runs the old code.
   */
  get toAdvertisedVersion(): Obstacle | undefined {
    const { membership } = this.parts.member.status
    const version = newestVersionOf(membership)
    if (version <= this.parts.machine.version) return undefined

    const members = [...blockersOf(membership, version), ...outdatedLearners(membership, version)].map((id) =>
      nameOf(id, membership),
    )
    return members.length === 0 ? undefined : this.notDeployed(version, members)
  }

  private notDeployed(version: number, members: readonly string[]): Obstacle {
    const reason = `version ${version} is not deployed on ${members.join(', ')}`
    return { type: 'switch-blocked', version, members, reason }
  }

  /** Explains why this member cannot serve calls until the cluster has switched to `version`. */
  whyCallsWaitFor(version: number): string {
    const { failedMigration, toOwnVersion: obstacle } = this
    const { machine } = this.parts
    if (failedMigration !== undefined)
      return (
        `the migration to version ${failedMigration.version} has failed, and has changed nothing: ` +
        `${failedMigration.reason}. Fix it, or start the members with the previous code`
      )

    if (machine.awaitsMigration && obstacle !== undefined)
      return `this code cannot run version ${machine.version} of the machine, and its migration waits: ${obstacle.reason}`

    return `the cluster cannot start at version ${version}: ${this.whyCannotStartAt(version)}`
  }

  private whyCannotStartAt(version: number): string {
    const membership = this.parts.member.status.committedMembership

    const blockers = blockersOf(membership, version).map((id) => nameOf(id, membership))
    if (blockers.length > 0) return `it is not supported by ${blockers.join(', ')}`

    const migrationProblem = this.conditions.whyMigrationIsRefused(version) ?? this.conditions.migrationMismatch
    if (migrationProblem !== undefined) return migrationProblem

    // There are no blockers here, so `maySwitch` only tests whether a majority has the version. That majority may still
    // have another _kind_ of machine than this member, which is how it stores its state, such as `sqlite`. Otherwise,
    // the only explanation left is a missing quorum.
    const kind = this.parts.code.kinds.get(version) ?? ''
    return maySwitch(membership, version) && !isMajorityKind(membership, version, kind)
      ? `this member has a ${kind} machine, but no majority of the members does`
      : 'no quorum of the members responds'
  }

  /** Logs why the switch is waiting, whenever the reason changes. A failed migration was logged when it failed. */
  logObstacle(): void {
    const obstacle = this.toOwnVersion
    if (obstacle?.type !== 'switch-blocked' || obstacle.reason === this.loggedReason) return

    this.loggedReason = obstacle.reason
    const { log, machine } = this.parts

    // Waiting does not help against a refused migration.
    const isRefused = obstacle.reason === this.conditions.whyMigrationIsRefused(obstacle.version)
    log[isRefused ? 'error' : 'info'](`the cluster stays on version ${machine.version} for now: ${obstacle.reason}`)
  }

  /** Warns if the members have different versions of the machine's library, once for each such combination. */
  logDifferingLibraries(): void {
    // Without commands, no member computes what another has computed.
    if (!this.parts.code.hasCommands) return

    const membership = this.parts.member.status.committedMembership
    const lastLogged = this.loggedLibraries
    const difference = differingLibraries(membership)
    this.loggedLibraries = difference
    if (difference === undefined || difference === lastLogged) return

    const migrationNote = this.conditions.awaitsOneDialect ? '. Migrations wait until then' : ''
    this.parts.log.warn(
      `the members may compute different results until all are updated: ${difference}${migrationNote}`,
    )
  }
}
