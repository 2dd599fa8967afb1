import type { Logger, NodeId } from '../../core/index.ts'
import { type MachineCode, type MachineState } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { hasDialects } from './libraries.ts'
import { isMajorityKind, maySwitch, migrationConflict, outdatedLearners } from './versions.ts'

interface SwitchConditionsParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'now' | 'electionTimeout' | 'isUnreachable'>
  readonly code: MachineCode
  readonly machine: Pick<MachineState, 'version' | 'commands' | 'refusalOfSwitch'>
  readonly log: Logger
}

/** After this many election timeouts without contact, the switch no longer waits for a non-voting member. */
const learnerTimeoutsMax = 10

/**
 * Decides whether the cluster may _switch_ to a newer version of the user's state machine, and run its migration. Each
 * member publishes in the membership which versions its code has, so most conditions are read from there.
 *
 * A `version` always refers to the user's machine. Synod itself has _releases_, and is upgraded separately.
 */
export class SwitchConditions {
  /** If the last check has found that voters have different migrations, this describes the difference. */
  migrationMismatch: string | undefined
  private readonly parts: SwitchConditionsParts
  /** When each learner that lacks the version was last reachable, or was first found to lack it. */
  private readonly learnersSeen = new Map<NodeId, number>()

  constructor(parts: SwitchConditionsParts) {
    this.parts = parts
  }

  /** Whether no command has been applied yet, so that there is no data to migrate. */
  get isNewCluster(): boolean {
    return this.parts.machine.commands === 0
  }

  /**
   * Whether all conditions for the switch hold. `kind` is how this member's code stores the state of that version, such
   * as `sqlite`.
   */
  allowSwitchTo(version: number, kind: string): boolean {
    const { membership } = this.parts.member.status

    if (this.whyMigrationIsRefused(version) !== undefined) return false
    if (this.awaitedLearners(version).length > 0) return false

    if (!this.isNewCluster && this.awaitsOneDialect) return false

    // No voter may lack the version, and a majority must be known to have it.
    if (!maySwitch(membership, version)) return false

    // Members with another kind of machine stop at the switch, so a majority must have the same kind as this member.
    if (!isMajorityKind(membership, version, kind)) return false

    return !this.checkForMismatch(version)
  }

  /**
   * The members may have versions of a library, such as SQLite, that are known to behave differently (_dialects_). They
   * could then migrate existing data to different results. Without commands, all take one member's result instead.
   */
  get awaitsOneDialect(): boolean {
    const { member, code } = this.parts
    return code.hasCommands && hasDialects(member.status.membership)
  }

  /** Returns why this member never proposes the switch to this version, or undefined if it may. */
  whyMigrationIsRefused(version: number): string | undefined {
    return this.parts.machine.refusalOfSwitch(version)
  }

  /**
   * Returns the learners that the switch must wait for, because they lack the version and would stop at it. Those that
   * have long been unreachable are left out. Updates `learnersSeen`.
   */
  awaitedLearners(version: number): NodeId[] {
    const { member } = this.parts
    const now = member.now()
    return outdatedLearners(member.status.membership, version).filter((learner) => {
      const lastSeenAt = member.isUnreachable(learner) ? (this.learnersSeen.get(learner) ?? now) : now
      this.learnersSeen.set(learner, lastSeenAt)
      return now - lastSeenAt < learnerTimeoutsMax * member.electionTimeout
    })
  }

  /** Returns whether another voter has a different migration. Remembers the difference, and logs it if it is new. */
  private checkForMismatch(version: number): boolean {
    const { member, machine, code, log } = this.parts
    const migrationMismatch = migrationConflict(member.status.membership, member.self, code, machine.version, version)
    if (migrationMismatch !== undefined && migrationMismatch !== this.migrationMismatch)
      log.error(`the cluster cannot switch to version ${version}: ${migrationMismatch}`, { version })
    this.migrationMismatch = migrationMismatch
    return migrationMismatch !== undefined
  }
}
