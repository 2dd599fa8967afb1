import { ScheduledEvent } from 'synod/internal/simulator'
import type { Network, Route } from './network.ts'

/** Data, the end of the data, or a reset of the connection. */
export type Segment = Buffer | 'fin' | 'rst'

/** One direction of a TCP connection. Segments arrive in order, and wait while the link drops packets. */
export class Pipe extends ScheduledEvent {
  private readonly network: Network
  private readonly route: Route
  private readonly deliver: (segment: Segment) => void
  private readonly inFlight: { readonly segment: Segment; readonly arrival: number }[] = []
  private isCut = false

  constructor(network: Network, route: Route, deliver: (segment: Segment) => void) {
    super()
    this.network = network
    this.route = route
    this.deliver = deliver
  }

  get isEmpty(): boolean {
    return this.inFlight.length === 0
  }

  send(segment: Segment): void {
    const { network } = this
    const arrival = network.schedule.now + network.delay(this.route, typeof segment === 'string' ? 0 : segment.length)
    if (this.inFlight.push({ segment, arrival }) === 1) network.schedule.add(arrival, this)
  }

  /** Loses the segments that are in flight. */
  clear(): void {
    this.inFlight.length = 0
  }

  /** Nothing arrives any more. */
  cut(): void {
    this.isCut = true
  }

  happen(): void {
    const { network, inFlight } = this
    if (this.isCut) return
    if (network.drops(this.route)) return network.afterRepair(() => this.happen())
    for (let next = inFlight[0]; next !== undefined; next = inFlight[0]) {
      if (next.arrival > network.schedule.now) return network.schedule.add(next.arrival, this)
      inFlight.shift()
      this.deliver(next.segment)
    }
  }
}
