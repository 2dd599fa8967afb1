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
  readonly advertisement: Pick<Advertisement, 'versions' | 'withdraw'>
  /** A migration may depend on the level, so it waits for a raise that is about to happen. */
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
 * Switches the cluster to the newest version of the user's machine that all voters support, which runs its migration.
 * Every member proposes the switch, and only the first proposal counts. This class also explains why a switch is waiting,
 * for events, logs and errors.
 */
export class VersionSwitch {
  private readonly parts: VersionSwitchParts
  /** Why the last attempt to switch was given up, if the members have different migrations. */
  private conflict: string | undefined
  private readonly alarm: Alarm
  /** The earliest time for the next proposal. */
  private nextAttempt = -Infinity
  /** The members' differing libraries, as they were last logged. */
  private libraries: string | undefined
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
  private get newest(): number {
    return this.parts.advertisement.versions.at(-1) ?? 0
  }

  /**
   * Whether the cluster's version lets this member serve calls. False if the state has a version that this code cannot
   * run, and while a new cluster is about to switch to this member's newest one.
   */
  get isReady(): boolean {
    const { machine, member } = this.parts
    if (machine.commands > 0) return machine.isSupported
    // The cluster has no commands yet. It waits for the switch, unless a _blocker_, a member without the version,
    // prevents it.
    if (machine.version >= this.newest) return true
    return machine.isSupported && blockersOf(member.status.committedMembership, this.newest).length > 0
  }

  /** Resolves once the cluster has a version that `allows` accepts. Throws `Rejected` if it has none at `until`. */
  async until(allows: (version: number) => boolean, until: number): Promise<void> {
    const { member, machine, code } = this.parts
    while (!allows(machine.version)) {
      const { version } = machine
      await member.waitFor(() => machine.version > version || this.failure !== undefined, until)
      if (machine.version > version) continue

      if (member.refusal !== undefined) throw member.refusal
      if (!this.isReady) throw new Rejected(this.whyNotReady(), { code: 'no-leader' })
      const reason = this.obstacle?.reason
      throw new Rejected(
        `the command needs version ${code.versions.at(-1)} of the machine, but the cluster still runs version ` +
          `${version}: ${reason ?? 'no quorum of the members responds'}`,
        { code: reason === undefined ? 'no-leader' : 'version-pending' },
      )
    }
  }

  /**
   * Called inside the member. After a failure, this process no longer offers the version. The switch is therefore tried
   * again only when all voters have been restarted, presumably with a fix.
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

  /** The switch that has failed or is waiting, even if only other members have the new code. */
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

    // With _dialects_, the members run different versions of SQLite, and a migration could give different results.
    const libraries = hasDialects(membership) ? differingLibraries(membership) : undefined
    const reason =
      members.length > 0
        ? notDeployed(version, members)
        : (this.conflict ?? libraries ?? this.whyNotAtThisLevel(version))
    return reason === undefined ? undefined : { type: 'switch-blocked', version, members, reason }
  }

  /**
   * Returns why a migration must wait for a higher cluster level, if it must. At a low level, a member must be able to
   * go back to a release that refuses some migrations. A new or restored cluster has nothing to go back to.
   */
  private whyNotAtThisLevel(version: number): string | undefined {
    const { rules, isSupported, sessions, commands, storage } = this.parts.machine
    const isRestored = !isSupported && sessions.count === 0
    if (rules.allMigrations || isRestored || commands === 0) return undefined
    if (databaseStorageOf(storage)?.needsAllMigrations(version) !== true) return undefined
    return 'build d088bcb2 of Synod refuses its migration, so it waits until the Synod upgrade is finalized'
  }

  /** Returns the non-voting members that lack the version, except those that have been unreachable for long. */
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

  private advance(): void {
    const { member, machine, advertisement, levelRaiser } = this.parts
    this.reportLibraries()
    this.logObstacle()
    if (this.isProposing || levelRaiser.isImminent) return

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
    const before = this.libraries
    const differing = differingLibraries(membership)
    this.libraries = differing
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

    const isDue = version > machine.version && this.parts.advertisement.versions.includes(version)
    const { membership } = member.status
    const kind = present(code.kinds.get(version), 'each version has a kind')
    const isAllowed =
      !isError(read) &&
      isDue &&
      this.whyNotAtThisLevel(version) === undefined &&
      this.awaitedLearners(version).length === 0 &&
      (machine.commands === 0 || !hasDialects(membership)) &&
      maySwitch(membership, version) &&
      isMajorityKind(membership, version, kind) &&
      !this.hasConflict(version)

    const awaitsClock = isAllowed && !clock.read()
    if (isAllowed && !awaitsClock) await member.submit({ type: 'upgrade', version, time: clock.reading, kind })

    this.isProposing = false
    // The end of the clock's check calls `advance` again.
    if (awaitsClock) return
    this.nextAttempt = member.now() + retryMs
    this.alarm.at(this.nextAttempt)
  }

  /** Whether another voter has a different migration. Logs each new conflict. */
  private hasConflict(version: number): boolean {
    const { member, machine, code, log } = this.parts
    const conflict = migrationConflict(member.status.membership, member.self, code, machine.version, version)
    if (conflict !== undefined && conflict !== this.conflict)
      log.error(`the cluster cannot switch to version ${version}: ${conflict}`, { version })
    this.conflict = conflict
    return conflict !== undefined
  }

  /** Explains why a new cluster does not start at a version, although no member lacks it. */
  private whyWithoutBlockers(version: number): string {
    if (this.conflict !== undefined) return this.conflict
    const { committedMembership: membership } = this.parts.member.status
    const kind = this.parts.code.kinds.get(version) ?? ''
    return maySwitch(membership, version) && !isMajorityKind(membership, version, kind)
      ? `this member has a ${kind} machine, but no majority of the members does`
      : 'no quorum of the members responds'
  }

  /** Explains why `isReady` is false. */
  whyNotReady(): string {
    const { newest, failure, obstacle } = this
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
