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
  /** The failure detector's history of intervals. `arrivals.last` is the time of the last recorded frame. */
  arrivals: Arrivals
  /** When the last frame arrived, whether it was recorded or not. */
  lastFrameAt: number
}

/** An interval longer than this many heartbeats was an outage, and says nothing about the usual intervals. */
const outageHeartbeats = 10

/**
 * Estimates how likely it is that each peer has failed, with a φ (phi) accrual failure detector. The detector learns
 * the usual intervals between a peer's frames, assuming a normal distribution. The longer the peer is then silent
 * compared with those intervals, the higher its φ. The value is only reported to operators, and never acted on.
 */
export class PeerWatch {
  private readonly options: ArrivalOptions
  private readonly clock: () => number
  private readonly peers = new Map<NodeId, PeerArrivals>()
  private readonly startedAt: number

  /** `clock` is monotonic, in milliseconds. */
  constructor(heartbeatInterval: number, clock: () => number) {
    // The detector keeps the last `samples` intervals, and assumes a standard deviation of at least `deviationMin`.
    this.options = { expected: heartbeatInterval, samples: 100, deviationMin: heartbeatInterval / 4 }
    this.clock = clock
    this.startedAt = clock()
  }

  /**
   * Records that a frame has arrived, which shows that the peer is alive. Under load, frames arrive more often than
   * heartbeats. Intervals of less than half a heartbeat are not recorded, so that the history still describes
   * heartbeats. With a heartbeat of 100 ms, and a first frame at time 0:
   *
   *     frame at   recorded interval
   *     100        100
   *     130        none, because only 30 ms have passed
   *     200        100, counted from the last recorded frame
   *     60,200     at most 1,000, because this was an outage
   */
  heard(from: NodeId): void {
    const now = this.clock()
    const peer = this.peers.get(from)
    if (peer === undefined) {
      this.peers.set(from, { arrivals: noArrivals(now, this.options), lastFrameAt: now })
      return
    }

    peer.lastFrameAt = now

    const { expected } = this.options
    const interval = now - peer.arrivals.last
    if (interval < expected / 2) return

    // `arrived` records the interval from `arrivals.last` until now, and `later` adds to `arrivals.last`. For the last
    // frame of the example, `last` moves from 200 to 59,200, which leaves an interval of 1,000.
    const cappedInterval = Math.min(interval, outageHeartbeats * expected)
    const excess = now - cappedInterval - peer.arrivals.last
    const shifted = later(peer.arrivals, excess)
    // The detector would ignore the interval of a peer that has restarted.
    const hasRestarted = false
    peer.arrivals = arrived(shifted, now, hasRestarted, this.options)
  }

  /** Forgets the peers that are not in this membership. */
  keepOnly(membership: Membership): void {
    const members = membersOf(membership)
    for (const id of this.peers.keys()) if (!members.includes(id)) this.peers.delete(id)
  }

  /** Milliseconds since the peer's last frame, or since this object was created if the peer has sent none. */
  silence(id: NodeId): number {
    return this.clock() - (this.peers.get(id)?.lastFrameAt ?? this.startedAt)
  }

  /** The φ of each peer from which this member expects heartbeats: all peers if it leads, and otherwise the leader. */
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

  /**
   * The peer's history for computing φ. The detector measures the silence from `last`, so `last` is moved forward to
   * the peer's latest frame, which may have come too soon to be recorded.
   */
  private arrivalsOf(id: NodeId): Arrivals {
    const peer = this.peers.get(id)
    if (peer === undefined) return noArrivals(this.startedAt, this.options)
    return later(peer.arrivals, peer.lastFrameAt - peer.arrivals.last)
  }
}
