import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Duration } from '../plan/draws.ts'

interface Network {
  /** The usual message delay. */
  readonly latency: Duration
  /** The longest round trip between members that the system under test supports. */
  readonly roundTripMax: Milliseconds
  /** Whether a faulty member reaches just one healthy member. */
  readonly isPartialPartition: boolean
}

/**
 * In one phase of a simulated run, a minority of the members is faulty. The healthy members must then not report a
 * problem, such as being isolated. But that can be demanded only of a member that is in touch with a leader. There are
 * two ways to know that it is:
 *
 * - The network guarantees it (`isLeaderCertain`).
 * - The member's own writes prove it (`recordWrite`).
 */
export class HealthExpectations {
  /**
   * Whether every healthy member is in touch with a leader all the time, once the failover is over. There are two cases
   * in which it need not be:
   *
   * - There is a partial partition, so the leader may be reachable by only one healthy member.
   * - The network has `stragglers`, which are rare slow messages, and their delay (`straggle`) exceeds the longest
   *   supported round trip. Each holds up its whole connection, and several can depose the leader.
   */
  readonly isLeaderCertain: boolean
  private readonly roundTripMax: Milliseconds
  /** The members whose last write was acknowledged within the longest supported round trip. */
  private readonly lastWriteWasPrompt = new Set<NodeId>()

  constructor({ latency, roundTripMax, isPartialPartition }: Network) {
    const hasLongDelays = latency.kind === 'stragglers' && latency.straggle > roundTripMax
    this.isLeaderCertain = !hasLongDelays && !isPartialPartition
    this.roundTripMax = roundTripMax
  }

  /**
   * Records the end of a member's write, and returns whether it proves that the member has a leader with a quorum. A
   * write is _prompt_ if it is acknowledged within the longest supported round trip.
   *
   * It takes two prompt writes in a row. A member judges its own health by periodically asking the leader for a read
   * index, and not by its writes. At the first write after an election, it may not have asked the new leader yet.
   */
  recordWrite(id: NodeId, isAcknowledged: boolean, took: Milliseconds): boolean {
    const isPrompt = isAcknowledged && took <= this.roundTripMax
    const provesLeader = isPrompt && this.lastWriteWasPrompt.has(id)

    if (isPrompt) this.lastWriteWasPrompt.add(id)
    else this.lastWriteWasPrompt.delete(id)
    return provesLeader
  }
}
