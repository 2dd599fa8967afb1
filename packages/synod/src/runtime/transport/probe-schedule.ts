import type { Channel } from '../../core/index.ts'
import type { TransportLimits } from './limits.ts'
import type { Probes } from './probes.ts'

/** On the bulk channel, a probe follows whenever this many bytes were sent. */
const backlogProbeBytes = 64 * 1024
/** If the peer is not on the local network, a probe also follows when the last one is this many milliseconds old. */
const backlogProbeMs = 50
/**
 * That also holds on the local network once this many bytes were sent, because its link may be narrow. Data that waits
 * there without a probe would seem lost, and be sent again.
 */
const nearbyProbeBytes = 4 * 1024

/**
 * Decides when an outgoing connection sends a _probe_: an empty frame, which the peer acknowledges at once instead of
 * at its next tick. A _tick_ is one period of the transport's timer.
 *
 * A member has one connection to each peer for each _channel_: `urgent` for votes and heartbeats, `bulk` for log
 * entries, and `snapshot`. Probes have three uses:
 *
 * - _Idle_ probes show both sides that a connection without traffic still works.
 * - _Round-trip_ probes are timed on the urgent channel, where they wait behind no log entries.
 * - _Backlog_ probes follow the data on the bulk channel, and are timed to measure how long it is in transit.
 */
export class ProbeSchedule {
  private readonly channel: Channel
  private readonly limits: TransportLimits
  private idleTicks = 0
  private ticksSinceRoundTripProbe = 0

  constructor(channel: Channel, limits: TransportLimits) {
    this.channel = channel
    this.limits = limits
  }

  /** Counts a tick in which the connection was idle. Returns true if an idle probe must be sent now. */
  tickForIdleProbe(): boolean {
    // The peer judges by the urgent channel whether this process is alive, so that channel probes in every tick.
    if (this.channel === 'urgent') return true

    // The other channels wake the peer less often: five times within the silence that the peer tolerates.
    this.idleTicks++
    if (this.idleTicks < this.limits.silentTicksMax / 5) return false
    this.idleTicks = 0
    return true
  }

  /**
   * Counts a tick. Returns true if a round-trip probe must be sent now: every `probeTicks` ticks, or in every tick
   * while `probes`, which times this connection's probes, has too few measurements.
   */
  tickForRoundTripProbe(probes: Probes): boolean {
    if (this.channel !== 'urgent') return false

    this.ticksSinceRoundTripProbe++
    return this.ticksSinceRoundTripProbe >= this.limits.probeTicks || probes.needsSamples
  }

  roundTripProbeSent(): void {
    this.ticksSinceRoundTripProbe = 0
  }

  /** Whether a backlog probe must follow bulk data that ends at the offset `end` of the connection's byte stream. */
  isBacklogProbeDue({ last: lastProbe }: Probes, end: number, isPeerDistant: boolean): boolean {
    const untimedBytes = end - lastProbe.end
    if (untimedBytes >= backlogProbeBytes) return true

    const mayBeSlow = isPeerDistant || untimedBytes >= nearbyProbeBytes
    return mayBeSlow && performance.now() - lastProbe.at >= backlogProbeMs
  }
}
