import type { NodeId } from '../../core/index.ts'
import type { DetectorProcessState } from '../../protocols/failure-detectors/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

/** One incarnation of a detector. */
interface Observer {
  readonly incarnation: number
  suspected: readonly NodeId[]
  /** How often it has withdrawn its suspicion of each process. */
  readonly counts: Map<NodeId, number>
}

/**
 * Counts the suspicions that each simulated failure detector has withdrawn since it started. Each one may have raised
 * its timeout, so the check of the detection time allows for them.
 */
export class Withdrawals {
  private readonly observers = new Map<NodeId, Observer>()

  /** Call this after every event. */
  observe({ id, incarnation, state: { detection } }: ParticipantNode<DetectorProcessState>): void {
    const known = this.observers.get(id)
    const observer: Observer =
      known?.incarnation === incarnation ? known : { incarnation, suspected: [], counts: new Map() }
    this.observers.set(id, observer)

    // With gossip, the timeouts belong to the inner detector. Other kinds never start one.
    const { suspected } = detection.inner.incarnation > 0 ? detection.inner : detection.output
    for (const other of observer.suspected) {
      if (!suspected.includes(other)) observer.counts.set(other, (observer.counts.get(other) ?? 0) + 1)
    }
    observer.suspected = suspected
  }

  /** The highest count of any detector for this process. */
  mostAbout(id: NodeId): number {
    return Math.max(0, ...[...this.observers.values()].map(({ counts }) => counts.get(id) ?? 0))
  }
}
