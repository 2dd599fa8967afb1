import { isError, membersOf, Rejected, Unknown, type Failure, type Logger, type NodeId } from '../../core/index.ts'
import { newestLevel, nextLevel, type MachineState } from '../../machine/index.ts'
import type { Alarm } from '../alarm.ts'
import { asRejected, type LocalMember } from '../local-member.ts'
import { nameIn } from '../names.ts'
import type { Signals } from '../signals.ts'
import type { Advertisement } from './advertisement.ts'
import { isHolding, levelSupport, mayRaise } from './level-support.ts'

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
    | 'greetedAsEarliest'
  >
  readonly machine: Pick<MachineState, 'level' | 'commands'>
  readonly signals: Signals
  readonly advertisement: Pick<Advertisement, 'setHolding'>
  readonly holdUpgrade: boolean
  readonly isByzantine: boolean
  /** Whether the cluster was just restored, and would repeat effect IDs at its level. */
  readonly isUrgent?: () => boolean
  readonly log: Logger
}

/** How long to wait for a member that has never published its release, in election timeouts. */
const unknownTimeout = 2

/**
 * Raises the cluster level to the highest that all members support, unless the operator holds it. The manual calls that
 * finalizing the upgrade. Every member proposes the raise, and only the first one counts.
 *
 * The _cluster level_ says which formats and rules are in force. Once it is raised, releases without it can no longer run.
 */
export class LevelRaiser {
  private readonly parts: LevelRaiserParts
  private readonly alarm: Alarm
  /** Number of calls of `finalize` in progress. */
  private requests = 0
  private isProposing = false
  private nextAttempt = -Infinity
  /** Since when a majority has been ready, and no member has been known to object. */
  private possibleSince: number | undefined
  private hasWarned = false
  private loggedObstacle: string | undefined

  constructor(parts: LevelRaiserParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())

