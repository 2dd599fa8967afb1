import { isError, messageOf, present, Rejected, type Logger, type NodeId } from '../../core/index.ts'
import { databaseStorageOf, type MachineCode, type MachineState } from '../../machine/index.ts'
import type { Alarm } from '../alarm.ts'
import type { ClusterClock } from '../cluster-clock.ts'
import type { LocalMember } from '../local-member.ts'
import { nameIn } from '../names.ts'
import type { Signals } from '../signals.ts'
import type { ClusterEvent } from '../streams/event-types.ts'
import type { Advertisement } from './advertisement.ts'
import type { LevelRaiser } from './level-raiser.ts'
import { differingLibraries, hasDialects } from './libraries.ts'
import {
  blockersOf,
  isMajorityKind,
  maySwitch,
  migrationConflict,
  newestVersionOf,
  outdatedLearners,
} from './versions.ts'

interface VersionSwitchParts {
  readonly member: Pick<
    LocalMember,
    | 'self'
    | 'status'
    | 'now'
    | 'refusal'
    | 'alarm'
    | 'read'
    | 'submit'
    | 'waitFor'
    | 'electionTimeout'
    | 'isUnreachable'
  >
  readonly code: MachineCode
  readonly machine: Pick<
    MachineState,
    'version' | 'commands' | 'isSupported' | 'awaitsMigration' | 'sessions' | 'rules' | 'storage'
  >
  readonly signals: Signals
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  /** The versions to which this member has told the others that it would switch. */
  readonly advertisement: Pick<Advertisement, 'versions' | 'withdraw'>
  /** Raises the cluster level, which enables newer rules of Synod. A migration may depend on those rules. */
  readonly levelRaiser: Pick<LevelRaiser, 'isImminent'>
  readonly log: Logger
}

/** Why the cluster has not switched to a newer version: the switch is waiting, or its migration has failed. */
type Obstacle = Extract<ClusterEvent, { type: 'switch-blocked' | 'migration-failed' }>

/** The minimum interval between two proposals of the same switch. */
const retryMs = 1000
/** After this many election timeouts without contact, the switch no longer waits for a non-voting member. */
const learnerTimeoutsMax = 10

function notDeployed(version: number, members: readonly string[]): string {
  return `version ${version} is not deployed on ${members.join(', ')}`
}

/**
 * The user's state machine has numbered versions, and the whole cluster runs one of them. When all voters have been
 * deployed with a newer version, this class switches the cluster to it, which runs the version's migration. Every
 * member proposes the switch, and only the first proposal has an effect.
 *
 * A switch waits for any of the following. The first half of the class checks these conditions and proposes the switch.
 * The second half explains why a switch is waiting, for events, logs and errors.
 *
 * - A _blocker_, which is normally a voter whose code lacks the version.
 * - A non-voting member (a _learner_) whose code lacks the version, unless it has long been unreachable.
 * - Voters whose code has different migrations for the version.
 * - Members whose versions of the machine's library, such as SQLite, are known to behave differently. Such versions are
 *   called _dialects_. They could give different results for the migration.
 * - An upgrade of Synod itself, if the migration needs the newer release.
 */
export class VersionSwitch {
  private readonly parts: VersionSwitchParts
  /** Calls `advance`. */
  private readonly alarm: Alarm
  private isProposing = false
  /** The earliest time for the next proposal. */
  private nextAttempt = -Infinity
  /** When each learner that lacks the version was last reachable, or was first found to lack it. */
  private readonly learnersSeen = new Map<NodeId, number>()

  /** Set once a migration has failed. */
  private failedMigration: Obstacle | undefined
  /** If the last attempt was given up because members have different migrations, this describes the difference. */
  private migrationMismatch: string | undefined

  // What was last logged, so that the same message is not repeated.
  private loggedLibraries: string | undefined
  private loggedReason: string | undefined

  constructor(parts: VersionSwitchParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())

