import type { Clock, Index, Milliseconds, NodeId } from '../../core/index.ts'
import type { PeerLinks } from '../peer-links.ts'
import { checksMax, type Condition } from './condition.ts'
import type { HealthReport } from './report.ts'

/** How long a peer's `full` message is believed. The peer repeats it every second while its disk is full. */
const fullValidFor: Milliseconds = 2000

/**
 * Stores what this member has heard from its peers, and derives the condition of each.
 *
 * At every check, the member asks each peer for a health report. A peer that leaves several queries in a row unanswered
 * is called _silent_, and counts as unreachable. During an upgrade, a peer may run an `earlier` release, which knows no
 * health reports. Such a peer is silent if no message at all arrives from it.
 */
export class PeerHealth {
  private readonly clock: Clock
  private readonly links: Pick<PeerLinks<never>, 'releaseOf'>
  /** Each peer's latest report. `lag` is the number of committed entries that the peer had not applied. */
  private readonly reports = new Map<NodeId, HealthReport & { readonly lag: number }>()
  private checksSinceResponse = new Map<NodeId, number>()
  /** For each peer that has reported a full disk, when that report expires. */
  private readonly fullUntil = new Map<NodeId, Milliseconds>()

  constructor(clock: Clock, links: Pick<PeerLinks<never>, 'releaseOf'>) {
    this.clock = clock
    this.links = links
  }

  disconnected(id: NodeId): void {
    this.reports.delete(id)
  }

  /**
   * Stores a peer's report. `committed` is this member's commit index from when it sent its last query. With the
   * current index, the report's time in transit would look like lag.
   */
  reported(id: NodeId, report: HealthReport, committed: Index): void {
    this.reports.set(id, { ...report, lag: Math.max(0, committed - report.applied) })
    // Only a response proves that the link works in both directions. A report without a `survey` was sent unasked.
    if (report.survey !== undefined) this.checksSinceResponse.delete(id)
  }

  /** Called for every message from the peer. For an earlier release, any message counts as a response. */
  heard(id: NodeId): void {
    if (this.links.releaseOf(id) === 'earlier') this.checksSinceResponse.delete(id)
  }

  /** Called for a `full` message, which every release sends when it refuses entries for lack of space. */
  reportedFull(id: NodeId): void {
    this.fullUntil.set(id, this.clock.now() + fullValidFor)
  }

  /**
   * Counts one more check for each peer. Called once per election timeout, just before the peers are queried.
   *
   * `engineHearsAll` says that every working peer should be sending consensus messages to this member, as they do to a
   * leader. If not, an earlier release has no reason to send anything, and its count starts over.
   */
  check(peers: readonly NodeId[], engineHearsAll: boolean): void {
    const expected = peers.filter((id) => engineHearsAll || this.links.releaseOf(id) !== 'earlier')
    this.checksSinceResponse = new Map(expected.map((id) => [id, (this.checksSinceResponse.get(id) ?? 0) + 1]))
  }

  /** Whether the peer is connected, and runs a release that knows health reports. */
  exchangesReports(id: NodeId): boolean {
    return this.links.releaseOf(id) === 'current'
  }

  isSilent(id: NodeId): boolean {
    return (this.checksSinceResponse.get(id) ?? 0) > checksMax
  }

  /** This is asked for every write. Expired entries are deleted, so that the first line usually gives the answer. */
  get isAnyFull(): boolean {
    if (this.fullUntil.size === 0) return false

    for (const id of this.fullUntil.keys()) {
      if (!this.isFull(id)) this.fullUntil.delete(id)
    }
    return this.fullUntil.size > 0
  }

  isFull(id: NodeId): boolean {
    return this.clock.now() < (this.fullUntil.get(id) ?? -Infinity)
  }

  conditionOf(id: NodeId, leader: NodeId | undefined): Condition {
    if (this.links.releaseOf(id) === 'earlier') return this.conditionOfEarlierRelease(id, leader)
    return this.reportOf(id)?.condition ?? 'unreachable'
  }

  private conditionOfEarlierRelease(id: NodeId, leader: NodeId | undefined): Condition {
    // Two followers exchange no consensus messages, so a follower relies on the list of silent peers in the leader's
    // report.
    const isSilentAtLeader = leader !== undefined && this.reportOf(leader)?.silent.includes(id) === true
    if (this.isSilent(id) || isSilentAtLeader) return 'unreachable'
    return this.isFull(id) ? 'disk-full' : 'unknown'
  }

  /** The peer's latest report, unless it has stopped responding. */
  reportOf(id: NodeId): (HealthReport & { readonly lag: number }) | undefined {
    return this.isSilent(id) ? undefined : this.reports.get(id)
  }

  /** Returns those of `members` from which `id` is not partitioned. */
  reachableFrom(id: NodeId, members: readonly NodeId[]): readonly NodeId[] {
    return members.filter((other) => !this.arePartitioned(id, other))
  }

  /** Whether both report the other as silent. One report is not enough: it may date from before the other came back. */
  arePartitioned(a: NodeId, b: NodeId): boolean {
    return this.reports.get(a)?.silent.includes(b) === true && this.reports.get(b)?.silent.includes(a) === true
  }
}
