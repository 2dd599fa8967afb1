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

type Obstacle = Extract<ClusterEvent, { type: 'switch-blocked' | 'migration-failed' }>

/** The minimum interval between two proposals of the same switch. */
const retryMs = 1000
/** After this many election timeouts without contact, the switch no longer waits for a non-voting member. */
const learnerTimeout = 10

function notDeployed(version: number, members: readonly string[]): string {
  return `version ${version} is not deployed on ${members.join(', ')}`
}

/**
 * The user's state machine has numbered versions, and the whole cluster runs one of them. When all voters have been
 * deployed with a newer version, this class switches the cluster to it, which runs the version's migration. Every
 * member proposes the switch, and only the first proposal has an effect.
 *
 * The class also explains why a switch is waiting, for events, logs and errors. A _blocker_ is a member that prevents
 * the switch because it lacks the version. A _learner_ is a non-voting member.
 */
export class VersionSwitch {
  private readonly parts: VersionSwitchParts
  /** If the last attempt was given up because members have different migrations, this describes the difference. */
  private migrationMismatch: string | undefined
  private readonly alarm: Alarm
  /** The earliest time for the next proposal. */
  private nextAttempt = -Infinity
  /** The members' differing libraries, as they were last logged. */
  private loggedLibraries: string | undefined
  private isProposing = false
  /** Set once a migration has failed. */
  private failure: Obstacle | undefined
  private loggedReason: string | undefined
  /** When each outdated non-voting member was last reachable, or first found to be outdated. */
  private readonly learnersSeen = new Map<NodeId, number>()

  constructor(parts: VersionSwitchParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())

