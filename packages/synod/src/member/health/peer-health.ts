import type { Clock, Index, Milliseconds, NodeId } from '../../core/index.ts'
import { checksMax, type Condition } from './condition.ts'
import type { HealthReport } from './report.ts'

/** A peer whose disk is full says so every second, in a `full` message. Each message is believed for this long. */
const fullValidFor: Milliseconds = 2000

/**
 * Stores what this member has heard from its peers, and derives the condition of each.
 *
 * Once per election timeout, at a _check_, the member asks each peer for a health report. A peer that has not responded
 * for more than `checksMax` checks is called _silent_, and counts as unreachable.
 */
export class PeerHealth {
  private readonly clock: Clock
  /** Each peer's latest report. `lag` is the number of committed entries that the peer had not applied. */
  private readonly reports = new Map<NodeId, HealthReport & { readonly lag: number }>()
  /** For each peer, the number of checks since its last response. A missing entry means 0. */
  private checksSinceResponse = new Map<NodeId, number>()
  /** For each peer that has reported a full disk, when that report expires. */
  private readonly fullUntil = new Map<NodeId, Milliseconds>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  disconnected(id: NodeId): void {
    this.reports.delete(id)
  }

  /**
   * Stores a peer's report. The peer's lag is measured against `committed`, the commit index that this member had when
   * it sent its last query. With the current commit index, the report's time in transit would look like lag.
   */
  reported(id: NodeId, report: HealthReport, committed: Index): void {
    this.reports.set(id, { ...report, lag: Math.max(0, committed - report.applied) })
    // Only a response to a query proves that the link works in both directions.
    if (report.survey !== undefined) this.checksSinceResponse.delete(id)
  }

  /** Called for a `full` message, which a peer sends when it refuses entries for lack of space. */
  reportedFull(id: NodeId): void {
    this.fullUntil.set(id, this.clock.now() + fullValidFor)
  }

  /** Counts one more check for each peer. Called just before the peers are queried. */
  check(peers: readonly NodeId[]): void {
    this.checksSinceResponse = new Map(peers.map((id) => [id, (this.checksSinceResponse.get(id) ?? 0) + 1]))
  }

  isSilent(id: NodeId): boolean {
    return (this.checksSinceResponse.get(id) ?? 0) > checksMax
  }

  /** Whether some peer has a full disk. */
  get isAnyFull(): boolean {
    // This runs for every write. The map is usually empty, because expired entries are deleted below.
    if (this.fullUntil.size === 0) return false

    for (const id of this.fullUntil.keys()) {
      if (!this.isFull(id)) this.fullUntil.delete(id)
    }
    return this.fullUntil.size > 0
  }

  isFull(id: NodeId): boolean {
    return this.clock.now() < (this.fullUntil.get(id) ?? -Infinity)
  }

  conditionOf(id: NodeId): Condition {
    return this.reportOf(id)?.condition ?? 'unreachable'
  }

  /** The peer's latest report, unless it has stopped responding. */
  reportOf(id: NodeId): (HealthReport & { readonly lag: number }) | undefined {
    return this.isSilent(id) ? undefined : this.reports.get(id)
  }

  /** Returns the `members` that the member `id` can reach, as far as the reports show. */
  reachableFrom(id: NodeId, members: readonly NodeId[]): readonly NodeId[] {
    return members.filter((other) => !this.arePartitioned(id, other))
  }

  /**
   * Whether each of the two members reports the other as silent. One report is not enough: if `b` has just restarted,
   * the latest report from `a` may still list it as silent.
   *
   * Unlike `reportOf`, this does not check that `a` and `b` still respond to this member. The callers have already left
   * out the unreachable members.
   */
  arePartitioned(a: NodeId, b: NodeId): boolean {
    return this.reports.get(a)?.silent.includes(b) === true && this.reports.get(b)?.silent.includes(a) === true
  }
}
