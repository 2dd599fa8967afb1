import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import type { Bottleneck } from '../plan/bottlenecks.ts'
import { between, type Draws } from '../plan/draws.ts'

/**
 * The sender's wait for confirmation that a bulk message (one that carries log entries) has arrived. Receipts are not
 * simulated as messages. Only their times are computed.
 */
interface Receipt {
  /** When the bulk message was sent. */
  readonly sent: Milliseconds
  /** When the sender learns that the message has arrived. */
  readonly due: Milliseconds
}

/** One direction of a slow link. It transmits one message at a time. */
interface Wire {
  /** The one-way delay. */
  latency: Milliseconds
  readonly bytesPerMs: number
  /** When the last queued message will have been transmitted. */
  busyUntil: Milliseconds
  /** The receipts that the sender has been waiting for, oldest first. */
  receipts: Receipt[]
}

/** A state machine that is slow to apply commands. */
interface SlowMachine {
  readonly meanStepTime: Milliseconds
  readonly stream: RandomState
}

/** One megabit per second is 125 bytes per millisecond. */
const bytesPerMsPerMegabit = 125

/**
 * Computes the delays that a simulated run's bottlenecks cause: slow links, disks and state machines. Without a
 * bottleneck, a delay is zero. Links are named `from>to`.
 */
export class VirtualBottlenecks {
  private readonly wires = new Map<string, Wire>()
  private readonly syncTimes = new Map<NodeId, Milliseconds>()
  private readonly stateMachines = new Map<NodeId, SlowMachine>()

  constructor(bottlenecks: readonly Bottleneck[], draws: Draws) {
    for (const bottleneck of bottlenecks) {
      if (bottleneck.type === 'link') {
        this.addWires(bottleneck)
      } else if (bottleneck.type === 'sync') {
        this.syncTimes.set(bottleneck.node, bottleneck.time)
      } else {
        const stream = draws.for(`apply time of ${bottleneck.node}`)
        this.stateMachines.set(bottleneck.node, { meanStepTime: bottleneck.time, stream })
      }
    }
  }

  /** Adds one wire for each direction. `link.between` names the two nodes. */
  private addWires(link: Extract<Bottleneck, { type: 'link' }>): void {
    for (const ends of [link.between, link.between.toReversed()]) {
      this.wires.set(ends.join('>'), {
        latency: link.roundTrip / 2,
        bytesPerMs: bytesPerMsPerMegabit * link.megabits,
        busyUntil: 0,
        receipts: [],
      })
    }
  }

  /**
   * Queues a message of this size on a link, and returns the time until it arrives. A message normally waits for those
   * before it. With `overtakes` it does not wait, but still uses up its share of the link's capacity.
   */
  transmit(link: string, now: Milliseconds, bytes: number, overtakes = false): Milliseconds {
    const wire = this.wires.get(link)
    if (wire === undefined) return 0

    const transmissionTime = bytes / wire.bytesPerMs
    wire.busyUntil = Math.max(wire.busyUntil, now) + transmissionTime
    const untilTransmitted = overtakes ? transmissionTime : wire.busyUntil - now
    return untilTransmitted + wire.latency
  }

  /**
   * Call this after `transmit` for a bulk message, so that the message counts toward the link's backlog. Its receipt is
   * due one round trip after the end of its transmission.
   */
  expectReceipt(link: string, now: Milliseconds): void {
    const wire = this.wires.get(link)
    wire?.receipts.push({ sent: now, due: wire.busyUntil + 2 * wire.latency })
  }

  /**
   * Returns the age of the oldest bulk message whose receipt has not arrived. The result is 0 only if there is no such
   * message, so one that was sent just now counts as 1 ms old. Receipts that have arrived are discarded on the way.
   */
  backlog(link: string, now: Milliseconds): Milliseconds {
    const wire = this.wires.get(link)
    if (wire === undefined) return 0

    wire.receipts = wire.receipts.filter(({ due }) => due > now)
    const oldest = wire.receipts[0]
    return oldest === undefined ? 0 : Math.max(1, now - oldest.sent)
  }

  /** Returns whether the link has a bottleneck. */
  limits(link: string): boolean {
    return this.wires.has(link)
  }

  roundTrip(link: string): Milliseconds {
    return 2 * (this.wires.get(link)?.latency ?? 0)
  }

  get longestRoundTrip(): Milliseconds {
    return 2 * Math.max(0, ...Array.from(this.wires.values(), ({ latency }) => latency))
  }

  /** Shortens every longer round trip to this one. */
  limitRoundTrips(roundTrip: Milliseconds): void {
    for (const wire of this.wires.values()) wire.latency = Math.min(wire.latency, roundTrip / 2)
  }

  /** The time that is added to each of the node's disk syncs. */
  syncTime(node: NodeId): Milliseconds {
    return this.syncTimes.get(node) ?? 0
  }

  /** The mean time of one step of the node's state machine. */
  applyTime(node: NodeId): Milliseconds {
    return this.stateMachines.get(node)?.meanStepTime ?? 0
  }

  /** Returns a random time for one step of the node's state machine, from 0.5 to 1.5 times the mean. */
  drawApplyTime(node: NodeId): Milliseconds {
    const machine = this.stateMachines.get(node)
    return machine === undefined ? 0 : machine.meanStepTime * between(machine.stream, 0.5, 1.5)
  }
}
