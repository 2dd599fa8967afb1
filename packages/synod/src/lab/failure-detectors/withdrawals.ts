import type { NodeId } from '../../core/index.ts'
import type { DetectorProcessState } from '../../protocols/failure-detectors/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

/** What is known about one node's detector since the node last started. */
interface Observer {
  /** The number of that start. */
  readonly incarnation: number
  /** The processes that the detector suspected after the node's previous event. */
  suspected: readonly NodeId[]
  /** How often the detector has withdrawn its suspicion of each process. */
  readonly counts: Map<NodeId, number>
}

/**
 * Counts the suspicions that each simulated failure detector has withdrawn. A detector raises its timeout after such a
 * mistake, so a check of how fast it detects a crash must know how many there were.
 */
export class Withdrawals {
  private readonly observers = new Map<NodeId, Observer>()

  /** Call this after every event. */
  observe({ id, incarnation, state: { detection } }: ParticipantNode<DetectorProcessState>): void {
    const known = this.observers.get(id)
    const observer: Observer =
      known?.incarnation === incarnation ? known : { incarnation, suspected: [], counts: new Map() }
    this.observers.set(id, observer)

    // We need the suspicions of the detector that has the timeouts. Usually that is the node's only detector, `output`.
    // A gossip detector leaves the timeouts to a second one, `inner`. If that was never started, its incarnation is 0.
    const hasInnerDetector = detection.inner.incarnation > 0
    const { suspected } = hasInnerDetector ? detection.inner : detection.output
    for (const other of observer.suspected) {
      if (!suspected.includes(other)) observer.counts.set(other, (observer.counts.get(other) ?? 0) + 1)
    }
    observer.suspected = suspected
  }

  /** Returns the greatest number of times that any one detector has withdrawn its suspicion of this process. */
  mostAbout(id: NodeId): number {
    return Math.max(0, ...[...this.observers.values()].map(({ counts }) => counts.get(id) ?? 0))
  }
}
