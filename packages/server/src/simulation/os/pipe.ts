import { ScheduledEvent } from 'synod/internal/simulator'
import type { Link, Sender } from './link.ts'
import type { Network, Route } from './network.ts'

/** Data, the end of the data, or a reset of the connection. */
export type Segment = Buffer | 'fin' | 'rst'

/** On a link without a limit, TCP's buffers are sized for 1 Gbit/s. */
const assumedBytesPerMs = 125_000

/**
 * One direction of a TCP connection between two simulated sockets. A segment first waits for its turn on the link, if
 * that has a bandwidth limit. It is then in flight until its arrival time. Segments arrive in order, and wait while the
 * link drops packets.
 */
export class Pipe extends ScheduledEvent implements Sender {
  private readonly network: Network
  readonly route: Route
  private readonly deliver: (segment: Segment) => void
  private readonly link: Link
  /** Segments that wait for the link, with the world time of each write. */
  private readonly unsent: { segment: Segment; readonly written: number }[] = []
  private readonly inFlight: { readonly segment: Segment; readonly arrival: number }[] = []
  private isCut = false

  constructor(network: Network, route: Route, deliver: (segment: Segment) => void) {
    super()
    this.network = network
    this.route = route
    this.link = network.link(route.from.name, route.to.name)
    this.deliver = deliver
  }

  get isEmpty(): boolean {
    return this.inFlight.length === 0 && !this.hasUnsent
  }

  /** Whether a segment that is sent now would arrive. */
  get canDeliver(): boolean {
    return !this.isCut && !this.network.drops(this.route)
  }

  get hasUnsent(): boolean {
    return this.unsent.length > 0
  }

  /** The bytes that fit onto the link at once: the bandwidth-delay product, by which TCP enlarges its buffers. */
  get capacity(): number {
    const { latency, bytesPerMs } = this.link.speed
    const delay = Math.max(latency, (this.inFlight.at(-1)?.arrival ?? 0) - this.network.schedule.now)
    return delay * (bytesPerMs < Infinity ? bytesPerMs : assumedBytesPerMs)
  }

  send(segment: Segment): void {
    const { link } = this
    const written = this.route.from.clock.worldTime

    if (link.speed.bytesPerMs === Infinity) {
      if (typeof segment !== 'string') link.carried += segment.length
      this.depart(segment, written, 0)
      return
    }

    this.unsent.push({ segment, written })
    link.serve(this)
  }

  /**
   * Puts a segment in flight. `written` is when it was written, and `transmissionMs` how long the link takes for it.
   */
  private depart(segment: Segment, written: number, transmissionMs: number): void {
    const { network } = this
    const arrival = Math.max(network.schedule.now, written) + transmissionMs + network.delay(this.route, this.link)

    // Only the first segment needs an event, because `happen` schedules the next.
    this.inFlight.push({ segment, arrival })
    if (this.inFlight.length === 1) network.schedule.add(arrival, this)
  }

  /**
   * The link gives this pipe a turn. Sends at most `bytesMax` bytes, splitting a segment if needed. Returns how many.
   */
  transmit(bytesMax: number): number {
    const { link, unsent } = this
    let bytes = 0

    for (let next = unsent[0]; next !== undefined && bytes < bytesMax; next = unsent[0]) {
      let { segment } = next
      const bytesLeft = bytesMax - bytes
      if (typeof segment !== 'string' && segment.length > bytesLeft) {
        next.segment = segment.subarray(bytesLeft)
        segment = segment.subarray(0, bytesLeft)
      } else {
        unsent.shift()
      }

      if (typeof segment !== 'string') bytes += segment.length
      this.depart(segment, next.written, bytes / link.speed.bytesPerMs)
    }

    return bytes
  }

  /** Loses all segments that have not arrived yet. */
  clear(): void {
    this.unsent.length = 0
    this.inFlight.length = 0
  }

  /** Stops all deliveries for good. */
  cut(): void {
    this.isCut = true
  }

  /** Delivers the segments that are due. The schedule calls this at the arrival time of the first one. */
  happen(): void {
    const { network, inFlight } = this
    if (this.isCut) return
    if (network.drops(this.route)) {
      network.afterRepair(() => this.happen())
      return
    }

    for (let next = inFlight[0]; next !== undefined; next = inFlight[0]) {
      if (next.arrival > network.schedule.now) {
        network.schedule.add(next.arrival, this)
        return
      }

      inFlight.shift()

      if (typeof next.segment !== 'string' && network.resets(this.route)) {
        this.cut()
        this.deliver('rst')
        return
      }

      this.deliver(next.segment)
    }
  }
}
