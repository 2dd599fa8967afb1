import { isError, messageOf, present, Rejected, type Logger } from '../../core/index.ts'
import type { MachineCode, MachineState, WayOfExecution } from '../../machine/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import { commandLagMaxMs, type TimeRefresher } from '../base/time-refresher.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ClusterEvent } from '../base/event-types.ts'
import type { Advertisement } from './advertisement.ts'
import type { LevelRaiser } from './level-raiser.ts'
import { SwitchConditions } from './switch-conditions.ts'
import { SwitchObstacles, type Obstacle } from './switch-obstacles.ts'
import { blockersOf, maySwitch } from './versions.ts'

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
    | 'version'
    | 'commands'
    | 'isSupported'
    | 'awaitsMigration'
    | 'rules'
    | 'execution'
    | 'executionSetting'
    | 'refusalOfSwitch'
  >
  readonly signals: Signals
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly timeRefresher: Pick<TimeRefresher, 'isRecent'>
  readonly advertisement: Pick<Advertisement, 'versions' | 'withdraw'>
  /** Raises the cluster level, which enables newer rules of Synod. A migration may depend on those rules. */
  readonly levelRaiser: Pick<LevelRaiser, 'isImminent'>
  readonly log: Logger
}

/** The minimum interval between two proposals of the same switch. */
const retryMs = 1000

/**
 * The user's state machine has numbered versions, and the whole cluster runs one of them. When all voters have been
 * deployed with a newer version, this class switches the cluster to it, which runs the version's migration. Every
 * member proposes the switch, and only the first proposal has an effect.
 *
 * `SwitchConditions` decides whether a switch is safe, and `SwitchObstacles` explains why one is waiting. The most
 * common reason is a _blocker_: a voter whose code lacks the version.
 */
export class VersionSwitch {
  private readonly parts: VersionSwitchParts
  private readonly conditions: SwitchConditions
  private readonly obstacles: SwitchObstacles
  private readonly alarm: Alarm
  private isProposing = false
  /** The earliest time for the next proposal. */
  private nextAttempt = -Infinity
  /** When the next proposal began to wait for the time. Undefined if it is not waiting. */
  private awaitsTimeSince: number | undefined

  constructor(parts: VersionSwitchParts) {
    this.parts = parts
    this.conditions = new SwitchConditions(parts)
    this.obstacles = new SwitchObstacles(parts, this.conditions)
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

  // Switching

  /** Proposes a switch to the newest version that the members support, if there is one. */
  private advance(): void {
    const { member, machine, advertisement, levelRaiser } = this.parts
    this.obstacles.logDifferingLibraries()
    this.obstacles.logObstacle()

    // Make one proposal at a time. Also wait for an imminent raise of the cluster level, because the migration may need
    // the newer rules.
    if (this.isProposing || levelRaiser.isImminent) return

    // A change of the membership may be in progress, so both the newest and the committed one must allow the switch.
    const { membership, committedMembership } = member.status
    const version = advertisement.versions.findLast(
      (candidate) =>
        candidate > machine.version && maySwitch(membership, candidate) && maySwitch(committedMembership, candidate),
    )
    if (version === undefined) {
      this.awaitsTimeSince = undefined
      return
    }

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
    const isAllowed = !isError(read) && isStillWanted && this.conditions.allowSwitchTo(version, kind)

    const awaitsClock = isAllowed && !this.readTime()
    if (!awaitsClock) this.awaitsTimeSince = undefined
    if (isAllowed && !awaitsClock) {
      const execution = this.executionAt(version)
      await member.submit({ type: 'upgrade', version, time: clock.reading, kind, execution })
    }

    this.isProposing = false
    // The signal `clockChecked` calls `advance` again once the clock is verified, so that case needs no alarm.
    if (awaitsClock) return
    this.nextAttempt = member.now() + retryMs
    this.alarm.at(this.nextAttempt)
  }

  /** Updates `clock.reading`. Returns false if the switch must wait for the voters' clocks. */
  private readTime(): boolean {
    const { member, machine, clock, timeRefresher } = this.parts
    this.awaitsTimeSince ??= member.now()

    // Before the first command, no migration runs that could see the time.
    return clock.read() && (machine.commands === 0 || timeRefresher.isRecent(this.awaitsTimeSince, commandLagMaxMs))
  }

  /** Returns the way of execution that a switch to this version must record, or undefined if it need not record any. */
  private executionAt(version: number): WayOfExecution | undefined {
    const { machine } = this.parts
    const setting = machine.executionSetting(version)
    if (setting === 'default' && !machine.rules.leaderByDefault) return undefined
    if (setting !== 'all') return 'leader'
    return machine.execution === 'leader' ? 'all' : undefined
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
    this.obstacles.failedMigration = { type: 'migration-failed', version, reason }
    log.error(
      `the migration to version ${version} has failed, so the cluster stays on version ${machine.version}: ` +
        'fix it, and restart every member',
      { version, ...failure },
    )
  }

  // Calls that wait for a switch

  /**
   * Whether the cluster's version lets this member serve calls. False if the state has a version that this code cannot
   * run. Also false while a _new_ cluster, which has applied no command yet, is about to switch to our newest version.
   */
  get isReady(): boolean {
    const { machine, member } = this.parts
    if (!this.conditions.isNewCluster) return machine.isSupported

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
      await member.waitFor(() => machine.version > version || this.obstacles.failedMigration !== undefined, deadline)

      const hasSwitched = machine.version > version
      if (!hasSwitched) throw this.stuckAtVersion(version)
    }
  }

  // Explanations

  /**
   * Why the cluster does not switch, for the status and the metrics. `toOwnVersion` concerns the newest version in this
   * member's code. A member with old code has no such obstacle, so it reports what blocks its peers' newest version.
   */
  get blockedSwitch(): Obstacle | undefined {
    return this.obstacles.toOwnVersion ?? this.obstacles.toAdvertisedVersion
  }

  /** The cluster's version, and what keeps it from the next one. */
  get events(): ClusterEvent[] {
    const obstacle = this.obstacles.toOwnVersion
    const current: ClusterEvent = { type: 'version', version: this.parts.machine.version }
    return obstacle === undefined ? [current] : [current, obstacle]
  }

  /** Returns the error for a call that has waited in vain for the cluster to leave this version. */
  private stuckAtVersion(version: number): Rejected {
    const { member, code } = this.parts
    if (member.refusal !== undefined) return member.refusal
    if (!this.isReady) return new Rejected(this.whyNotReady(), { code: 'no-leader' })

    // If nothing is known to prevent the switch, then its proposal has not been committed, for lack of a quorum.
    const reason = this.obstacles.toOwnVersion?.reason
    return new Rejected(
      `the command needs version ${code.versions.at(-1)} of the machine, but the cluster still runs version ` +
        `${version}: ${reason ?? 'no quorum of the members responds'}`,
      { code: reason === undefined ? 'no-leader' : 'version-pending' },
    )
  }

  /** Explains why `isReady` is false. */
  whyNotReady(): string {
    return this.obstacles.whyCallsWaitFor(this.newestOffered)
  }
}
