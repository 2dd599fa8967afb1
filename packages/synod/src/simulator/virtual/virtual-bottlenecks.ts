import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import type { Bottleneck } from '../plan/bottlenecks.ts'
import { between, type Draws } from '../plan/draws.ts'

/** One direction of a link. It transmits one message at a time. */
interface Wire {
  latency: Milliseconds
  readonly bytesPerMs: number
  busyUntil: Milliseconds
  /** When each bulk message was sent, and when its sender learns that it has arrived. */
  receipts: { readonly sent: Milliseconds; readonly due: Milliseconds }[]
}

/** Computes the delays that bottlenecks cause. Without a bottleneck, a delay is zero. */
export class VirtualBottlenecks {
  private readonly wires = new Map<string, Wire>()
  private readonly syncTimes = new Map<NodeId, Milliseconds>()
  private readonly machines = new Map<NodeId, { readonly time: Milliseconds; readonly stream: RandomState }>()

  constructor(bottlenecks: readonly Bottleneck[], draws: Draws) {
    for (const one of bottlenecks) {
      if (one.type === 'link') {
        for (const ends of [one.between, one.between.toReversed()])
          this.wires.set(ends.join('>'), {
            latency: one.roundTrip / 2,
            bytesPerMs: 125 * one.megabits,
            busyUntil: 0,
            receipts: [],
          })
      } else if (one.type === 'sync') this.syncTimes.set(one.node, one.time)
      else this.machines.set(one.node, { time: one.time, stream: draws.for(`apply time of ${one.node}`) })
    }
  }

  /** Queues a message on the link `from>to`. Returns its delay, which includes the wait for earlier messages unless it `overtakes` them. */
  transmit(link: string, now: Milliseconds, bytes: number, overtakes = false): Milliseconds {
    const wire = this.wires.get(link)
    if (wire === undefined) return 0
    wire.busyUntil = Math.max(wire.busyUntil, now) + bytes / wire.bytesPerMs
    return (overtakes ? bytes / wire.bytesPerMs : wire.busyUntil - now) + wire.latency
  }

  /** Counts the message that was just transmitted toward the link's backlog. */
  expectReceipt(link: string, now: Milliseconds): void {
    const wire = this.wires.get(link)
    wire?.receipts.push({ sent: now, due: wire.busyUntil + 2 * wire.latency })
  }

  /** See `LinkDelays.backlog`. */
  backlog(link: string, now: Milliseconds): Milliseconds {
    const wire = this.wires.get(link)
    if (wire === undefined) return 0
    wire.receipts = wire.receipts.filter(({ due }) => due > now)
    return wire.receipts[0] === undefined ? 0 : Math.max(1, now - wire.receipts[0].sent)
  }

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

  syncTime(node: NodeId): Milliseconds {
    return this.syncTimes.get(node) ?? 0
  }

  /** The mean time of one step of the node's state machine. */
  applyTime(node: NodeId): Milliseconds {
    return this.machines.get(node)?.time ?? 0
  }

  drawApplyTime(node: NodeId): Milliseconds {
    const machine = this.machines.get(node)
    return machine === undefined ? 0 : machine.time * between(machine.stream, 0.5, 1.5)
  }
}
