import { isError, Rejected, Unknown, type Failure, type Logger, type NodeId } from '../../core/index.ts'
import { nextLevel, type MachineState } from '../../machine/index.ts'
import type { Alarm } from '../base/alarm.ts'
import { asRejected, type LocalMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import type { Advertisement } from './advertisement.ts'
import { mayRaise } from './level-support.ts'
import { MemberLevels } from './member-levels.ts'

interface LevelRaiserParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'electionTimeout' | 'alarm' | 'read' | 'submit' | 'waitFor' | 'unhealthy'
  >
  readonly machine: Pick<MachineState, 'level' | 'commands' | 'isUnused'>
  readonly signals: Signals
  readonly advertisement: Pick<Advertisement, 'setHolding'>
  /** The option with which an operator prevents the automatic raise. A member that has it is said to "hold". */
  readonly holdUpgrade: boolean
  /** The level at which the upgrade is finalized. */
  readonly finalLevel: number
  readonly isByzantine: boolean
  /**
   * Whether the raise cannot wait for unhealthy members. That is the case after a restore from a backup, when the
   * cluster would reuse the IDs of earlier effects at its current level.
   */
  readonly isUrgent?: () => boolean
  readonly log: Logger
}

/**
 * How many election timeouts the raise waits for a member that has never started, and whose release is thus unknown.
 */
const unknownMemberTimeouts = 2

/**
 * The _cluster level_ is a number that says which of Synod's formats and rules are in force. After an upgrade of Synod,
 * the level stays where it was at first, so members can still go back to the earlier release. Raising the level ends
 * that possibility, and the manual calls it _finalizing_ the upgrade.
 *
 * This class raises the level to the highest that all members support. Every member proposes the raise, and only the
 * first proposal has an effect. Three _obstacles_ can keep the level from reaching that of this release:
 *
 * 1. A member still runs an earlier release.
 * 2. A member holds the upgrade, because the operator has set `holdUpgrade` on it.
 * 3. A member is unhealthy.
 *
 * Without an obstacle, the raise is automatic: `advance` waits until it is due, and then calls `propose`. The operator
 * can override the last two obstacles by calling `finalize`.
 */
export class LevelRaiser {
  private readonly parts: LevelRaiserParts
  private readonly levels: MemberLevels
  private readonly alarm: Alarm
  /** Number of calls of `finalize` in progress. */
  private finalizeCalls = 0
  private isProposing = false
  /** The earliest time for the next proposal, after one that had no effect. */
  private nextAttempt = -Infinity
  /** Since when nothing has stood in the way of a raise. Undefined while something does. */
  private possibleSince: number | undefined
  private hasWarnedOfClockOrRandom = false
  private loggedObstacle: string | undefined

  constructor(parts: LevelRaiserParts) {
    this.parts = parts
    this.levels = new MemberLevels(parts.member)
    this.alarm = parts.member.alarm(() => this.advance())

    const { signals } = parts
    signals.statusChanged.on(this.alarm.soon)
    signals.healthChanged.on(this.alarm.soon)
  }

  /** Whether the cluster has the highest level that its machine needs. */
  get isFinished(): boolean {
    return this.parts.machine.level >= this.parts.finalLevel
  }

  /** Whether the level is about to be raised automatically. Calls and migrations wait for that. */
  get isImminent(): boolean {
    return !this.isFinished && this.target > this.parts.machine.level && this.holdOrHealthObstacle === undefined
  }

  /** Why the upgrade is not finalized automatically, and what to do about it. */
  get obstacle(): string | undefined {
    return this.isFinished ? undefined : (this.releaseObstacle ?? this.holdOrHealthObstacle)
  }

  /**
   * The level to propose next. A raise is possible only if this is above the current level.
   *
   * It is normally the highest level that all members support, not counting those that have never started. But one
   * raise cannot go past level 2 from below. So from level 1 to level 4, for example, `nextLevel` returns 2 first.
   */
  private get target(): number {
    const { machine, finalLevel } = this.parts
    return nextLevel(machine.level, Math.min(this.levels.commonLevel, finalLevel))
  }

  /** Describes obstacle 1, members with an earlier release, if there are any. */
  private get releaseObstacle(): string | undefined {
    const { outdated } = this.levels
    if (outdated.length === 0) return undefined
    return `an earlier release still runs on ${this.names(outdated)}: upgrade Synod there`
  }

  /** Describes obstacle 2 or 3, members that hold the upgrade or are unhealthy, if there are any. */
  private get holdOrHealthObstacle(): string | undefined {
    const { machine, member, holdUpgrade } = this.parts

    const holders = new Set(this.levels.holders)
    if (holdUpgrade) holders.add(member.self)
    if (holders.size > 0)
      return `\`holdUpgrade\` is set on ${this.names([...holders])}: call \`finalizeUpgrade()\`, or run \`synod replicate finalize\``

    // If a member fails with this release, the operator must be able to go back, so the raise waits for all to be
    // healthy. It does not wait in a new cluster, which has nothing to go back to, nor if it is urgent.
    const skipsHealthCheck = machine.commands === 0 || this.parts.isUrgent?.() === true
    const failed = skipsHealthCheck ? [] : member.unhealthy()
    return failed.length === 0 ? undefined : `waiting for ${this.names(failed)} to be healthy`
  }

  private names(members: readonly NodeId[]): string {
    const { membership } = this.parts.member.status
    return members
      .map((id) => nameOf(id, membership))
      .toSorted()
      .join(', ')
  }

