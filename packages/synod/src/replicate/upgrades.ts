import { present, Rejected, type Failure, type Logger, type Membership } from '../core/index.ts'
import type { ReplicatedMachine } from '../machine/index.ts'
import type { ClusterClock } from './cluster-clock.ts'
import type { MemberCalls, MemberHost } from './member-calls.ts'
import { migrationConflict } from './migration-texts.ts'
import { nameIn } from './names.ts'
import { blockersOf, differingLibraries, hasDialects, isMajorityKind, maySwitch } from './version-support.ts'

export interface UpgradesParts {
  readonly host: MemberHost
  readonly machine: Pick<
    ReplicatedMachine<unknown, unknown, unknown>,
    'version' | 'versions' | 'kinds' | 'migrations' | 'commands' | 'isSupported'
  >
  /** Publishes the versions that this member supports. */
  readonly advertise: (versions: readonly number[]) => void
  readonly log: Logger
}

/** The minimum interval between two proposals of the same switch. */
const retryMs = 1000

/** Proposes the switch to the newest version that all voters support. Every member does; only the first one counts. */
export class Upgrades {
  private readonly parts: UpgradesParts
  private readonly calls: MemberCalls
  private readonly clock: ClusterClock
  /** Why the last attempt to switch was given up, if the members have different migrations. */
  private conflict: string | undefined
  /** The versions that this member would switch to, and the list that it has published. */
  private offered: readonly number[]
  private published: readonly number[]
  private nextAttempt = -Infinity
  private libraries: { readonly of: Membership; readonly differing: string | undefined } | undefined
  private isProposing = false
  private readonly waiting = new Set<{ readonly until: number; readonly resolve: (failure?: Failure) => void }>()

  constructor(parts: UpgradesParts, calls: MemberCalls, clock: ClusterClock) {
    this.clock = clock
    this.parts = parts
    this.calls = calls
    this.published = this.offered = parts.machine.versions
  }

  /** The time to send with a command. At version 0 there is none, since earlier releases could not read it. */
  timestamp(): number | undefined {
    return this.parts.machine.version === 0 ? undefined : this.clock.reading
  }

  /** False while a new cluster has yet to choose its first version. Calls wait, so that they never see an older one. */
  get isReady(): boolean {
    const { machine, host } = this.parts
    const newest = this.offered.at(-1) ?? 0
    if (machine.commands > 0 || machine.version >= newest) return true
    return machine.isSupported && blockersOf(host.member.status.committedMembership, newest).length > 0
  }

  /** Resolves once `isReady` is true, or with the reason why it is not. */
  async ready(until: number): Promise<Failure | undefined> {
    return this.calls.refusal ?? new Promise((resolve) => this.waiting.add({ until, resolve }))
  }

  /**
   * Called inside the member. After a failure, this process no longer offers the version. The switch is therefore tried
   * again only when all voters have been restarted, presumably with a fix.
   */
  migrated(version: number, failure: { readonly error: unknown } | undefined): void {
    const { log, machine } = this.parts
    if (failure === undefined) return log.info('the cluster has switched to a new version', { version })
    this.offered = this.offered.filter((one) => one < version)
    log.error(
      `the migration to version ${version} has failed, so the cluster stays on version ${machine.version}: ` +
        'fix it, and restart every member',
      { version, ...failure },
    )
  }

  /** Called periodically, outside the member. */
  advance(): void {
    const { host, machine, advertise } = this.parts
    const { offered } = this
    if (offered !== this.published) host.enter(() => advertise(offered))
    this.published = offered
    this.release()
    this.reportLibraries(host.member.status.committedMembership)
    if (this.isProposing || host.now() < this.nextAttempt) return
    const { membership, committedMembership } = host.member.status
    const version = offered.findLast(
      (one) => one > machine.version && maySwitch(membership, one) && maySwitch(committedMembership, one),
    )
    if (version !== undefined) void this.propose(version)
  }

  private reportLibraries(membership: Membership): void {
    const before = this.libraries
    if (before?.of === membership) return
    const differing = differingLibraries(membership)
    this.libraries = { of: membership, differing }
    if (differing === undefined || differing === before?.differing) return
    const also = hasDialects(membership) ? '. Migrations wait until then' : ''
    this.parts.log.warn(`the members may compute different results until all are updated: ${differing}${also}`)
  }

  private async propose(version: number): Promise<void> {
    const { host, machine } = this.parts
    this.isProposing = true
    // A member that lags has an outdated membership, and may not know that the switch has happened or failed.
    const read = await this.calls.read(() => undefined)
    const isDue = version > machine.version && this.offered.includes(version)
    const { membership } = host.member.status
    const kind = present(machine.kinds.get(version), 'each version has a kind')
    const isAllowed =
      !(read instanceof Error) &&
      isDue &&
      (machine.commands === 0 || !hasDialects(membership)) &&
      maySwitch(membership, version) &&
      isMajorityKind(membership, version, kind) &&
      !this.hasConflict(version)
    const awaitsClock = isAllowed && !this.clock.read()
    if (isAllowed && !awaitsClock) await this.calls.submit({ type: 'upgrade', version, time: this.clock.reading, kind })
    if (!awaitsClock) this.nextAttempt = host.now() + retryMs
    this.isProposing = false
    this.release()
  }

  private hasConflict(version: number): boolean {
    const { host, machine, log } = this.parts
    const conflict = migrationConflict(host.member.status.membership, host.self, machine, version)
    if (conflict !== undefined && conflict !== this.conflict)
      log.error(`the cluster cannot switch to version ${version}: ${conflict}`, { version })
    this.conflict = conflict
    return conflict !== undefined
  }

  /** Ends the waits that are over. Also called when the member stops. */
  release(): void {
    for (const waiting of this.waiting) {
      const { refusal } = this.calls
      const { isReady } = this
      if (!isReady && refusal === undefined && this.parts.host.now() < waiting.until) continue
      this.waiting.delete(waiting)
      waiting.resolve(refusal ?? (isReady ? undefined : this.notReady()))
    }
  }

  private whyWithoutBlockers(version: number): string {
    if (this.conflict !== undefined) return this.conflict
    const { committedMembership: membership } = this.parts.host.member.status
    const kind = this.parts.machine.kinds.get(version) ?? ''
    return maySwitch(membership, version) && !isMajorityKind(membership, version, kind)
      ? `this member has a ${kind} machine, but no majority of the members does`
      : 'no quorum of the members responds'
  }

  private notReady(): Rejected {
    const newest = this.offered.at(-1) ?? 0
    const { phase, status } = this.parts.host.member
    if (phase === 'joining')
      return new Rejected(
        `a new cluster starts once all of its initial members (${status.membership.voters.join(', ')}) have connected ` +
          'to each other: start those that are missing, with the same `members`',
        { code: 'no-leader' },
      )
    const names = blockersOf(status.committedMembership, newest).map(nameIn)
    const why = names.length > 0 ? `it is not supported by ${names.join(', ')}` : this.whyWithoutBlockers(newest)
    return new Rejected(`the cluster cannot start at version ${newest}: ${why}`, { code: 'no-leader' })
  }
}
