import type { NodeId } from 'synod/internal/core'

/** This member's view of its cluster, by member ID. */
export interface ClusterView {
  /** Undefined if this member knows no leader. */
  readonly leader: NodeId | undefined
  readonly term: number
  readonly members: readonly NodeId[]
  /** Members that this one cannot reach. */
  readonly silent: readonly NodeId[]
  /** The other members that are not healthy, each with the reason. */
  readonly unhealthy: Readonly<Record<NodeId, string>>
  /** Whether this member sees a quorum that can store writes. */
  readonly hasQuorum: boolean
  readonly alarms: readonly string[]
}

/** An entry of the history: a view that held from `at` until the next entry. */
interface Moment {
  /** On the monotonic clock, for computing ages. */
  readonly at: number
  /** The same instant on the wall clock, for display. */
  readonly time: number
  readonly view: ClusterView
}

/**
 * For this long after the start, a change replaces the first moment instead of adding one. The member is only
 * connecting to its peers and finding the leader, which are not events of the cluster.
 */
const settlingMs = 10_000
const keptMs = 3_600_000
const keptMoments = 500

/** What happened in the cluster during the last hour, as this member saw it. It is used only for display. */
export class ClusterHistory {
  private readonly currentView: () => ClusterView
  /** Monotonic, in milliseconds. */
  private readonly clock: () => number
  private readonly moments: Moment[] = []

  constructor(currentView: () => ClusterView, clock: () => number = () => performance.now()) {
    this.currentView = currentView
    this.clock = clock
  }

  /** Records the current view if it differs from the last one. */
  record(): void {
    const { moments } = this
    const now = this.clock()
    const view = this.currentView()

    const [first] = moments
    const last = moments.at(-1)
    const isSettling = first !== undefined && moments.length === 1 && now - first.at < settlingMs
    if (isSettling) moments[0] = { ...first, view }
    else if (last === undefined || JSON.stringify(last.view) !== JSON.stringify(view))
      moments.push({ at: now, time: Date.now(), view })

    // The oldest moment describes the cluster until the second one begins. So it is needed until the second one is an
    // hour old.
    const ageOfSecond = (): number => now - (moments[1]?.at ?? now)
    while (moments.length > keptMoments || ageOfSecond() > keptMs) moments.shift()
  }

  /**
   * Brings the history up to date, and returns it, oldest first. Each entry has its age in milliseconds (`ago`) as well
   * as its time, because the browser's clock may differ from the member's.
   */
  list(): readonly (ClusterView & { readonly ago: number; readonly time: number })[] {
    this.record()
    const now = this.clock()
    return this.moments.map(({ at, time, view }) => ({ ago: Math.round(now - at), time, ...view }))
  }
}