  /** Runs when the cluster's status or health has changed. Proposes the raise if it is due, or else sets the alarm. */
  private advance(): void {
    const { member } = this.parts
    if (this.isFinished || this.isProposing) return
    this.logObstacle()

    const due = Math.max(this.updateDueTime(), this.nextAttempt)
    if (member.now() >= due) void this.propose()
    else this.alarm.at(due)
  }

  /** Notes since when the raise has been possible, and returns the time to propose it, or Infinity if it is not. */
  private updateDueTime(): number {
    const { member } = this.parts
    const { committedMembership } = member.status
    if (!this.isImminent || !mayRaise(committedMembership, this.target)) {
      this.possibleSince = undefined
      return Infinity
    }

    // The raise is due at once, unless some member has never started. It gets a moment to show which release it runs.
    this.possibleSince ??= member.now()
    return this.possibleSince + (this.levels.hasUnknown ? unknownMemberTimeouts * member.electionTimeout : 0)
  }

  /** Submits the automatic raise. If that has no effect, the next attempt waits for an election timeout. */
  private async propose(): Promise<void> {
    const { member, machine } = this.parts
    const levelBefore = machine.level
    this.isProposing = true

    // Catch up with a linearizable read first. A member that lags may not know that another one has gone back to an
    // earlier release, or holds the upgrade. The read only waits, so its callback takes nothing from the state.
    const read = await member.read(() => undefined)
    if (!isError(read) && this.updateDueTime() <= member.now())
      await member.submit({ type: 'raise', level: this.target })

    if (machine.level === levelBefore) this.nextAttempt = member.now() + member.electionTimeout
    this.isProposing = false
    this.alarm.soon()
  }

  /**
   * Raises the level on the operator's request, even if members hold it. Returns the failure, or undefined on success.
   * Under PBFT, most voters must call this at the same time, and each waits for the others until the time `until`.
   */
  async finalize(until: number): Promise<Failure | undefined> {
    const { member, isByzantine, advertisement, holdUpgrade } = this.parts
    const read = await member.read(() => undefined)
    if (isError(read)) return asRejected(read)

    // Without PBFT, one member may decide alone. `raiseToNewest` also handles the cases in which there is nothing to
    // agree on: the level is raised already, or an outdated member prevents the raise.
    if (this.isFinished || !isByzantine || this.releaseObstacle !== undefined) return this.raiseToNewest()

    // Under PBFT, this member suspends its hold for the duration of the call, and waits for most voters to do the same.
    this.finalizeCalls++
    advertisement.setHolding(false)
    const isAgreed = (): boolean => this.isFinished || mayRaise(member.status.committedMembership, this.target)

    const hasConsent = await member.waitFor(isAgreed, until)
    const failure = hasConsent ? await this.raiseToNewest() : noMajority()

    // The hold returns when the last concurrent call ends.
    this.finalizeCalls--
    advertisement.setHolding(holdUpgrade && this.finalizeCalls === 0)
    return failure
  }

  /** Raises the level step by step, since one operation cannot always reach the newest. Returns the failure, if any. */
  private async raiseToNewest(): Promise<Failure | undefined> {
    const { member, machine } = this.parts
    while (!this.isFinished) {
      const { releaseObstacle, target } = this
      if (releaseObstacle !== undefined)
        return new Rejected(`cannot finalize the upgrade: ${releaseObstacle}`, { code: 'malformed' })

      const outcome = await member.submit({ type: 'raise', level: target })
      // A failed operation does not matter if another member's raise has reached the target.
      if (isError(outcome) && machine.level < target) return outcome
    }
    return undefined
  }

  /** Called when the machine has applied a raise. */
  announceRaise(level: number): void {
    const { machine, signals } = this.parts
    // A new cluster raises its level too, but that is not an upgrade.
    if (!machine.isUnused) this.logRaise(level)

    // Calls may have been waiting for the raise.
    signals.progressed.emit()
  }

  private logRaise(level: number): void {
    const { log, finalLevel } = this.parts
    // In a JSON log, `level` is the severity.
    const fields = { clusterLevel: level }

    if (level === finalLevel)
      log.info('the Synod upgrade is finalized: members can no longer return to an earlier release', fields)
    else log.info('the cluster level was raised: members can no longer return to a release without it', fields)
  }

  private logObstacle(): void {
    const { member, log } = this.parts
    const { obstacle } = this
    const isNew = obstacle !== undefined && obstacle !== this.loggedObstacle
    if (!isNew || member.status.leader === undefined) return

    this.loggedObstacle = obstacle
    log.info(`the Synod upgrade is not finalized: ${obstacle}`)
  }

  /**
   * Called when a command has used `Date` or a random function. This release gives all members the same values, but the
   * release of level 0 does not, so going back to it may be unsafe. That is only a warning, because programs written
   * for that release may read the clock just for their logs.
   */
  warnOfClockOrRandom(): void {
    if (this.hasWarnedOfClockOrRandom || this.parts.machine.level > 0) return

    this.hasWarnedOfClockOrRandom = true
    this.parts.log.warn(
      'a command has used `Date` or a random function, which build d088bcb2 of Synod does not replicate. If it stores ' +
        'the result, members cannot go back despite `holdUpgrade`: use `context.now` and `context.random()`',
    )
  }
}

/** The outcome is unknown, because another member may still act on this member's consent before it is withdrawn. */
function noMajority(): Unknown {
  return new Unknown('the upgrade was not finalized in time: with pbft, most voters must ask for it at the same time', {
    code: 'timeout',
  })
}
