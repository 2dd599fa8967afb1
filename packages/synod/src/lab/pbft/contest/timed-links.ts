import type { LinkDelays, Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import type { SingleMessage } from '../../../protocols/pbft/index.ts'
import { chance, pick } from '../../../simulator/index.ts'
import type { Packet } from './arena.ts'
import { linkSpeedMin, type TimedConditions } from './timed-conditions.ts'

/** Larger messages queue for their link. Smaller ones overtake them. */
const smallBytesMax = 4096

interface Transfer {
  readonly packet: Packet
  /** The total size of the requests in the message. */
  readonly bytes: number
  readonly sentAt: Milliseconds
  readonly arrivesAt: Milliseconds
}

/** The network of a timed contest. It loses nothing, and each link has its own speed. */
export class TimedLinks {
  /** The messages in flight, in the order in which they were sent. */
  private transfers: Transfer[] = []
  /** In bytes per millisecond, by the names of the sender and the receiver. */
  private readonly speeds = new Map<string, number>()
  private now: Milliseconds = 0
  private readonly conditions: TimedConditions
  private readonly random: RandomState

  constructor(conditions: TimedConditions, random: RandomState) {
    this.conditions = conditions
    this.random = random
  }

  /** What this replica's transport tells its engine. */
  delaysAt(self: NodeId): LinkDelays {
    const { faulty, announcedBytes, isDistant, latency } = this.conditions
    return {
      roundTrip: () => (isDistant ? 2 * latency : 0),
      backlog: (to) => {
        if (faulty.includes(to)) return 1
        const [oldest] = this.queue(self, to)
        return oldest === undefined ? 0 : Math.max(1, this.now - oldest.sentAt)
      },
      arrivingBytes: (from) => (faulty.includes(from) ? announcedBytes : (this.queue(from, self)[0]?.bytes ?? 0)),
    }
  }

  /** Takes the packets that were sent just now, and returns those that have arrived by now. */
  exchange(sent: readonly Packet[], now: Milliseconds): Packet[] {
    this.now = now
    for (const packet of sent) this.send(packet)

    const arrived = this.transfers.filter(({ arrivesAt }) => arrivesAt <= now)
    this.transfers = this.transfers.filter(({ arrivesAt }) => arrivesAt > now)
    return arrived.map(({ packet }) => packet)
  }

  private send(packet: Packet): void {
    const { from, to, message } = packet
    const { faulty, latency, stalling } = this.conditions
    const bytes = requestBytesIn(message)
    const isStalled = faulty.includes(from) && message.type === 'prePrepare'
    const delay = chance(this.random, 0.1) ? latency / 2 : latency
    let arrivesAt = this.now + delay + (isStalled ? stalling : 0)

    if (bytes > smallBytesMax) {
      const linkFreeAt = this.queue(from, to).at(-1)?.arrivesAt ?? 0
      arrivesAt = Math.max(arrivesAt, linkFreeAt) + bytes / this.speedOf(from, to)
    }
    if (arrivesAt < Infinity) this.transfers.push({ packet, bytes, sentAt: this.now, arrivesAt })
  }

  /** The large messages on this link, oldest first. */
  private queue(from: NodeId, to: NodeId): Transfer[] {
    return this.transfers.filter(
      ({ packet, bytes }) => bytes > smallBytesMax && packet.from === from && packet.to === to,
    )
  }

  private speedOf(from: NodeId, to: NodeId): number {
    const link = `${from} ${to}`
    const speed = this.speeds.get(link) ?? linkSpeedMin * pick(this.random, [1, 1, 1, 2, 10])
    this.speeds.set(link, speed)
    return speed
  }
}

function requestBytesIn(message: SingleMessage): number {
  if (message.type === 'request') return message.command.bytes.length
  if (message.type !== 'entries') return 0
  return message.entries.reduce((sum, { request }) => sum + (request?.command.bytes.length ?? 0), 0)
}
