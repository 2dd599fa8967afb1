import { ScheduledEvent } from 'synod/internal/simulator'
import type { Link, Sender } from './link.ts'
import type { Network, Route } from './network.ts'

/** A unit of a TCP connection: data, the end of the data (`fin`), or a reset of the connection (`rst`). */
export type Segment = Buffer | 'fin' | 'rst'

/** To compute the capacity of a link without a bandwidth limit, we assume 1 Gbit/s. */
const assumedBytesPerMs = 125_000

/**
 * One direction of a TCP connection between two simulated sockets. A segment passes through these stages:
 *
 * 1. `send` queues it in `unsent`. If the link has no bandwidth limit, this stage and the next are skipped.
 * 2. The link gives its pipes turns, by calling `transmit`.
 * 3. `depart` draws the segment's arrival time, and adds it to `inFlight`.
 * 4. `happen` delivers it. The pipe is its own event: it adds itself to the schedule, which calls that method.
 *
 * As in TCP, segments arrive in order, and a network fault delays them rather than losing them.
 */
export class Pipe extends ScheduledEvent implements Sender {
  private readonly network: Network
  readonly route: Route
  /** Hands a segment to the receiving socket. */
  private readonly deliver: (segment: Segment) => void
  private readonly link: Link
  /**
   * `writtenAt` is the time of the write. It can lie ahead of the schedule's time, because a callback may spend
   * simulated time before it writes.
   */
  private readonly unsent: { segment: Segment; readonly writtenAt: number }[] = []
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

  /**
   * How many bytes can be on their way at once, which is the bandwidth times the delay. TCP enlarges its buffers by
   * this amount, so that a writer can keep a long link busy.
   */
  get capacity(): number {
    const { latency, bytesPerMs } = this.link.speed
    // A fault can make the real delay longer than the link's latency. The newest segment in flight shows by how much.
    const untilLastArrival = (this.inFlight.at(-1)?.arrival ?? 0) - this.network.schedule.now
    const delay = Math.max(latency, untilLastArrival)
    return delay * (bytesPerMs < Infinity ? bytesPerMs : assumedBytesPerMs)
  }

  send(segment: Segment): void {
    const { link } = this
    const writtenAt = this.route.from.clock.worldTime

    if (link.speed.bytesPerMs === Infinity) {
      if (typeof segment !== 'string') link.carried += segment.length
      const transmissionMs = 0
      this.depart(segment, writtenAt, transmissionMs)
      return
    }

    this.unsent.push({ segment, writtenAt })
    link.serve(this)
  }

  /** Puts a segment in flight. `transmissionMs` is the time until the link has sent its last byte. */
  private depart(segment: Segment, writtenAt: number, transmissionMs: number): void {
    const { network } = this
    const arrival = Math.max(network.schedule.now, writtenAt) + transmissionMs + network.delay(this.route, this.link)

    // Only the first segment in flight needs an event. When that is delivered, `happen` schedules the next.
    this.inFlight.push({ segment, arrival })
    if (this.inFlight.length === 1) network.schedule.add(arrival, this)
  }

  /** Uses this pipe's turn on the link. Sends at most `bytesMax` bytes, and returns how many it has sent. */
  transmit(bytesMax: number): number {
    const { link, unsent } = this
    let bytes = 0

    for (let next = unsent[0]; next !== undefined && bytes < bytesMax; next = unsent[0]) {
      let { segment } = next
      const bytesLeft = bytesMax - bytes
      if (typeof segment !== 'string' && segment.length > bytesLeft) {
        // The segment does not fit. Send its first part, and leave the rest at the front of the queue.
        next.segment = segment.subarray(bytesLeft)
        segment = segment.subarray(0, bytesLeft)
      } else {
        unsent.shift()
      }

      if (typeof segment !== 'string') bytes += segment.length
      // The segment is on the wire only after everything before it in this turn, so its time counts all of `bytes`.
      this.depart(segment, next.writtenAt, bytes / link.speed.bytesPerMs)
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
      // TCP would keep retransmitting. We simply try again when a fault has ended.
      network.afterRepair(() => this.happen())
      return
    }

    for (let next = inFlight[0]; next !== undefined; next = inFlight[0]) {
      if (next.arrival > network.schedule.now) {
        network.schedule.add(next.arrival, this)
        return
      }

      inFlight.shift()

      // A fault may turn arriving data into a reset, after which the pipe delivers nothing more.
      if (typeof next.segment !== 'string' && network.resets(this.route)) {
        this.cut()
        this.deliver('rst')
        return
      }

      this.deliver(next.segment)
    }
  }
}
