import { isError, present, Rejected, type Failure, type Logger, type NodeId } from '../core/index.ts'
import { databaseStorageOf, type MachineCode, type MachineState } from '../machine/index.ts'
import type { ClusterClock } from './cluster-clock.ts'
import type { ClusterEvent } from './events.ts'
import {
  blockersOf,
  differingLibraries,
  hasDialects,
  isMajorityKind,
  maySwitch,
  migrationConflict,
  newestVersionOf,
  outdatedLearners,
} from './features.ts'
import type { LocalMember } from './local-member.ts'
import { nameIn } from './names.ts'

interface UpgradesParts {
  readonly member: Pick<
    LocalMember,
    | 'self'
    | 'status'
    | 'now'
    | 'refusal'
    | 'enter'
    | 'read'
    | 'submit'
    | 'waitFor'
    | 'checkWaits'
    | 'electionTimeout'
    | 'isUnreachable'
  >
  readonly code: MachineCode
  readonly state: Pick<MachineState, 'version' | 'commands' | 'isSupported' | 'isFinalized' | 'storage'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  /** Whether the other initial members have yet to accept this one. */
  readonly isJoining: () => boolean
  /** Whether the Synod upgrade is about to be finalized. A migration or a first command may depend on that. */
  readonly awaitsFinalization: () => boolean
  /** Publishes the versions that this member supports. */
  readonly advertise: (versions: readonly number[]) => void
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

/** Proposes the switch to the newest version that all voters support. Every member does; only the first one counts. */
export class Upgrades {
  private readonly parts: UpgradesParts
  /** Why the last attempt to switch was given up, if the members have different migrations. */
  private conflict: string | undefined
  /** The versions that this member would switch to, and the list that it has published. */
  private offered: readonly number[]
  private published: readonly number[]
  private nextAttempt = -Infinity
  private libraries: string | undefined
  private isProposing = false
  private failure: Obstacle | undefined
  private loggedReason: string | undefined
  /** When each outdated non-voting member was last reachable, or first found to be outdated. */
  private readonly learnersSeen = new Map<NodeId, number>()

  constructor(parts: UpgradesParts) {
    this.parts = parts
    this.published = this.offered = parts.code.versions
  }

  /** The time to send with a command. At version 0 there is none, since earlier releases could not read it. */
  timestamp(): number | undefined {
    return this.parts.state.version === 0 ? undefined : this.parts.clock.reading
  }

  /** False while a new cluster has yet to choose its first version, or to migrate its backup. Calls wait until then. */
  get isReady(): boolean {
    const { state, member } = this.parts
    const newest = this.offered.at(-1) ?? 0
    if (state.commands === 0 && this.parts.awaitsFinalization()) return false
    if (state.commands > 0) return state.isSupported
    if (state.version >= newest) return true
    return state.isSupported && blockersOf(member.status.committedMembership, newest).length > 0
  }

  /** Resolves once `isReady` is true, or with the reason why it is not. */
  async ready(until: number): Promise<Failure | undefined> {
    const { member } = this.parts
    const isReady = await member.waitFor(() => this.isReady, until)
    return member.refusal ?? (isReady ? undefined : this.notReady())
  }

