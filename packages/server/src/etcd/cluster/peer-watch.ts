import {
  arrived,
  later,
  noArrivals,
  phi,
  type ArrivalOptions,
  type Arrivals,
} from 'synod/internal/protocols/failure-detectors'
import { membersOf, type EngineStatus, type Membership, type NodeId } from 'synod/internal/core'

interface PeerArrivals {
  /** The failure detector's history of intervals. */
  arrivals: Arrivals
  /** When an interval was last recorded. */
  sampled: number
  /** When the last frame arrived. */
  last: number
}

/** An interval longer than this many heartbeats was an outage, and says nothing about the usual intervals. */
const outageHeartbeats = 10

/**
 * Computes each peer's φ suspicion level from the arrival times of its frames, assuming a normal distribution. The
 * longer a peer is silent compared with its usual intervals, the higher its φ. It is only reported, never acted on.
 */
export class PeerWatch {
  private readonly options: ArrivalOptions
  private readonly clock: () => number
  private readonly peers = new Map<NodeId, PeerArrivals>()
  private readonly began: number

  /** `clock` is monotonic, in milliseconds. */
  constructor(heartbeatInterval: number, clock: () => number) {
    // The detector keeps the last `samples` intervals, and assumes a standard deviation of at least `deviationMin`.
    this.options = { expected: heartbeatInterval, samples: 100, deviationMin: heartbeatInterval / 4 }
    this.clock = clock
    this.began = clock()
  }

  /**
   * Records that a frame has arrived, which shows that the peer is alive. Under load, frames arrive more often than
   * heartbeats. Intervals of less than half a heartbeat are not recorded, so that the history still describes
   * heartbeats.
   */
  heard(from: NodeId): void {
    const now = this.clock()
    const peer = this.peers.get(from)
    if (peer === undefined) {
      this.peers.set(from, { arrivals: noArrivals(now, this.options), sampled: now, last: now })
      return
    }

    peer.last = now

    const { expected } = this.options
    const interval = now - peer.sampled
    if (interval < expected / 2) return

    // Shift the history in time, so that the detector sees an interval of at most `outageHeartbeats`.
    const cappedInterval = Math.min(interval, outageHeartbeats * expected)
    const shifted = later(peer.arrivals, now - cappedInterval - peer.arrivals.last)
    peer.arrivals = arrived(shifted, now, false, this.options)

    peer.sampled = now
  }

  /** Forgets the peers that are not in this membership. */
  keepOnly(membership: Membership): void {
    const members = membersOf(membership)
    for (const id of this.peers.keys()) if (!members.includes(id)) this.peers.delete(id)
  }

  /** Milliseconds since the peer's last frame. */
  silence(id: NodeId): number {
    return this.clock() - (this.peers.get(id)?.last ?? this.began)
  }

  /** The φ of each peer that sends heartbeats to this member: every peer if it leads, otherwise only the leader. */
  phis(
    status: Pick<EngineStatus, 'leading' | 'leader' | 'membership'>,
    self: NodeId,
  ): { readonly id: NodeId; readonly phi: number }[] {
    const { leading, leader, membership } = status
    let senders: readonly NodeId[] = []
    if (leading) senders = membersOf(membership)
    else if (leader !== undefined) senders = [leader]

    const now = this.clock()
    return senders.filter((id) => id !== self).map((id) => ({ id, phi: phi(this.arrivalsOf(id), now, 'normal') }))
  }

  /** The peer's history, shifted to end at its last frame, whose interval may not have been recorded. */
  private arrivalsOf(id: NodeId): Arrivals {
    const peer = this.peers.get(id)
    if (peer === undefined) return noArrivals(this.began, this.options)
    return later(peer.arrivals, peer.last - peer.arrivals.last)
  }
}