    const { signals } = parts
    signals.statusChanged.on(this.alarm.soon)
    signals.healthChanged.on(this.alarm.soon)
    signals.raised.on((level) => this.raised(level))
    signals.inputsUsed.on(() => this.warnOfInputs())
  }

  /** Whether the cluster has the highest level of this release. */
  get isFinished(): boolean {
    return this.parts.machine.level >= newestLevel
  }

  /** Whether the level is about to be raised. Calls and migrations wait for that. */
  get isImminent(): boolean {
    return !this.isFinished && this.target > this.parts.machine.level && this.objection === undefined
  }

  /** Why the upgrade is not finalized automatically, and what to do about it. */
  get obstacle(): string | undefined {
    return this.isFinished ? undefined : (this.outdated ?? this.objection)
  }

  /** The level that the next operation would ask for. */
  private get target(): number {
    // A member that has never started does not lower the target. `dueAt` gives it a moment to start.
    const supported = this.members.map((id) => this.levelOf(id) ?? newestLevel)
    return nextLevel(this.parts.machine.level, Math.min(newestLevel, ...supported))
  }

  /** The members of both the newest and the committed membership, since a change may still be in flight. */
  private get members(): NodeId[] {
    const { membership, committedMembership } = this.parts.member.status
    return [...new Set([...membersOf(membership), ...membersOf(committedMembership)])]
  }

  /** The lowest level that the member is known to have supported lately. Undefined if it has never started. */
  private levelOf(id: NodeId): number | undefined {
    const { member } = this.parts
    if (id === member.self) return newestLevel
    // Its handshake shows the earliest release, whatever it has published before.
    if (member.greetedAsEarliest(id)) return 0

    const { membership, committedMembership } = member.status
    const levels = [membership, committedMembership].flatMap((known) => levelSupport.of(known, id) ?? [])
    return levels.length === 0 ? undefined : Math.min(...levels)
  }

  /** Describes the members that run an earlier release, if there are any. */
  private get outdated(): string | undefined {
    const outdated = this.members.filter((id) => (this.levelOf(id) ?? newestLevel) < newestLevel)
    if (outdated.length === 0) return undefined
    return `an earlier release still runs on ${names(outdated)}: upgrade Synod there`
  }

  /** Why a level that all members support is not raised automatically. */
  private get objection(): string | undefined {
    const { machine, member, holdUpgrade } = this.parts
    const { membership, committedMembership } = member.status

    const holders = new Set(
      this.members.filter((id) => isHolding(membership, id) || isHolding(committedMembership, id)),
    )
    if (holdUpgrade) holders.add(member.self)
    if (holders.size > 0)
      return `\`holdUpgrade\` is set on ${names([...holders])}: call \`finalizeUpgrade()\`, or run \`synod replicate finalize\``

    // A member that fails with this release must be able to go back. A new cluster has nothing to go back to.
    const isNew = machine.commands === 0 || this.parts.isUrgent?.() === true
    const failed = isNew ? [] : member.unhealthy()
    return failed.length === 0 ? undefined : `waiting for ${names(failed)} to be healthy`
  }

  private advance(): void {
    const { member } = this.parts
    if (this.isFinished || this.isProposing) return
    this.logObstacle()

    const due = Math.max(this.dueAt(), this.nextAttempt)
    if (member.now() >= due) void this.propose()
    else this.alarm.at(due)
  }

  /** Returns Infinity while the level cannot be raised. */
  private dueAt(): number {
    const { member } = this.parts
    const { committedMembership } = member.status
    if (!this.isImminent || !mayRaise(committedMembership, this.target)) {
      this.possibleSince = undefined
      return Infinity
    }

    this.possibleSince ??= member.now()
    const hasUnknown = this.members.some((id) => levelSupport.of(committedMembership, id) === undefined)
    return this.possibleSince + (hasUnknown ? unknownTimeout * member.electionTimeout : 0)
  }

  private async propose(): Promise<void> {
    const { member, machine } = this.parts
    const levelBefore = machine.level
    this.isProposing = true

    // Catch up with a linearizable read first. A member that lags may not know that another one has gone back to an
    // earlier release, or holds the upgrade.
    const read = await member.read(() => undefined)
    if (!isError(read) && this.dueAt() <= member.now()) await member.submit({ type: 'raise', level: this.target })

    if (machine.level === levelBefore) this.nextAttempt = member.now() + member.electionTimeout
    this.isProposing = false
    this.alarm.soon()
  }

  /**
   * Raises the level although members hold it, and returns the failure if it cannot. Under PBFT, most voters must call
   * this at the same time.
   */
  async finalize(until: number): Promise<Failure | undefined> {
    const { member, isByzantine, advertisement, holdUpgrade } = this.parts
    const read = await member.read(() => undefined)
    if (isError(read)) return asRejected(read)
    if (this.isFinished || !isByzantine || this.outdated !== undefined) return this.raiseToNewest()

    // Under PBFT, this member withdraws its hold for the duration of the call, and waits for enough voters to do the
    // same.
    this.requests++
    advertisement.setHolding(false)
    const isAgreed = (): boolean => this.isFinished || mayRaise(member.status.committedMembership, this.target)

    const hasConsent = await member.waitFor(isAgreed, until)
    const failure = hasConsent ? await this.raiseToNewest() : noMajority()

    this.requests--
    advertisement.setHolding(holdUpgrade && this.requests === 0)
    return failure
  }

  private async raiseToNewest(): Promise<Failure | undefined> {
    const { member, machine } = this.parts
    while (!this.isFinished) {
      const { outdated, target } = this
      if (outdated !== undefined) return new Rejected(`cannot finalize the upgrade: ${outdated}`, { code: 'malformed' })

      const outcome = await member.submit({ type: 'raise', level: target })
      if (isError(outcome) && machine.level < target) return outcome
    }
    return undefined
  }

  private raised(level: number): void {
    const { log, signals } = this.parts
    if (level === newestLevel)
      log.info('the Synod upgrade is finalized: members can no longer return to an earlier release', { level })
    else log.info('the cluster level was raised: members can no longer return to a release without it', { level })

    signals.progressed.emit()
  }

  private logObstacle(): void {
    const { member, log } = this.parts
    const { obstacle } = this
    if (obstacle === undefined || obstacle === this.loggedObstacle || member.status.leader === undefined) return

    this.loggedObstacle = obstacle
    log.info(`the Synod upgrade is not finalized: ${obstacle}`)
  }

  /**
   * Called when a command has used `Date` or a random function, which the release of level 0 does not replicate. It
   * only warns, because programs written for that release may read the clock just for their logs.
   */
  private warnOfInputs(): void {
    if (this.hasWarned || this.parts.machine.level > 0) return

    this.hasWarned = true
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

function names(members: readonly NodeId[]): string {
  return members.map(nameIn).toSorted().join(', ')
}