    const { signals } = parts
    for (const signal of [signals.statusChanged, signals.healthChanged, signals.progressed, signals.clockChecked])
      signal.on(this.alarm.soon)
    signals.migrated.on(({ version, failure }) => this.migrated(version, failure))
  }

  /** The newest version to which this member would switch. */
  private get newestOffered(): number {
    return this.parts.advertisement.versions.at(-1) ?? 0
  }

  /**
   * Whether the cluster's version lets this member serve calls. False if the state has a version that this code cannot
   * run, and while a new cluster is about to switch to this member's newest one.
   */
  get isReady(): boolean {
    const { machine, member } = this.parts
    const isNewCluster = machine.commands === 0
    if (!isNewCluster) return machine.isSupported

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
      await member.waitFor(() => machine.version > version || this.failure !== undefined, deadline)

      const hasSwitched = machine.version > version
      if (!hasSwitched) throw this.stuckAtVersion(version)
    }
  }

  /** Returns the error for a call that has waited in vain for the cluster to leave this version. */
  private stuckAtVersion(version: number): Rejected {
    const { member, code } = this.parts
    // `refusal` is set if the member has stopped.
    if (member.refusal !== undefined) return member.refusal
    if (!this.isReady) return new Rejected(this.whyNotReady(), { code: 'no-leader' })

    const reason = this.obstacle?.reason
    return new Rejected(
      `the command needs version ${code.versions.at(-1)} of the machine, but the cluster still runs version ` +
        `${version}: ${reason ?? 'no quorum of the members responds'}`,
      { code: reason === undefined ? 'no-leader' : 'version-pending' },
    )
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
    this.failure = { type: 'migration-failed', version, reason }
    log.error(
      `the migration to version ${version} has failed, so the cluster stays on version ${machine.version}: ` +
        'fix it, and restart every member',
      { version, ...failure },
    )
  }

  /** The cluster's version, and what keeps it from the next one. */
  get events(): ClusterEvent[] {
    const { obstacle } = this
    return [{ type: 'version', version: this.parts.machine.version }, ...(obstacle === undefined ? [] : [obstacle])]
  }

  /** Like `obstacle`, but it also reports a waiting switch to a version that only other members have so far. */
  get blockedSwitch(): Obstacle | undefined {
    const { obstacle } = this
    const { membership } = this.parts.member.status
    const version = newestVersionOf(membership)
    if (obstacle !== undefined || version <= this.parts.machine.version) return obstacle

    const members = [...blockersOf(membership, version), ...outdatedLearners(membership, version)].map(nameIn)
    if (members.length === 0) return undefined
    return { type: 'switch-blocked', version, members, reason: notDeployed(version, members) }
  }

  /** Why the cluster does not switch to this member's newest version, if a reason is known. */
  private get obstacle(): Obstacle | undefined {
    const { member, machine, code } = this.parts
    const version = code.versions.at(-1) ?? 0
    if (machine.version >= version) return undefined
    if (this.failure !== undefined) return this.failure

    const { membership } = member.status
    const members = [...blockersOf(membership, version), ...this.awaitedLearners(version)]
      .filter((candidate) => candidate !== member.self)
      .map(nameIn)

    // `hasDialects`: the members' SQLite versions behave differently, so the migration could give different results.
    const libraries = hasDialects(membership) ? differingLibraries(membership) : undefined
    const reason =
      members.length > 0
        ? notDeployed(version, members)
        : (this.migrationMismatch ?? libraries ?? this.whyAwaitsSynodUpgrade(version))
    return reason === undefined ? undefined : { type: 'switch-blocked', version, members, reason }
  }

  /**
   * Until the Synod upgrade is finalized, members must be able to go back to an earlier release, and that release
   * refuses some migrations. Such a migration has to wait, and this returns the explanation. It need not wait in a new
   * or restored cluster, which has nothing to go back to.
   */
  private whyAwaitsSynodUpgrade(version: number): string | undefined {
    const { rules, isSupported, sessions, commands, storage } = this.parts.machine
    // After a restore from a backup with an older version, no member has been able to open a session yet.
    const isRestored = !isSupported && sessions.count === 0
    if (rules.allMigrations || isRestored || commands === 0) return undefined
    if (databaseStorageOf(storage)?.needsAllMigrations(version) !== true) return undefined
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
      return now - seen < learnerTimeout * member.electionTimeout
    })
  }

  private logObstacle(): void {
    const { obstacle } = this
    if (obstacle?.type !== 'switch-blocked' || obstacle.reason === this.loggedReason) return

    this.loggedReason = obstacle.reason
    this.parts.log.info(`the cluster stays on version ${this.parts.machine.version} for now: ${obstacle.reason}`)
  }

  /** Proposes a switch to the newest version that the members support, if there is one. */
  private advance(): void {
    const { member, machine, advertisement, levelRaiser } = this.parts
    this.reportLibraries()
    this.logObstacle()
    if (this.isProposing || levelRaiser.isImminent) return

    // A change of the membership may be in progress, so both the newest and the committed one must allow the switch.
    const { membership, committedMembership } = member.status
    const version = advertisement.versions.findLast(
      (candidate) =>
        candidate > machine.version && maySwitch(membership, candidate) && maySwitch(committedMembership, candidate),
    )
    if (version === undefined) return

    if (member.now() >= this.nextAttempt) void this.propose(version)
    else this.alarm.at(this.nextAttempt)
  }

  /** Warns if the members have different versions of the machine's library, once for each such combination. */
  private reportLibraries(): void {
    const membership = this.parts.member.status.committedMembership
    const before = this.loggedLibraries
    const differing = differingLibraries(membership)
    this.loggedLibraries = differing
    if (differing === undefined || differing === before) return

    const also = hasDialects(membership) ? '. Migrations wait until then' : ''
    this.parts.log.warn(`the members may compute different results until all are updated: ${differing}${also}`)
  }

  private async propose(version: number): Promise<void> {
    const { member, machine, code, clock } = this.parts
    this.isProposing = true

    // Catch up with a linearizable read first. A member that lags has an outdated membership, and may not know that the
    // switch has happened or failed.
    const read = await member.read(() => undefined)

    const isStillWanted = version > machine.version && this.parts.advertisement.versions.includes(version)
    const kind = present(code.kinds.get(version), 'each version has a kind')
    const isAllowed = !isError(read) && isStillWanted && this.isSafeToSwitch(version, kind)

    // The migration needs the time. `clock.read()` returns false if the clock has to be verified first.
    const awaitsClock = isAllowed && !clock.read()
    if (isAllowed && !awaitsClock) await member.submit({ type: 'upgrade', version, time: clock.reading, kind })

    this.isProposing = false
    // The end of the clock's verification calls `advance` again, so that case needs no alarm.
    if (awaitsClock) return
    this.nextAttempt = member.now() + retryMs
    this.alarm.at(this.nextAttempt)
  }

  /** `kind` is how the version stores its state, such as `sqlite`. */
  private isSafeToSwitch(version: number, kind: string): boolean {
    const { member, machine } = this.parts
    const { membership } = member.status

    if (this.whyAwaitsSynodUpgrade(version) !== undefined) return false
    if (this.awaitedLearners(version).length > 0) return false
    // Different SQLite versions could migrate the data differently. A new cluster has no data yet.
    if (machine.commands > 0 && hasDialects(membership)) return false

    return (
      maySwitch(membership, version) && isMajorityKind(membership, version, kind) && !this.checkForMismatch(version)
    )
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

  /** Explains why a new cluster does not start at a version, although no member lacks it. */
  private whyWithoutBlockers(version: number): string {
    if (this.migrationMismatch !== undefined) return this.migrationMismatch
    const { committedMembership: membership } = this.parts.member.status
    const kind = this.parts.code.kinds.get(version) ?? ''
    return maySwitch(membership, version) && !isMajorityKind(membership, version, kind)
      ? `this member has a ${kind} machine, but no majority of the members does`
      : 'no quorum of the members responds'
  }

  /** Explains why `isReady` is false. */
  whyNotReady(): string {
    const { newestOffered: newest, failure, obstacle } = this
    const { machine } = this.parts
    if (failure !== undefined)
      return (
        `the migration to version ${failure.version} has failed, and has changed nothing: ${failure.reason}. Fix it, ` +
        'or start the members with the previous code'
      )
    if (machine.awaitsMigration && obstacle !== undefined)
      return `this code cannot run version ${machine.version} of the machine, and its migration waits: ${obstacle.reason}`

    const names = blockersOf(this.parts.member.status.committedMembership, newest).map(nameIn)
    const why = names.length > 0 ? `it is not supported by ${names.join(', ')}` : this.whyWithoutBlockers(newest)
    return `the cluster cannot start at version ${newest}: ${why}`
  }
}
