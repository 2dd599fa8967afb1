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
  arrivals: Arrivals
  /** When an interval was last recorded. */
  sampled: number
  last: number
}

/** An interval longer than this many heartbeats was an outage, and says nothing about the usual intervals. */
const outageHeartbeats = 10

/** Computes each peer's φ suspicion level, assuming a normal distribution. It is only reported, never acted on. */
export class PeerWatch {
  private readonly options: ArrivalOptions
  private readonly clock: () => number
  private readonly peers = new Map<NodeId, PeerArrivals>()
  private readonly began: number

  /** `clock` is monotonic, in milliseconds. */
  constructor(heartbeatInterval: number, clock: () => number) {
    this.options = { expected: heartbeatInterval, samples: 100, deviationMin: heartbeatInterval / 4 }
    this.clock = clock
    this.began = clock()
  }

  /**
   * Any frame shows that a peer is alive. Under load, frames arrive more often than heartbeats, and those short
   * intervals are not recorded.
   */
  heard(from: NodeId): void {
    const now = this.clock()
    const heard = this.peers.get(from)
    if (heard === undefined) {
      this.peers.set(from, { arrivals: noArrivals(now, this.options), sampled: now, last: now })
      return
    }
    heard.last = now
    const { expected } = this.options
    const interval = now - heard.sampled
    if (interval < expected / 2) return
    const since = later(heard.arrivals, now - Math.min(interval, outageHeartbeats * expected) - heard.arrivals.last)
    heard.arrivals = arrived(since, now, false, this.options)
    heard.sampled = now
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

  /** Covers only peers that send unprompted: every peer if this member leads, otherwise only the leader. */
  phis(
    status: Pick<EngineStatus, 'leading' | 'leader' | 'membership'>,
    self: NodeId,
  ): { readonly id: NodeId; readonly phi: number }[] {
    const { leading, leader, membership } = status
    const senders = leading ? membersOf(membership) : leader === undefined ? [] : [leader]
    const now = this.clock()
    return senders
      .filter((id) => id !== self)
      .map((id) => {
        const heard = this.peers.get(id)
        if (heard === undefined) return { id, phi: phi(noArrivals(this.began, this.options), now, 'normal') }
        const { arrivals, last } = heard
        return { id, phi: phi(later(arrivals, last - arrivals.last), now, 'normal') }
      })
  }
}
