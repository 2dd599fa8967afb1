import type { RandomState } from 'synod/internal/core'
import { between } from 'synod/internal/simulator'
import type { Schedule } from 'synod/internal/simulator'
import { Link } from './link.ts'
import type { Host } from './process.ts'
import type { Speeds } from './speeds.ts'

/** One direction of a connection. */
export interface Route {
  readonly from: Host
  readonly to: Host
  /** The end that opened the connection. Some faults, such as a firewall, depend on it. */
  readonly opener: Host
}

/**
 * A network fault. It returns how many milliseconds it adds to the packets on a route: 0 if it does not affect that
 * route, and `Infinity` if it drops them.
 */
export type LinkFault = (route: Route) => number

/** The longest time until TCP retransmits over a link that works again, in milliseconds. */
export const retransmissionMs = 400

/**
 * The links between the machines of one simulation, and the faults on them. The network moves no data itself. Each
 * connection asks it how long a packet takes, and whether the packet gets through.
 */
export class Network {
  readonly schedule: Schedule
  private readonly random: RandomState
  private readonly speeds: Speeds
  /** By a name of the form `from>to`. */
  private readonly links = new Map<string, Link>()
  private readonly faults = new Set<LinkFault>()
  /** Data that arrives on a route that matches one of these conditions resets its connection. */
  private readonly resetConditions = new Set<(route: Route) => boolean>()
  /** A callback for each connection whose packets are being dropped, and which waits for a repair. */
  private readonly retries: (() => void)[] = []
  /** The usual one-way latency of this network, in milliseconds. It is drawn once for each run. */
  private readonly baseLatency: number

  constructor(schedule: Schedule, random: RandomState, speeds: Speeds) {
    this.speeds = speeds
    this.schedule = schedule
    this.random = random
    this.baseLatency = between(random, 0.1, 2)
  }

  /** The link from one machine to another. It is created at its first use. */
  link(from: string, to: string): Link {
    const name = `${from}>${to}`
    const link = this.links.get(name) ?? new Link(this.schedule, this.speeds.ofLink(from, to))
    this.links.set(name, link)
    return link
  }

  /**
   * Draws the time from a packet's departure to its arrival, if it is not dropped. A caller that already has the
   * route's link can pass it, which saves the lookup.
   *
   * The delay is the sum of two parts, which depend on whether the test has set an exact latency (`isExact`):
   *
   *                   the link's part              the network's part, which varies by ±50%
   *     normally      its latency                  `baseLatency` and the delays of faults
   *     `isExact`     its latency plus up to 1%    only the delays of faults
   */
  delay(route: Route, { speed }: Link = this.link(route.from.name, route.to.name)): number {
    const linkDelay = speed.isExact ? speed.latency * between(this.random, 1, 1.01) : speed.latency

    let networkDelay = speed.isExact ? 0 : this.baseLatency
    for (const fault of this.faults) {
      // No fault affects the loopback interface. A fault that drops packets is left to `drops`.
      const extra = route.from === route.to ? 0 : fault(route)
      if (extra < Infinity) networkDelay += extra
    }

    return linkDelay + networkDelay * between(this.random, 0.5, 1.5)
  }

  /** Whether the route loses all packets at the moment. */
  drops(route: Route): boolean {
    const { from, to } = route
    // `powerFailures` counts those that are still in effect, so above 0 the machine is off.
    if (to.powerFailures > 0 || from.powerFailures > 0) return true
    // No fault affects the loopback interface.
    if (from === to) return false

    for (const fault of this.faults) if (fault(route) === Infinity) return true
    return false
  }

  /** Adds a fault, and returns the function that ends it. */
  disturb(fault: LinkFault): () => void {
    this.faults.add(fault)
    return () => {
      this.faults.delete(fault)
      this.retryDroppedPackets()
    }
  }

  /** Until the returned function is called, data that arrives on a matching route resets its connection instead. */
  resetOn(matches: (route: Route) => boolean): () => void {
    this.resetConditions.add(matches)
    return () => void this.resetConditions.delete(matches)
  }

  /** Whether data that arrives on this route now must reset its connection. */
  resets(route: Route): boolean {
    return this.resetConditions.size > 0 && [...this.resetConditions].some((matches) => matches(route))
  }

  /**
   * Calls `retry` once, soon after the next repair. That repair may concern another link, so the retry may fail too.
   */
  afterRepair(retry: () => void): void {
    this.retries.push(retry)
  }

  /** A fault has ended. Each connection that has waited for a repair tries again after a random delay, as TCP would. */
  retryDroppedPackets(): void {
    for (const retry of this.retries.splice(0)) this.schedule.after(between(this.random, 0, retransmissionMs), retry)
  }
}
