import type { Channel, Milliseconds } from '../../core/index.ts'

/** Timeouts and buffer sizes of the transport, which carries the messages between members over TCP. */
export interface TransportLimits {
  /** How long a TCP connection attempt may take before it is retried. */
  readonly connectTimeout: Milliseconds
  /** How long the handshake may take, on either side. The response has to wait for a disk sync. */
  readonly handshakeTimeout: Milliseconds
  /** The delay before reconnecting starts at the minimum, and doubles with each failure up to the maximum. */
  readonly backoffMin: Milliseconds
  readonly backoffMax: Milliseconds
  /**
   * The period of the transport's timer. At each tick, the transport acknowledges what it has received, and checks
   * whether its peers have gone silent. The limits below count ticks instead of clock time, so that a pause of this
   * process does not make its peers look silent.
   */
  readonly tick: Milliseconds
  /** How often an empty frame (a _probe_) is sent to measure the round trip to a peer, in ticks. */
  readonly probeTicks: number
  /** Number of ticks without an acknowledgement after which an outgoing connection is reopened. By default, 3 s. */
  readonly unacknowledgedTicksMax: number
  /** Number of silent ticks after which an incoming connection is closed. By default, 10 s. */
  readonly silentTicksMax: number
  /** Maximum number of connections that wait for a handshake. Beyond it, the oldest is closed. */
  readonly strangersMax: number
  /**
   * Maximum number of bytes that one connection may deliver per event loop iteration, so that it cannot starve others.
   */
  readonly turnBytesMax: number
  /**
   * How many bytes may be queued for one peer on each channel. Further frames are dropped, but an empty queue accepts a
   * frame of any size. Each channel is a separate connection: votes and heartbeats use `urgent`, log entries use
   * `bulk`, and snapshots have their own.
   */
  readonly queueBytesMax: Readonly<Record<Channel, number>>
}

export const defaultLimits: TransportLimits = {
  connectTimeout: 1_000,
  handshakeTimeout: 5_000,
  backoffMin: 50,
  backoffMax: 2_000,
  tick: 500,
  probeTicks: 1,
  unacknowledgedTicksMax: 6,
  silentTicksMax: 20,
  strangersMax: 32,
  turnBytesMax: 512 * 1024,
  queueBytesMax: { urgent: 1024 * 1024, bulk: 32 * 1024 * 1024, snapshot: 65 * 1024 * 1024 },
}
