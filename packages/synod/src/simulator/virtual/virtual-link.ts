import { choose, random, type Channel, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import { draw, type Draws, type Duration } from '../plan/draws.ts'
import type { FaultName } from '../plan/faults.ts'

/** A temporary fault on a link. If several overlap, the worst of each kind applies. */
export interface LinkImpairment {
  /** No frame arrives. */
  readonly cut?: boolean
  /** The fraction of frames that is affected, from 0 to 1. */
  readonly loss?: number
  readonly duplication?: number
  readonly corruption?: number
  /** Each frame takes its own time, and may overtake others. */
  readonly reordering?: boolean
  /** How long a frame takes, instead of the usual time. */
  readonly latency?: Duration
}

/** The loss, duplication or corruption of one message. Shrinking replaces random faults with a list of these. */
export interface Deviation {
  /** The link, written `from>to`. */
  readonly link: string
  /** The message's position among those sent on the link, from 0. */
  readonly frame: number
  readonly fate: 'lost' | 'doubled' | 'damaged'
}

/** The receiving end of a link. */
export interface LinkEnd {
  /** A copy of a frame will arrive at that time. */
  arrives(at: Milliseconds, frame: Uint8Array): void
  /** A fault has hit a frame. */
  faultOccurred(fault: FaultName, fate?: Deviation['fate']): void
}

const healthy: LinkImpairment = {}

/**
 * One direction of the simulated network between two machines. It decides when each frame (an encoded message) arrives,
 * and its fate: whether it is lost, duplicated or corrupted. Each link has its own random streams and its own faults.
 */
export class VirtualLink {
  readonly name: string
  /** How many frames were sent over it. */
  sent = 0
  /**
   * How many handshakes were accepted over it, which tells a new connection from an old one. Only those count in which
   * the sender reports what it last saw of the receiver (`Hello.lastSeen`). Runs from older replay files report
   * nothing.
   */
  handshakes = 0
  /** @internal How often its connections were reset. */
  resets = 0
  private readonly usualLatency: Duration
  private readonly end: LinkEnd
  /** The random streams for the frames' latencies, and for their fates. */
  private readonly times: RandomState
  private readonly fates: RandomState
  /** The active faults, and their combined effect. */
  private readonly impairments = new Set<LinkImpairment>()
  private impairment: LinkImpairment = healthy
  /** When the last frame arrives on each connection. */
  private readonly lastArrivals: Record<Channel, Milliseconds> = { urgent: 0, bulk: 0, snapshot: 0 }
  /** Fates that the plan fixes for individual frames, by frame number. */
  readonly planned: Map<number, Deviation['fate']> = new Map()

  constructor(from: NodeId, to: NodeId, usual: Duration, draws: Draws, end: LinkEnd) {
    this.end = end
    this.name = `${from}>${to}`
    this.usualLatency = usual
    this.times = draws.for(`latency of ${this.name}`)
    this.fates = draws.for(`fates on ${this.name}`)
  }

  get isCut(): boolean {
    return this.impairment.cut === true
  }

  get isImpaired(): boolean {
    return this.impairments.size > 0
  }

  impair(impairment: LinkImpairment): void {
    this.impairments.add(impairment)
    this.impairment = combined(this.impairments)
  }

  restore(impairment: LinkImpairment): void {
    this.impairments.delete(impairment)
    this.impairment = combined(this.impairments)
  }

  /** Draws one latency. Handshakes use it too, although they do not count as frames. */
  latency(): Milliseconds {
    return draw(this.times, this.impairment.latency ?? this.usualLatency)
  }

  /** Sends a frame at `now`, and tells the receiving end about each copy that will arrive. */
  send(now: Milliseconds, frame: Uint8Array, channel: Channel = 'urgent'): void {
    const number = this.sent++
    const { impairment, end } = this
    // Drawn even for a lost frame, so that one frame's fate does not change the random numbers of the next.
    const time = this.latency()
    const plannedFate = this.planned.size > 0 ? this.planned.get(number) : undefined
    const fate = plannedFate ?? this.drawFate()

    if (impairment.cut === true) {
      end.faultOccurred('partition')
      return
    }
    if (fate === 'lost') {
      end.faultOccurred('loss', fate)
      return
    }

    if (impairment.latency !== undefined) end.faultOccurred('latency')
    if (fate === 'damaged') {
      end.faultOccurred('corruption', fate)
      frame = damaged(frame, number)
    }
    end.arrives(this.arrival(now + time, channel), frame)
    if (fate === 'doubled') {
      end.faultOccurred('duplication', fate)
      end.arrives(this.arrival(now + 2 * time, channel), frame.slice())
    }
  }

  /** Returns when the receiver learns of a connection that was closed at `now`: after the frames in flight. */
  closeArrival(now: Milliseconds): Milliseconds {
    const { bulk, snapshot } = this.lastArrivals
    return this.arrival(Math.max(now + this.latency(), bulk, snapshot), 'urgent')
  }

  /** Draws what the active faults do to one frame. Undefined means that it arrives once and intact. */
  private drawFate(): Deviation['fate'] | undefined {
    if (this.impairment === healthy) return undefined
    const { loss = 0, duplication = 0, corruption = 0 } = this.impairment
    if (loss + duplication + corruption === 0) return undefined

    const drawn = random(this.fates)
    if (drawn < loss) return 'lost'
    if (drawn < loss + duplication) return 'doubled'
    return drawn < loss + duplication + corruption ? 'damaged' : undefined
  }

  /**
   * Returns when a frame arrives that would arrive `at` if it were alone. It waits for the earlier frames of its
   * channel, as on a TCP connection, unless the link has a reordering fault.
   */
  private arrival(at: Milliseconds, channel: Channel): Milliseconds {
    if (this.impairment.reordering === true) {
      if (at < this.lastArrivals[channel]) this.end.faultOccurred('reordering')
      return at
    }

    this.lastArrivals[channel] = Math.max(this.lastArrivals[channel], at)
    return this.lastArrivals[channel]
  }

  /** @deprecated Use `impair`. */
  impose(impairment: LinkImpairment): void {
    this.impair(impairment)
  }

  /** @deprecated Use `restore`. */
  lift(impairment: LinkImpairment): void {
    this.restore(impairment)
  }
}

/** Returns the worst of each kind of fault. */
function combined(impairments: ReadonlySet<LinkImpairment>): LinkImpairment {
  if (impairments.size === 0) return healthy

  let all: LinkImpairment = healthy
  for (const impairment of impairments) {
    const latency = impairment.latency ?? all.latency
    all = {
      cut: impairment.cut === true || all.cut === true,
      reordering: impairment.reordering === true || all.reordering === true,
      loss: Math.max(impairment.loss ?? 0, all.loss ?? 0),
      duplication: Math.max(impairment.duplication ?? 0, all.duplication ?? 0),
      corruption: Math.max(impairment.corruption ?? 0, all.corruption ?? 0),
      ...(latency === undefined ? {} : { latency }),
    }
  }
  return all
}

/**
 * Returns a copy with one bit flipped. The frame's number and length choose the bit, so a replay flips the same one.
 */
function damaged(frame: Uint8Array, number: number): Uint8Array {
  const copy = frame.slice()
  const stream: RandomState = { x: number, y: 1, z: 2, w: frame.length | 1 }
  const bit = choose(stream, 8 * copy.length)
  const at = bit >> 3
  copy[at] = (copy[at] ?? 0) ^ (1 << (bit & 7))
  return copy
}
