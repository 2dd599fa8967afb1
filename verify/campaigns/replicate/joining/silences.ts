import type { NodeId } from 'synod/internal/core'

interface Pair {
  /** When each of the two members has last received a message from the other. */
  readonly heardAt: Map<NodeId, number>
  /** When their last long silence ended. */
  silenceEndedAt: number
}

/** Measures at the network when two members of a cluster were out of contact, in at least one direction. */
export class Silences {
  private readonly pairs = new Map<string, Pair>()
  private readonly durationMin: number

  /** Only silences of at least `durationMin` milliseconds count. */
  constructor(durationMin: number) {
    this.durationMin = durationMin
  }

  received(receiver: NodeId, sender: NodeId, now: number): void {
    const pair = this.pairOf(receiver, sender)
    pair.silenceEndedAt = this.lastSilentAt(receiver, sender, now)
    pair.heardAt.set(receiver, now)
  }

  /** Returns the end of the last long silence, or `now` if it lasts. */
  lastSilentAt(a: NodeId, b: NodeId, now: number): number {
    const { heardAt, silenceEndedAt } = this.pairOf(a, b)
    const lastContact = Math.min(heardAt.get(a) ?? -Infinity, heardAt.get(b) ?? -Infinity)
    return now - lastContact >= this.durationMin ? now : silenceEndedAt
  }

  private pairOf(a: NodeId, b: NodeId): Pair {
    const key = a < b ? `${a} ${b}` : `${b} ${a}`
    const pair = this.pairs.get(key) ?? { heardAt: new Map(), silenceEndedAt: -Infinity }
    this.pairs.set(key, pair)
    return pair
  }
}
