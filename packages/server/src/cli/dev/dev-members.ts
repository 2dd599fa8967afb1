import { setTimeout as sleep } from 'node:timers/promises'
import { hexadecimal } from '../../base/identity.ts'
import type { DevCertificates } from './dev-certificates.ts'
import type { DevMember } from './dev-summary.ts'
import { reportOf, servesClients, type MemberReport } from './member-report.ts'

/** How long a member may take to stop before it is killed. A graceful stop takes at most 5 s. */
const stopTimeoutMs = 10_000

/** The result of polling the members. An entry is undefined if that member did not respond. */
export type Reports = readonly (MemberReport | undefined)[]

/**
 * The members of `synod cluster dev`: starts and stops their processes, and finds out which of them are running.
 *
 * The child processes alone do not show that, because the user may restart a member by hand, in another terminal. So
 * the members are also polled at their client ports.
 */
export class DevMembers {
  /** The initial members, except those that were removed from the cluster. */
  private members: readonly DevMember[]
  /** Undefined without TLS. */
  private readonly tlsCertificates: DevCertificates | undefined

  constructor(members: readonly DevMember[], tlsCertificates: DevCertificates | undefined) {
    this.members = members
    this.tlsCertificates = tlsCertificates
  }

  /** The size of the cluster. A member that has lost its disk still counts. */
  get count(): number {
    return this.members.length
  }

  /**
   * The members that should respond: all except one that is `gone` and has exited. A member is gone once it has
   * reported that it is out of the cluster for good, for example because it has lost its disk.
   */
  get active(): readonly DevMember[] {
    return this.members.filter(({ child }) => child.gone === undefined || child.running)
  }

  find(name: string): DevMember | undefined {
    return this.members.find(({ child }) => child.name === name)
  }

  /** A member that was added later is shown by its ID. */
  nameOf(memberId: bigint): string {
    return this.members.find(({ id }) => id === memberId)?.child.name ?? `member ${hexadecimal(memberId)}`
  }

  /** Forgets a member that was removed from the cluster. */
  forget(name: string): void {
    this.members = this.members.filter(({ child }) => child.name !== name)
  }

  startAll(): void {
    for (const { child } of this.members) child.start()
  }

  killAll(): void {
    for (const { child } of this.members) child.kill()
  }

  /** Stops the members gracefully, and kills those that have not exited in time. */
  async stopAll(): Promise<void> {
    for (const { child } of this.members) child.terminate()

    const timer = new AbortController()
    const allEnded = Promise.all(this.members.map(async ({ child }) => child.ended))
    // Aborting the timer, at the end of this method, rejects its promise. That rejection means nothing.
    const timeout = sleep(stopTimeoutMs, 'timed out', { signal: timer.signal }).catch(() => 'aborted')
    const outcome = await Promise.race([allEnded, timeout])
    if (outcome === 'timed out') {
      this.killAll()
      await allEnded
    }
    timer.abort()
  }

  /** Asks each active member for its status. */
  async poll(): Promise<Reports> {
    return Promise.all(this.active.map(async (member) => this.pollOne(member)))
  }

  private async pollOne(member: DevMember): Promise<MemberReport | undefined> {
    const report = await reportOf(member.client, this.tlsCertificates?.client)
    // If the member is down, another server may have taken its port. Such a response does not count.
    return report?.id === member.id ? report : undefined
  }

  areAllServing(reports: Reports, leader: bigint): boolean {
    const allReady = this.active.every(({ child }) => child.ready)
    return allReady && reports.every((report) => servesClients(report, leader))
  }

  /** Counts the members that respond, and those that are still starting and so cannot respond yet. */
  countRunning(reports: Reports): number {
    const starting = this.members.filter(({ child }) => child.running && !child.ready)
    const respondingIds = reports.flatMap((report) => report?.id ?? [])
    return new Set([...respondingIds, ...starting.map(({ id }) => id)]).size
  }

  /** Whether any member is left, either as a child process or as one that the user has restarted. */
  isAnyLeft(reports: Reports): boolean {
    return reports.some((report) => report !== undefined) || this.members.some(({ child }) => child.running)
  }
}