    const { signals } = parts
    for (const signal of [signals.statusChanged, signals.healthChanged, signals.progressed, signals.clockChecked])
      signal.on(this.alarm.soon)
    signals.migrated.on(({ version, failure }) => this.migrated(version, failure))
  }

  /** The newest version to which this member would switch. It is the newest in its code, unless a migration failed. */
  private get newestOffered(): number {
    return this.parts.advertisement.versions.at(-1) ?? 0
  }

  /** Whether no command has been applied yet, so that there is no data to migrate. */
  private get isNewCluster(): boolean {
    return this.parts.machine.commands === 0
  }

  // Switching

  /** Proposes a switch to the newest version that the members support, if there is one. */
  private advance(): void {
    const { member, machine, advertisement, levelRaiser } = this.parts
    this.logDifferingLibraries()
    this.logObstacle()

    // If the cluster level is about to be raised, that goes first, because the migration may need the newer rules.
    if (this.isProposing || levelRaiser.isImminent) return

    // A change of the membership may be in progress, so both the newest and the committed one must allow the switch.
    // `maySwitch` says that there is no blocker, and that a majority of the voters is known to have the version.
    const { membership, committedMembership } = member.status
    const version = advertisement.versions.findLast(
      (candidate) =>
        candidate > machine.version && maySwitch(membership, candidate) && maySwitch(committedMembership, candidate),
    )
    if (version === undefined) return

    if (member.now() >= this.nextAttempt) void this.propose(version)
    else this.alarm.at(this.nextAttempt)
  }

  private async propose(version: number): Promise<void> {
    const { member, machine, code, clock } = this.parts
    this.isProposing = true

    // Catch up with a linearizable read first. A member that lags has an outdated membership, and may not know that the
    // switch has happened or failed.
    const read = await member.read(() => undefined)

    const isStillWanted = version > machine.version && this.parts.advertisement.versions.includes(version)
    // A version's kind is how it stores its state, such as `sqlite`.
    const kind = present(code.kinds.get(version), 'each version has a kind')
    const isAllowed = !isError(read) && isStillWanted && this.isSafeToSwitch(version, kind)

    // The migration needs the time. `clock.read()` sets `clock.reading`, or returns false if this member's clock has to
    // be verified first.
    const awaitsClock = isAllowed && !clock.read()
    if (isAllowed && !awaitsClock) await member.submit({ type: 'upgrade', version, time: clock.reading, kind })

    this.isProposing = false
    // The signal `clockChecked` calls `advance` again once the clock is verified, so that case needs no alarm.
    if (awaitsClock) return
    this.nextAttempt = member.now() + retryMs
    this.alarm.at(this.nextAttempt)
  }

  private isSafeToSwitch(version: number, kind: string): boolean {
    const { membership } = this.parts.member.status

    if (this.whyAwaitsSynodUpgrade(version) !== undefined) return false
    if (this.awaitedLearners(version).length > 0) return false
    if (!this.isNewCluster && hasDialects(membership)) return false
    if (!maySwitch(membership, version)) return false
    // Members with another kind of machine stop at the switch, so a majority must have the same kind as this member.
    if (!isMajorityKind(membership, version, kind)) return false
    return !this.checkForMismatch(version)
  }

  /**
   * Until an upgrade of Synod is finalized, members must be able to go back to an earlier release. That release refuses
   * some SQL in migrations, so such a migration has to wait. Returns the explanation if this one does. It need not wait
   * in a new or restored cluster, which has nothing to go back to.
   */
  private whyAwaitsSynodUpgrade(version: number): string | undefined {
    const { rules, isSupported, sessions, storage } = this.parts.machine
    const isFinalized = rules.allMigrations
    // A backup has no sessions, and members open theirs only once they can run the state's version. So a state without
    // sessions, in a version that this code cannot run, has just been restored from an old backup.
    const isRestored = !isSupported && sessions.count === 0
    if (isFinalized || isRestored || this.isNewCluster) return undefined

    const isRefusedByEarlierRelease = databaseStorageOf(storage)?.needsAllMigrations(version) === true
    if (!isRefusedByEarlierRelease) return undefined
    return 'build d088bcb2 of Synod refuses its migration, so it waits until the Synod upgrade is finalized'
  }

  /**
   * Returns the learners that lack the version, except those that have long been unreachable. Updates `learnersSeen`.
   */
  private awaitedLearners(version: number): NodeId[] {
    const { member } = this.parts
    const now = member.now()
    return outdatedLearners(member.status.membership, version).filter((learner) => {
      const seen = member.isUnreachable(learner) ? (this.learnersSeen.get(learner) ?? now) : now
      this.learnersSeen.set(learner, seen)
      return now - seen < learnerTimeoutsMax * member.electionTimeout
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

  /**
   * Called when a migration has succeeded or failed. After a failure, this process no longer offers the version. The
   * switch is therefore tried again only when all voters have been restarted, presumably with a fix.
   */
  private migrated(version: number, failure: { readonly error: unknown } | undefined): void {
    const { log, machine, advertisement } = this.parts
    if (failure === undefined) return log.info('the cluster has switched to a new version', { version })

    advertisement.withdraw(version)
    const reason = messageOf(failure.error)
    this.failedMigration = { type: 'migration-failed', version, reason }
    log.error(
      `the migration to version ${version} has failed, so the cluster stays on version ${machine.version}: ` +
        'fix it, and restart every member',
      { version, ...failure },
    )
  }

  // Calls that wait for a switch

  /**
   * Whether the cluster's version lets this member serve calls. False if the state has a version that this code cannot
   * run, and while a new cluster is about to switch to this member's newest one.
   */
  get isReady(): boolean {
    const { machine, member } = this.parts
    if (!this.isNewCluster) return machine.isSupported

    // A new cluster should begin at the newest version, so calls wait for that switch. They do not wait if a blocker
    // prevents the switch, provided that this code can run the current version.
    if (machine.version >= this.newestOffered) return true
    return machine.isSupported && blockersOf(member.status.committedMembership, this.newestOffered).length > 0
  }

  /**
   * Resolves once the cluster has a version that `allows` accepts. Throws `Rejected` if it has none by the deadline.
   */
  async until(allows: (version: number) => boolean, deadline: number): Promise<void> {
    const { member, machine } = this.parts
    while (!allows(machine.version)) {
      const { version } = machine
      await member.waitFor(() => machine.version > version || this.failedMigration !== undefined, deadline)

      const hasSwitched = machine.version > version
      if (!hasSwitched) throw this.stuckAtVersion(version)
    }
  }

  // Explanations

  /** Why the cluster does not switch to the newest version in this member's own code, if a reason is known. */
  private get ownObstacle(): Obstacle | undefined {
    const { member, machine, code } = this.parts
    const version = code.versions.at(-1) ?? 0
    if (machine.version >= version) return undefined
    if (this.failedMigration !== undefined) return this.failedMigration

    const { membership } = member.status
    const members = [...blockersOf(membership, version), ...this.awaitedLearners(version)]
      .filter((candidate) => candidate !== member.self)
      .map(nameIn)

    if (members.length > 0) return { type: 'switch-blocked', version, members, reason: notDeployed(version, members) }

    const dialects = hasDialects(membership) ? differingLibraries(membership) : undefined
    const reason = this.migrationMismatch ?? dialects ?? this.whyAwaitsSynodUpgrade(version)
    return reason === undefined ? undefined : { type: 'switch-blocked', version, members, reason }
  }

  /**
   * Why the cluster does not switch, for the status and the metrics. Unlike `ownObstacle`, it also has an answer on a
   * member that still runs the old code, and knows of the newer version only because other members advertise it.
   */
  get blockedSwitch(): Obstacle | undefined {
    const { ownObstacle } = this
    if (ownObstacle !== undefined) return ownObstacle

    const { membership } = this.parts.member.status
    const version = newestVersionOf(membership)
    if (version <= this.parts.machine.version) return undefined

    const members = [...blockersOf(membership, version), ...outdatedLearners(membership, version)].map(nameIn)
    if (members.length === 0) return undefined
    return { type: 'switch-blocked', version, members, reason: notDeployed(version, members) }
  }

  /** The cluster's version, and what keeps it from the next one. */
  get events(): ClusterEvent[] {
    const { ownObstacle } = this
    const current: ClusterEvent = { type: 'version', version: this.parts.machine.version }
    return ownObstacle === undefined ? [current] : [current, ownObstacle]
  }

  /** Returns the error for a call that has waited in vain for the cluster to leave this version. */
  private stuckAtVersion(version: number): Rejected {
    const { member, code } = this.parts
    // `refusal` is set if the member has stopped.
    if (member.refusal !== undefined) return member.refusal
    if (!this.isReady) return new Rejected(this.whyNotReady(), { code: 'no-leader' })

    // If nothing is known to prevent the switch, then its proposal has not been committed, for lack of a quorum.
    const reason = this.ownObstacle?.reason
    return new Rejected(
      `the command needs version ${code.versions.at(-1)} of the machine, but the cluster still runs version ` +
        `${version}: ${reason ?? 'no quorum of the members responds'}`,
      { code: reason === undefined ? 'no-leader' : 'version-pending' },
    )
  }

  /** Explains why `isReady` is false. */
  whyNotReady(): string {
    const { newestOffered, failedMigration, ownObstacle } = this
    const { machine } = this.parts
    if (failedMigration !== undefined)
      return (
        `the migration to version ${failedMigration.version} has failed, and has changed nothing: ` +
        `${failedMigration.reason}. Fix it, or start the members with the previous code`
      )

    // `awaitsMigration` says that the cluster has data in an old version, which this code can migrate but not run.
    if (machine.awaitsMigration && ownObstacle !== undefined)
      return `this code cannot run version ${machine.version} of the machine, and its migration waits: ${ownObstacle.reason}`

    return `the cluster cannot start at version ${newestOffered}: ${this.whyCannotStartAt(newestOffered)}`
  }

  private whyCannotStartAt(version: number): string {
    const membership = this.parts.member.status.committedMembership

    const blockers = blockersOf(membership, version).map(nameIn)
    if (blockers.length > 0) return `it is not supported by ${blockers.join(', ')}`
    if (this.migrationMismatch !== undefined) return this.migrationMismatch

    const kind = this.parts.code.kinds.get(version) ?? ''
    return maySwitch(membership, version) && !isMajorityKind(membership, version, kind)
      ? `this member has a ${kind} machine, but no majority of the members does`
      : 'no quorum of the members responds'
  }

  /** Logs why the switch is waiting, whenever the reason changes. `migrated` has already logged a failed migration. */
  private logObstacle(): void {
    const obstacle = this.ownObstacle
    if (obstacle?.type !== 'switch-blocked' || obstacle.reason === this.loggedReason) return

    this.loggedReason = obstacle.reason
    this.parts.log.info(`the cluster stays on version ${this.parts.machine.version} for now: ${obstacle.reason}`)
  }

  /** Warns if the members have different versions of the machine's library, once for each such combination. */
  private logDifferingLibraries(): void {
    const membership = this.parts.member.status.committedMembership
    const before = this.loggedLibraries
    const differing = differingLibraries(membership)
    this.loggedLibraries = differing
    if (differing === undefined || differing === before) return

    const also = hasDialects(membership) ? '. Migrations wait until then' : ''
    this.parts.log.warn(`the members may compute different results until all are updated: ${differing}${also}`)
  }
}