  /** Resolves once the cluster has a version that `allows` accepts. Throws `Rejected` if it has none at `until`. */
  async until(allows: (version: number) => boolean, until: number): Promise<void> {
    const { member, state, code } = this.parts
    while (!allows(state.version)) {
      const { version } = state
      await member.waitFor(() => state.version > version || this.failure !== undefined, until)
      if (state.version > version) continue
      const reason = this.obstacle?.reason
      if (member.refusal !== undefined || !this.isReady) throw member.refusal ?? this.notReady()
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
  migrated(version: number, failure: { readonly error: unknown } | undefined): void {
    const { log, state } = this.parts
    if (failure === undefined) return log.info('the cluster has switched to a new version', { version })
    this.offered = this.offered.filter((one) => one < version)
    const reason = isError(failure.error) ? failure.error.message : String(failure.error)
    this.failure = { type: 'migration-failed', version, reason }
    log.error(
      `the migration to version ${version} has failed, so the cluster stays on version ${state.version}: ` +
        'fix it, and restart every member',
      { version, ...failure },
    )
  }

  /** The cluster's version, and what keeps it from the next one. */
  get events(): ClusterEvent[] {
    const { obstacle } = this
    return [{ type: 'version', version: this.parts.state.version }, ...(obstacle === undefined ? [] : [obstacle])]
  }

  /** The switch that has failed or is waiting, even if only other members have the new code. */
  get blockedSwitch(): Obstacle | undefined {
    const { obstacle } = this
    const { membership } = this.parts.member.status
    const version = newestVersionOf(membership)
    if (obstacle !== undefined || version <= this.parts.state.version) return obstacle
    const members = [...blockersOf(membership, version), ...outdatedLearners(membership, version)].map(nameIn)
    if (members.length === 0) return undefined
    return { type: 'switch-blocked', version, members, reason: notDeployed(version, members) }
  }

  /** Why the cluster does not switch to this member's newest version, if a reason is known. */
  private get obstacle(): Obstacle | undefined {
    const { member, state, code } = this.parts
    const version = code.versions.at(-1) ?? 0
    if (state.version >= version) return undefined
    if (this.failure !== undefined) return this.failure
    const { membership } = member.status
    const members = [...blockersOf(membership, version), ...this.awaitedLearners(version)]
      .filter((one) => one !== member.self)
      .map(nameIn)
    const libraries = hasDialects(membership) ? differingLibraries(membership) : undefined
    const reason =
      members.length > 0
        ? notDeployed(version, members)
        : (this.conflict ?? libraries ?? this.whyNotBeforeFinalization(version))
    return reason === undefined ? undefined : { type: 'switch-blocked', version, members, reason }
  }

  /** A member must be able to go back to the earlier release, unless the cluster has yet to serve its first call. */
  private whyNotBeforeFinalization(version: number): string | undefined {
    const { isFinalized, isSupported, commands, storage } = this.parts.state
    return !isFinalized &&
      isSupported &&
      commands > 0 &&
      databaseStorageOf(storage)?.needsFinalization(version) === true
      ? 'build d088bcb2 of Synod refuses its migration, so it waits until the Synod upgrade is finalized'
      : undefined
  }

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
    this.parts.log.info(`the cluster stays on version ${this.parts.state.version} for now: ${obstacle.reason}`)
  }

  /** Called periodically, outside the member. */
  advance(): void {
    const { member, state, advertise } = this.parts
    const { offered } = this
    if (offered !== this.published) member.enter(() => advertise(offered))
    this.published = offered
    this.reportLibraries()
    this.logObstacle()
    if (this.isProposing || member.now() < this.nextAttempt || this.parts.awaitsFinalization()) return
    const { membership, committedMembership } = member.status
    const version = offered.findLast(
      (one) => one > state.version && maySwitch(membership, one) && maySwitch(committedMembership, one),
    )
    if (version !== undefined) void this.propose(version)
  }

  private reportLibraries(): void {
    const membership = this.parts.member.status.committedMembership
    const [before, differing] = [this.libraries, differingLibraries(membership)]
    this.libraries = differing
    if (differing === undefined || differing === before) return
    const also = hasDialects(membership) ? '. Migrations wait until then' : ''
    this.parts.log.warn(`the members may compute different results until all are updated: ${differing}${also}`)
  }

  private async propose(version: number): Promise<void> {
    const { member, state, code, clock } = this.parts
    this.isProposing = true
    // A member that lags has an outdated membership, and may not know that the switch has happened or failed.
    const read = await member.read(() => undefined)
    const isDue = version > state.version && this.offered.includes(version)
    const { membership } = member.status
    const kind = present(code.kinds.get(version), 'each version has a kind')
    const isAllowed =
      !isError(read) &&
      isDue &&
      this.whyNotBeforeFinalization(version) === undefined &&
      this.awaitedLearners(version).length === 0 &&
      (state.commands === 0 || !hasDialects(membership)) &&
      maySwitch(membership, version) &&
      isMajorityKind(membership, version, kind) &&
      !this.hasConflict(version)
    const awaitsClock = isAllowed && !clock.read()
    if (isAllowed && !awaitsClock) await member.submit({ type: 'upgrade', version, time: clock.reading, kind })
    if (!awaitsClock) this.nextAttempt = member.now() + retryMs
    this.isProposing = false
    member.checkWaits()
  }

  private hasConflict(version: number): boolean {
    const { member, state, code, log } = this.parts
    const conflict = migrationConflict(member.status.membership, member.self, code, state.version, version)
    if (conflict !== undefined && conflict !== this.conflict)
      log.error(`the cluster cannot switch to version ${version}: ${conflict}`, { version })
    this.conflict = conflict
    return conflict !== undefined
  }

  private whyWithoutBlockers(version: number): string {
    if (this.conflict !== undefined) return this.conflict
    const { committedMembership: membership } = this.parts.member.status
    const kind = this.parts.code.kinds.get(version) ?? ''
    return maySwitch(membership, version) && !isMajorityKind(membership, version, kind)
      ? `this member has a ${kind} machine, but no majority of the members does`
      : 'no quorum of the members responds'
  }

  private notReady(): Rejected {
    const newest = this.offered.at(-1) ?? 0
    const { status } = this.parts.member
    if (this.parts.isJoining())
      return new Rejected(
        `a new cluster starts once all of its initial members (${status.membership.voters.join(', ')}) have connected ` +
          'to each other: start those that are missing, with the same `members`',
        { code: 'no-leader' },
      )
    if (this.failure !== undefined)
      return new Rejected(`the cluster cannot start from its backup: ${this.failure.reason}`, { code: 'no-leader' })
    if (newest === 0) return new Rejected('no quorum of the members responds', { code: 'no-leader' })
    const names = blockersOf(status.committedMembership, newest).map(nameIn)
    const why = names.length > 0 ? `it is not supported by ${names.join(', ')}` : this.whyWithoutBlockers(newest)
    return new Rejected(`the cluster cannot start at version ${newest}: ${why}`, { code: 'no-leader' })
  }
}
