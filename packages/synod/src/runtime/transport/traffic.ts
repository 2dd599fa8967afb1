import { doublingBounds, Histogram, type NodeId, type Refusal } from '../../core/index.ts'

/** The traffic between this member and one peer, as plain numbers. */
export interface PeerTraffic {
  readonly sentBytes: number
  readonly receivedBytes: number
  /** Frames that were dropped because there was no connection, or its queue was full. */
  readonly sendFailures: number
  /** Number of established connections to the peer that were lost. */
  readonly disconnections: number
  /** Round-trip times in seconds: from sending an empty frame until the peer's process has acknowledged it. */
  readonly roundTrip: Histogram
  /** The latest round-trip time in seconds, or undefined before the first measurement. */
  readonly lastRoundTrip?: number | undefined
  /** The shortest recent round-trip time in seconds. It depends less on load than the latest one does. */
  readonly shortestRoundTrip?: number | undefined
  /** This member is connected to the peer. */
  readonly connected: boolean
  /**
   * Why the last connection to the peer has failed. Undefined while this member is connected.
   *
   * @internal
   */
  readonly failure?:
    | { readonly reason: string; readonly refusal?: Refusal | undefined; readonly process?: PeerProcess | undefined }
    | undefined
}

/**
 * What a failed connection shows about the peer's process. Its machine refuses connections once it has `ended`. While it
 * is `blocked`, its machine accepts them, but the handshake gets no response.
 *
 * @internal
 */
export type PeerProcess = 'ended' | 'blocked'

type Writable<T> = { -readonly [K in keyof T]: T[K] }

/** The histogram's buckets in seconds, from a tenth of a millisecond to about three seconds. */
const roundTripBounds = doublingBounds(0.0001, 16)

/** The traffic with all peers since the start. */
export class Traffic {
  readonly peers: Map<NodeId, Writable<PeerTraffic>> = new Map()

  /** Returns a peer's counters, which the connections update. They are created on first use. */
  of(peer: NodeId): Writable<PeerTraffic> {
    const known = this.peers.get(peer)
    if (known !== undefined) return known

    const counters: Writable<PeerTraffic> = {
      sentBytes: 0,
      receivedBytes: 0,
      sendFailures: 0,
      disconnections: 0,
      roundTrip: new Histogram(roundTripBounds),
      lastRoundTrip: undefined,
      shortestRoundTrip: undefined,
      connected: false,
      failure: undefined,
    }
    this.peers.set(peer, counters)
    return counters
  }
}
