import type { RandomState } from 'synod/internal/core'
import { between } from 'synod/internal/simulator'
import type { Schedule, VirtualBottlenecks } from 'synod/internal/simulator'
import type { Host } from './process.ts'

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

/** The links between the machines. */
export class Network {
  readonly schedule: Schedule
  private readonly random: RandomState
  private readonly bottlenecks: VirtualBottlenecks
  private readonly faults = new Set<LinkFault>()
  private readonly retries: (() => void)[] = []
  /** The usual one-way latency of this network, in milliseconds. */
  private readonly latency: number

  constructor(schedule: Schedule, random: RandomState, bottlenecks: VirtualBottlenecks) {
    this.bottlenecks = bottlenecks
    this.schedule = schedule
    this.random = random
    this.latency = between(random, 0.1, 2)
  }

  /** Sends a packet, and returns the time until it arrives if it is not dropped. */
  delay(route: Route, bytes = 0): number {
    const { from, to } = route
    const sent = from.clock.worldTime
    const steady = sent - this.schedule.now + this.bottlenecks.transmit(`${from.name}>${to.name}`, sent, bytes)
    let delay = this.latency
    for (const fault of this.faults) {
      const extra = fault(route)
      if (extra < Infinity) delay += extra
    }
    return steady + delay * between(this.random, 0.5, 1.5)
  }

  drops(route: Route): boolean {
    const { from, to } = route
    if (to.powerFailures > 0 || from.powerFailures > 0) return true
    if (from !== to) for (const fault of this.faults) if (fault(route) === Infinity) return true
    return false
  }

  /** Returns the function that ends the fault. */
  disturb(fault: LinkFault): () => void {
    this.faults.add(fault)
    return () => {
      this.faults.delete(fault)
      this.retransmit()
    }
  }

  /** Calls `retry` soon after the next repair of any link. */
  afterRepair(retry: () => void): void {
    this.retries.push(retry)
  }

  retransmit(): void {
    for (const retry of this.retries.splice(0)) this.schedule.after(between(this.random, 0, retransmissionMs), retry)
  }
}
