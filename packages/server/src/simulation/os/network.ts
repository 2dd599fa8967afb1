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
  /** The end that opened the connection. */
  readonly opener: Host
}

/** A fault on some links. It returns the extra delay of a route's packets: `Infinity` drops them. */
export type LinkFault = (route: Route) => number

/** The longest time until TCP retransmits over a link that works again, in milliseconds. */
export const retransmissionMs = 400

/**
 * The links between the machines of one simulation, and the faults on them. A `Pipe` asks it how long each segment
 * takes, and whether it gets through.
 */
export class Network {
  readonly schedule: Schedule
  private readonly random: RandomState
  private readonly speeds: Speeds
  private readonly links = new Map<string, Link>()
  private readonly faults = new Set<LinkFault>()
  /** The conditions that `resetOn` has added. */
  private readonly resetters = new Set<(route: Route) => boolean>()
  /** The callbacks that `afterRepair` has added. */
  private readonly retries: (() => void)[] = []
  /** The usual one-way latency of this network, in milliseconds. */
  private readonly latency: number

  constructor(schedule: Schedule, random: RandomState, speeds: Speeds) {
    this.speeds = speeds
    this.schedule = schedule
    this.random = random
    this.latency = between(random, 0.1, 2)
  }

  /** The link from one machine to another. It is created at its first use. */
  link(from: string, to: string): Link {
    const name = `${from}>${to}`
    const link = this.links.get(name) ?? new Link(this.schedule, this.speeds.ofLink(from, to))
    this.links.set(name, link)
    return link
  }

  /** Draws the time from a packet's departure to its arrival, if it is not dropped. */
  delay(route: Route, { speed }: Link = this.link(route.from.name, route.to.name)): number {
    // If the test has set the latency (`isExact`), it varies by 1%. Otherwise the network's own random latency is
    // added.
    const fixedDelay = speed.isExact ? speed.latency * between(this.random, 1, 1.01) : speed.latency

    let variableDelay = speed.isExact ? 0 : this.latency
    for (const fault of this.faults) {
      const extra = route.from === route.to ? 0 : fault(route)
      if (extra < Infinity) variableDelay += extra
    }

    return fixedDelay + variableDelay * between(this.random, 0.5, 1.5)
  }

  /** Whether the route loses all packets at the moment. */
  drops(route: Route): boolean {
    const { from, to } = route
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
      this.retransmit()
    }
  }

  /** Until the returned function is called, data that arrives on a matching route resets its connection instead. */
  resetOn(matches: (route: Route) => boolean): () => void {
    this.resetters.add(matches)
    return () => void this.resetters.delete(matches)
  }

  /** Whether data that arrives on this route now must reset its connection. */
  resets(route: Route): boolean {
    return this.resetters.size > 0 && [...this.resetters].some((matches) => matches(route))
  }

  /** Calls `retry` soon after the next repair of any link. */
  afterRepair(retry: () => void): void {
    this.retries.push(retry)
  }

  /** Lets the connections that have waited for a repair try again. */
  retransmit(): void {
    for (const retry of this.retries.splice(0)) this.schedule.after(between(this.random, 0, retransmissionMs), retry)
  }
}
