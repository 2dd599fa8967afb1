import { isError, membersOf, Rejected, Unknown, type Failure, type Logger, type NodeId } from '../core/index.ts'
import type { MachineState } from '../machine/index.ts'
import { mayFinalize, upgradeStagesOf, type UpgradeStage } from './features.ts'
import { asRejected, type LocalMember } from './local-member.ts'
import { nameIn } from './names.ts'

interface FinalizationParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'electionTimeout' | 'read' | 'submit' | 'waitFor' | 'checkWaits'
  >
  readonly state: Pick<MachineState, 'isFinalized' | 'commands'>
  readonly holdUpgrade: boolean
  readonly isByzantine: boolean
  /** Returns the members that are down or unhealthy. */
  readonly unhealthy: () => readonly NodeId[]
  /** Whether a connected peer runs an earlier release. Its handshake shows that before its metadata does. */
  readonly greetedAsOutdated: (peer: NodeId) => boolean
  /** Publishes this member's features, after `isHolding` has changed. */
  readonly advertise: () => void
  readonly log: Logger
}

/** How long to wait for a member that has never published its release, in election timeouts. */
const unknownTimeout = 2

/** Finalizes the upgrade from build d088bcb2. Every member proposes that; only the first one counts. */
export class Finalization {
  private readonly parts: FinalizationParts
  /** Number of calls of `finalize` in progress. */
  private requests = 0
  private isProposing = false
  private nextAttempt = -Infinity
  /** Since when a majority has been ready, and no member has been known to object. */
  private possibleSince: number | undefined
  private hasWarned = false
  private loggedObstacle: string | undefined

  constructor(parts: FinalizationParts) {
    this.parts = parts
  }

  get isHolding(): boolean {
    return this.parts.holdUpgrade && this.requests === 0
  }

  /** Whether the upgrade is about to be finalized. Commands and migrations wait for that. */
  get isImminent(): boolean {
    return !this.parts.state.isFinalized && this.obstacle === undefined
  }

  /** Why the upgrade is not finalized automatically, and what to do about it. */
  get obstacle(): string | undefined {
    const { state, member, unhealthy } = this.parts
    if (state.isFinalized) return undefined
    const { outdated } = this
    if (outdated !== undefined) return outdated
    const holders = new Set([...this.membersAt('holding'), ...(this.parts.holdUpgrade ? [member.self] : [])])
    if (holders.size > 0)
      return `\`holdUpgrade\` is set on ${names([...holders])}: call \`finalizeUpgrade()\`, or run \`synod replicate finalize\``
    // A member that fails with this release must be able to go back. A new cluster has nothing to go back to.
    const failed = state.commands === 0 ? [] : unhealthy()
    return failed.length === 0 ? undefined : `waiting for ${names(failed)} to be healthy`
  }

  private get outdated(): string | undefined {
    const { member, greetedAsOutdated } = this.parts
    const found = new Set([
      ...this.membersAt('outdated'),
      ...membersOf(member.status.membership).filter(greetedAsOutdated),
    ])
    const members = [...found].filter((id) => id !== member.self)
    return members.length === 0 ? undefined : `an earlier release still runs on ${names(members)}: upgrade Synod there`
  }

  private membersAt(stage: UpgradeStage): NodeId[] {
    const { membership, committedMembership } = this.parts.member.status
    const found = [membership, committedMembership].flatMap((one) =>
      membersOf(one).filter((id) => upgradeStagesOf(one).get(id) === stage),
    )
    return [...new Set(found)]
  }

  /** Programs written for d088bcb2 may read the clock for their logs, so this cannot reject the command. */
  inputsUsed(): void {
    if (this.hasWarned || this.parts.state.isFinalized) return
    this.hasWarned = true
    this.parts.log.warn(
      'a command has used `Date` or a random function, which build d088bcb2 of Synod does not replicate. If it stores ' +
        'the result, members cannot go back despite `holdUpgrade`: use `context.now` and `context.random()`',
    )
  }

  /** Called periodically, outside the member. */
  advance(): void {
    const { state, member, log } = this.parts
    if (state.isFinalized) return
    const { obstacle } = this
    if (obstacle !== undefined && obstacle !== this.loggedObstacle && member.status.leader !== undefined) {
      this.loggedObstacle = obstacle
      log.info(`the Synod upgrade is not finalized: ${obstacle}`)
    }
    if (this.isDue() && !this.isProposing && member.now() >= this.nextAttempt) void this.propose()
  }

  private isDue(): boolean {
    const { member } = this.parts
    if (!this.isImminent || !mayFinalize(member.status.committedMembership)) {
      this.possibleSince = undefined
      return false
    }
    this.possibleSince ??= member.now()
    const hasWaited = member.now() >= this.possibleSince + unknownTimeout * member.electionTimeout
    return hasWaited || this.membersAt('unknown').length === 0
  }

  private async propose(): Promise<void> {
    const { member } = this.parts
    this.isProposing = true
    // A member that lags may not know that another one has gone back, or holds the upgrade.
    const read = await member.read(() => undefined)
    if (!isError(read) && this.isDue()) await member.submit({ type: 'finalize' })
    this.nextAttempt = member.now() + member.electionTimeout
    this.isProposing = false
    member.checkWaits()
  }

  /** Finalizes the upgrade although members hold it. Under PBFT, most voters must call this at the same time. */
  async finalize(until: number): Promise<Failure | undefined> {
    const { member, state, isByzantine, advertise } = this.parts
    const read = await member.read(() => undefined)
    if (isError(read)) return asRejected(read)
    if (state.isFinalized || !isByzantine || this.outdated !== undefined) return this.submit()
    this.requests++
    advertise()
    const isAgreed = (): boolean => state.isFinalized || mayFinalize(member.status.committedMembership)
    const failure = (await member.waitFor(isAgreed, until)) ? await this.submit() : noMajority()
    this.requests--
    advertise()
    return failure
  }

  private async submit(): Promise<Failure | undefined> {
    const { member, state } = this.parts
    if (state.isFinalized) return undefined
    const { outdated } = this
    if (outdated !== undefined) return new Rejected(`cannot finalize the upgrade: ${outdated}`, { code: 'malformed' })
    const outcome = await member.submit({ type: 'finalize' })
    return isError(outcome) && !this.parts.state.isFinalized ? outcome : undefined
  }
}

/** Another member may still act on this member's consent, before it is withdrawn. */
function noMajority(): Unknown {
  return new Unknown('the upgrade was not finalized in time: with pbft, most voters must ask for it at the same time', {
    code: 'timeout',
  })
}

function names(members: readonly NodeId[]): string {
  return members.map(nameIn).toSorted().join(', ')
}
