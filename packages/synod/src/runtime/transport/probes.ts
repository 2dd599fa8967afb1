import { significantRoundTrip, type Milliseconds } from '../../core/index.ts'

/** The round trip is the shortest of this many measurements, because a busy process delays some of them. */
const samplesMax = 32
/** With fewer measurements than this, more are needed: the first ones are taken while both processes are starting. */
const samplesMin = 4
/**
 * Tells a longer network route from load: load delays probes unevenly, and distance evenly. The route has changed if
 * `samples` measurements in a row are more than `factor` times the shortest, and within `spread` times each other.
 */
const longerRoute = { samples: 3, factor: 1.5, spread: 1.15 }

/**
 * Times the probes on one `OutgoingConnection`. A probe is an empty frame, which the peer acknowledges as soon as it
 * has read everything before it. Probes and acknowledgements are matched by their byte offset in the stream.
 */
export class Probes {
  /** The round-trip time to the peer, or 0 if it is unknown or as short as on a local network. */
  roundTrip: Milliseconds = 0
  /** Where in the stream the last probe ended, and when it was sent. */
  last: { readonly end: number; readonly at: Milliseconds } = { end: 0, at: -Infinity }
  /** The unacknowledged probes, the oldest first. */
  private readonly inFlight: Probes['last'][] = []
  private samples: Milliseconds[] = []
  /** The latest measurements, while they suggest a longer route. */
  private longer: Milliseconds[] = []

  get needsSamples(): boolean {
    return this.samples.length < samplesMin
  }

  /** Whether another probe should follow at once, to confirm that a new route is long, or has become longer. */
  get needsConfirmation(): boolean {
    return this.longer.length > 0 || (this.needsSamples && this.roundTrip > 0)
  }

  /** The shortest recent measurement. Unlike `roundTrip`, it is not rounded to 0 on a local network. */
  get shortest(): Milliseconds {
    return Math.min(...this.samples)
  }

  /** For how long the oldest unacknowledged probe has waited. It is at least 1, because 0 means that there is none. */
  get backlog(): Milliseconds {
    const [oldest] = this.inFlight
    return oldest === undefined ? 0 : Math.max(1, performance.now() - oldest.at)
  }

  /** Records a probe that ends at this offset. */
  sent(end: number): void {
    this.last = { end, at: performance.now() }
    this.inFlight.push(this.last)
  }

  /**
   * Records that the peer has read this many bytes of the stream. Returns the round trip of the newest probe that this
   * acknowledges, or undefined if it acknowledges none.
   */
  acknowledged(bytes: number): Milliseconds | undefined {
    let newest: Probes['last'] | undefined
    while ((this.inFlight[0]?.end ?? Infinity) <= bytes) newest = this.inFlight.shift()
    if (newest === undefined) return undefined

    const took = performance.now() - newest.at
    this.samples.push(took)
    if (this.samples.length > samplesMax) this.samples.shift()
    this.followRoute(took)
    // `significantRoundTrip` rounds a time of a few milliseconds down to 0.
    this.roundTrip = significantRoundTrip(this.shortest)
    return took
  }

  /** Discards the old samples once the route has become longer. Otherwise their minimum would hide that for long. */
  private followRoute(took: Milliseconds): void {
    const longer = [...this.longer, took]
    this.longer = []

    const isMuchLonger = significantRoundTrip(took) > longerRoute.factor * this.shortest
    if (!isMuchLonger) return
    const isUneven = Math.max(...longer) > longerRoute.spread * Math.min(...longer)
    if (isUneven) return

    if (longer.length < longerRoute.samples) this.longer = longer
    else this.samples = longer
  }
}
