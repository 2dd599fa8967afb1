import { significantRoundTrip, type Milliseconds } from '../../core/index.ts'

/** The round trip is taken to be the shortest of this many recent samples, because a busy process delays some. */
const samplesMax = 32
/** At least this many samples are needed, because the first ones are taken while both processes are still starting. */
const samplesMin = 4
/**
 * When probes become slow, the cause is either load or a longer network route. Load delays probes unevenly, while
 * distance delays them all alike. So the route counts as longer only if several probes in a row are equally slow.
 */
const longerRoute = {
  /** How many slow samples in a row are needed. */
  samples: 3,
  /** A sample is slow if it exceeds the shortest one by this factor. */
  factor: 1.5,
  /** The slow samples are alike if the longest is at most this many times the shortest. */
  spread: 1.15,
}

interface SentProbe {
  /** The offset in the connection's byte stream at which the probe ends. */
  readonly end: number
  /** When it was sent. */
  readonly at: Milliseconds
}

/**
 * Times the probes on one `OutgoingConnection`. A probe is an empty frame, which the peer acknowledges as soon as it
 * has read everything before it. Probes and acknowledgements are matched by their byte offset in the stream.
 */
export class Probes {
  /** The round-trip time to the peer, or 0 if it is unknown or as short as on a local network. */
  roundTrip: Milliseconds = 0
  /** The probe that was sent last. */
  last: SentProbe = { end: 0, at: -Infinity }
  /** The unacknowledged probes, the oldest first. */
  private readonly inFlight: SentProbe[] = []
  /** The recent measurements of the round trip, the oldest first. */
  private samples: Milliseconds[] = []
  /** The current run of equally slow samples, while it is too short to prove a longer route. */
  private slowRun: Milliseconds[] = []

  get needsSamples(): boolean {
    return this.samples.length < samplesMin
  }

  /**
   * Whether another probe should follow at once, because a long round trip was measured but is not certain yet. Either
   * the route seems to have become longer, or the connection is new and its peer seems to be distant.
   */
  get needsConfirmation(): boolean {
    return this.slowRun.length > 0 || (this.needsSamples && this.roundTrip > 0)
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
   * Records that the peer has read the stream up to `offset`. Returns the round trip of the newest probe that this
   * acknowledges, or undefined if it acknowledges none.
   */
  acknowledged(offset: number): Milliseconds | undefined {
    let newest: SentProbe | undefined
    while (this.inFlight[0] !== undefined && this.inFlight[0].end <= offset) newest = this.inFlight.shift()
    if (newest === undefined) return undefined

    const took = performance.now() - newest.at
    this.samples.push(took)
    if (this.samples.length > samplesMax) this.samples.shift()
    this.detectLongerRoute(took)
    // `significantRoundTrip` rounds a time of a few milliseconds down to 0.
    this.roundTrip = significantRoundTrip(this.shortest)
    return took
  }

  /**
   * Discards the old samples once the route has become longer. Otherwise `shortest` would keep reporting the old route
   * until `samplesMax` new samples had arrived.
   */
  private detectLongerRoute(took: Milliseconds): void {
    const run = [...this.slowRun, took]
    const isSlow = significantRoundTrip(took) > longerRoute.factor * this.shortest
    const isUneven = Math.max(...run) > longerRoute.spread * Math.min(...run)

    if (!isSlow || isUneven) {
      this.slowRun = []
    } else if (run.length < longerRoute.samples) {
      this.slowRun = run
    } else {
      this.slowRun = []
      this.samples = run
    }
  }
}
