import type { Clock, Index, Milliseconds, NodeId } from '../../core/index.ts'
import type { PeerLinks } from '../peer-links.ts'
import { checksMax, type Condition } from './condition.ts'
import type { HealthReport } from './report.ts'

/** How long a `full` message is valid. The peer repeats it every second, and when it refuses entries. */
const fullValidFor: Milliseconds = 2000

/**
 * Stores what this member has heard from its peers, and derives the condition of each for `Health`. A peer is silent
 * once it has left several queries in a row unanswered. A peer of an "earlier" release, one that predates health
 * reports, is judged by whether any message arrives from it.
 */
export class PeerHealth {
  private readonly clock: Clock
  private readonly links: Pick<PeerLinks<never>, 'releaseOf'>
  private readonly reports = new Map<NodeId, HealthReport & { readonly lag: number }>()
  /** The checks since each peer's last response. Only a response shows that both directions work. */
  private silence = new Map<NodeId, number>()
  /** For each peer that has reported a full disk, when that report expires. */
  private readonly fullUntil = new Map<NodeId, Milliseconds>()

  constructor(clock: Clock, links: Pick<PeerLinks<never>, 'releaseOf'>) {
    this.clock = clock
    this.links = links
  }

  disconnected(id: NodeId): void {
    this.reports.delete(id)
  }

  /** `committed` is this member's commit index at its last query, so that the time in transit does not count as lag. */
  reported(id: NodeId, report: HealthReport, committed: Index): void {
    this.reports.set(id, { ...report, lag: Math.max(0, committed - report.applied) })
    // Only the response to a query has a `survey`. An unsolicited report does not show that the peer hears this member.
    if (report.survey !== undefined) this.silence.delete(id)
  }

  /** An earlier release responds to no query, so any message from it ends its silence. */
  heard(id: NodeId): void {
    if (this.links.releaseOf(id) === 'earlier') this.silence.delete(id)
  }

  /** Called for a `full` message, which every release sends when it refuses entries for lack of space. */
  reportedFull(id: NodeId): void {
    this.fullUntil.set(id, this.clock.now() + fullValidFor)
  }

  /**
   * Called once per election timeout, before these peers are queried. `engineHearsAll` says that every working peer
   * sends messages to this member's engine. Otherwise the silence of an earlier release means nothing.
   */
  check(peers: readonly NodeId[], engineHearsAll: boolean): void {
    const expected = peers.filter((id) => engineHearsAll || this.links.releaseOf(id) !== 'earlier')
    this.silence = new Map(expected.map((id) => [id, (this.silence.get(id) ?? 0) + 1]))
  }

  exchangesReports(id: NodeId): boolean {
    return this.links.releaseOf(id) === 'current'
  }

  isSilent(id: NodeId): boolean {
    return (this.silence.get(id) ?? 0) > checksMax
  }

  /** Checked for every operation. */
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

  /** A follower hears nothing from another follower of an earlier release, so it relies on its leader's report. */
  conditionOf(id: NodeId, leader: NodeId | undefined): Condition {
    if (this.links.releaseOf(id) !== 'earlier') return this.reportOf(id)?.condition ?? 'unreachable'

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

  /** Both must report the other as silent: one of them alone may not have noticed yet that the other is back. */
  arePartitioned(a: NodeId, b: NodeId): boolean {
    return this.reports.get(a)?.silent.includes(b) === true && this.reports.get(b)?.silent.includes(a) === true
  }
}
