import { isError, Rejected, Unknown, type Failure, type Logger, type NodeId } from '../../core/index.ts'
import { firstPlainLevel, servingLevel, type MachineState } from '../../machine/index.ts'
import type { Alarm } from '../base/alarm.ts'
import { asRejected, type LocalMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import type { Advertisement } from './advertisement.ts'
import { blockersOfRaise, consents, mayRaise } from './level-support.ts'
import { MemberLevels } from './member-levels.ts'

interface LevelRaiserParts {
  readonly member: Pick<
    LocalMember,
    | 'self'
    | 'status'
    | 'now'
    | 'electionTimeout'
    | 'alarm'
    | 'read'
    | 'submit'
    | 'waitFor'
    | 'unhealthy'
    | 'isNewCluster'
  >
  readonly machine: Pick<MachineState, 'level' | 'commands' | 'isUnused'>
  readonly signals: Signals
  readonly advertisement: Pick<Advertisement, 'setHolding'>
  /** The option with which an operator prevents the automatic raise. A member that has it is said to "hold". */
  readonly holdUpgrade: boolean
  /** The level at which the upgrade is finalized. */
  readonly finalLevel: number
  readonly isByzantine: boolean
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
 *
 * No member serves below `servingLevel`, so the obstacles do not apply to the levels up to that one. Release 0.5.0
 * supports it, and follows such a raise even if it has `holdUpgrade`. Only PBFT can refuse it: see `whyCallsWait`.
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
  private loggedObstacle: string | undefined

  constructor(parts: LevelRaiserParts) {
    this.parts = parts
    this.levels = new MemberLevels(parts.member)
    this.alarm = parts.member.alarm(() => this.advance())

    const { signals } = parts
    signals.statusChanged.on(this.alarm.soon)
    signals.healthChanged.on(this.alarm.soon)
    signals.progressed.on(this.alarm.soon)
  }

  /** Whether the cluster has the highest level that its machine needs. */
  get isFinished(): boolean {
    return this.parts.machine.level >= this.parts.finalLevel
  }

  /** Whether the level must be raised, or is about to be raised automatically. Calls and migrations wait for that. */
  get isImminent(): boolean {
    return this.automaticLevel > this.parts.machine.level
  }

  /**
   * Why the cluster cannot reach `servingLevel`, and what to do about it. Under PBFT, all members judge a raise by
   * `mayRaise`, which this member cannot override.
   */
  get whyCallsWait(): string | undefined {
    const { member, machine, isByzantine } = this.parts
    if (!isByzantine || machine.level >= servingLevel) return undefined

    const membership = member.status.committedMembership
    const problem = `this release serves only from cluster level ${servingLevel}`
    const tooOld = blockersOfRaise(membership, servingLevel).filter((id) => id !== member.self)
    if (tooOld.length > 0) {
      const remedy = 'upgrade or remove that member. If fewer than 4 voters would remain, add one first'
      return `${problem}, which ${this.names(tooOld)} must support: ${remedy}`
    }

    const isHeldByEarlierRelease = (id: NodeId): boolean =>
      !consents(membership, id) && this.levels.outdated.includes(id)
    const holders = membership.voters.filter(isHeldByEarlierRelease)
    if (2 * holders.length < membership.voters.length) return undefined
    return `${problem}, but \`holdUpgrade\` is set on ${this.names(holders)}: finalize the upgrade there, or upgrade those members too`
  }

  /** Why the upgrade is not finalized automatically, and what to do about it. */
  get obstacle(): string | undefined {
    return this.isFinished ? undefined : (this.whyCallsWait ?? this.releaseObstacle ?? this.holdOrHealthObstacle)
  }

  /** The highest level that all members support, not counting those that have never started. */
  private get supportedLevel(): number {
    return Math.max(servingLevel, Math.min(this.levels.commonLevel, this.parts.finalLevel))
  }

  /** The level that the cluster should have without the operator's request. */
  private get automaticLevel(): number {
    // Calls wait for this level. A faulty member's metadata can make everyone skip a raise, and must not stop them.
    const isBlocked = this.parts.isByzantine && !this.allows(this.supportedLevel)

    const mayGoFurther = !this.isFinished && !isBlocked && this.holdOrHealthObstacle === undefined
    return mayGoFurther ? this.supportedLevel : servingLevel
  }

  /** The level to propose on the way to `level`. Under PBFT, a raise from the earlier encoding cannot skip its end. */
  private stepTo(level: number): number {
    const { machine, isByzantine } = this.parts
    return isByzantine && machine.level < firstPlainLevel ? firstPlainLevel : level
  }

  /** Whether the members allow a raise to this level. */
  private allows(level: number): boolean {
    const { member, isByzantine } = this.parts
    return (level <= servingLevel && !isByzantine) || mayRaise(member.status.committedMembership, level)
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
    // healthy. It does not wait in a new cluster, which has nothing to go back to.
    const failed = machine.commands === 0 ? [] : member.unhealthy()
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
    const target = this.stepTo(this.automaticLevel)
    if (!this.isImminent || !this.allows(target)) {
      this.possibleSince = undefined
      return Infinity
    }

    // The raise is due at once, unless some member has never started. It gets a moment to show which release it runs.
    this.possibleSince ??= member.now()
    const awaitsUnknown = target > servingLevel && this.levels.hasUnknown
    return this.possibleSince + (awaitsUnknown ? unknownMemberTimeouts * member.electionTimeout : 0)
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
      await member.submit({ type: 'raise', level: this.stepTo(this.automaticLevel) })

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
    const isAgreed = (): boolean => this.isFinished || this.allows(this.stepTo(this.supportedLevel))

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
      const { releaseObstacle } = this
      const target = this.stepTo(this.supportedLevel)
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
    const { member, machine, signals } = this.parts
    // A new cluster raises its level too, also if it begins with imported or restored data. That is not an upgrade,
    // unless something has held it back.
    const isFounding = machine.isUnused || (member.isNewCluster && this.loggedObstacle === undefined)
    if (!isFounding) this.logRaise(level)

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
    const { member, machine, log } = this.parts
    // The other obstacles do not keep the cluster from `servingLevel`.
    const obstacle = machine.level < servingLevel ? this.whyCallsWait : this.obstacle
    const isNew = obstacle !== undefined && obstacle !== this.loggedObstacle
    if (!isNew || member.status.leader === undefined) return

    this.loggedObstacle = obstacle
    log.info(`the Synod upgrade is not finalized: ${obstacle}`)
  }
}

/** The outcome is unknown, because another member may still act on this member's consent before it is withdrawn. */
function noMajority(): Unknown {
  return new Unknown('the upgrade was not finalized in time: with pbft, most voters must ask for it at the same time', {
    code: 'timeout',
  })
}
