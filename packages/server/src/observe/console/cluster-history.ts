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

/** An entry of the history. Its view holds from `at`, a time of the monotonic clock, until the next moment. */
interface Moment {
  readonly at: number
  /** The wall-clock time of `at`. */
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

    // Drop the oldest moment only once its successor is an hour old too: it gives the state at the start of the hour.
    while (moments.length > keptMoments || now - (moments[1]?.at ?? now) > keptMs) moments.shift()
  }

  /** Oldest first. Each has its age in milliseconds as well as its time, because the browser's clock may differ. */
  list(): readonly (ClusterView & { readonly ago: number; readonly time: number })[] {
    this.record()
    const now = this.clock()
    return this.moments.map(({ at, time, view }) => ({ ago: Math.round(now - at), time, ...view }))
  }
}
