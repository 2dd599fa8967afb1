import { choose, random, type Channel, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import { draw, type Draws, type Duration } from '../plan/draws.ts'
import type { FaultName } from '../plan/faults.ts'
import { combine, healthy, type LinkImpairment } from './link-impairment.ts'

/**
 * The loss, delay, duplication or corruption of one particular message. To simplify a failing run, the simulator replaces
 * faults such as "lose 30% of the messages" with a list of these.
 */
export interface Deviation {
  /** The link, written `from>to`. */
  readonly link: string
  /** The message's position among those sent on the link, from 0. */
  readonly frame: number
  readonly fate: 'lost' | 'doubled' | 'damaged' | 'late'
  /** For a late message, how many milliseconds longer it takes. Later ones overtake it only with a reordering fault. */
  readonly by?: Milliseconds
}

/** The receiving end of a link. */
export interface LinkEnd {
  /** A copy of a frame will arrive at that time. */
  arrives(at: Milliseconds, frame: Uint8Array): void
  /** A fault has hit a frame. `fate` is given if the frame was lost, duplicated or corrupted. */
  faultOccurred(fault: FaultName, fate?: Deviation['fate']): void
}

/**
 * One direction of the simulated network between two machines. It decides when each frame (an encoded message) arrives,
 * and its fate: whether it is lost, duplicated or corrupted. Each link has its own random streams and its own faults.
 */
export class VirtualLink {
  readonly name: string
  /** How many frames were sent over it. */
  sent = 0
  /**
   * How many handshakes were accepted over this link. When the news of a closed connection arrives, the simulator
   * ignores it if this count has grown meanwhile, because a newer connection has then replaced that one.
   *
   * In runs from older replay files, the count stays 0, so that they repeat exactly.
   */
  handshakes = 0
  /** @internal How often its connections were reset. */
  resets = 0
  private readonly usualLatency: Duration
  private readonly end: LinkEnd
  private readonly latencyStream: RandomState
  private readonly fateStream: RandomState
  private readonly activeImpairments = new Set<LinkImpairment>()
  /** The combined effect of the active impairments. */
  private effect: LinkImpairment = healthy
  /** A link has one connection for each channel. This is when the last frame so far arrives on each of them. */
  private readonly lastArrivals: Record<Channel, Milliseconds> = { urgent: 0, bulk: 0, snapshot: 0 }
  /** Fates that the plan fixes for individual frames, by frame number. */
  readonly planned: Map<number, Deviation['fate']> = new Map()
  /** The extra time that each late frame takes, by frame number. */
  private readonly plannedDelays = new Map<number, Milliseconds>()

  /** `usual` is the latency while the link has no fault. */
  constructor(from: NodeId, to: NodeId, usual: Duration, draws: Draws, end: LinkEnd) {
    this.end = end
    this.name = `${from}>${to}`
    this.usualLatency = usual
    this.latencyStream = draws.for(`latency of ${this.name}`)
    this.fateStream = draws.for(`fates on ${this.name}`)
  }

  get isCut(): boolean {
    return this.effect.cut === true
  }

  get isImpaired(): boolean {
    return this.activeImpairments.size > 0
  }

  /** @internal Fixes the fate of one frame. */
  plan({ frame, fate, by }: Deviation): void {
    this.planned.set(frame, fate)
    if (by !== undefined) this.plannedDelays.set(frame, by)
  }

  /** Adds a fault, which lasts until the same object is passed to `restore`. */
  impair(impairment: LinkImpairment): void {
    this.activeImpairments.add(impairment)
    this.effect = combine(this.activeImpairments)
  }

  restore(impairment: LinkImpairment): void {
    this.activeImpairments.delete(impairment)
    this.effect = combine(this.activeImpairments)
  }

  /** Draws a random latency, for a frame or for a handshake. */
  latency(): Milliseconds {
    return draw(this.latencyStream, this.effect.latency ?? this.usualLatency)
  }

  /** Sends a frame at `now`, and tells the receiving end about each copy that will arrive. */
  send(now: Milliseconds, frame: Uint8Array, channel: Channel = 'urgent'): void {
    const frameNumber = this.sent++
    const { effect, end } = this

    // The latency is drawn even for a frame that will be lost. Otherwise, one frame's fate would change the latencies
    // of all later frames.
    const latency = this.latency()
    const plannedFate = this.planned.size > 0 ? this.planned.get(frameNumber) : undefined
    const fate = plannedFate ?? this.drawFate()

    if (effect.cut === true) {
      end.faultOccurred('partition')
      return
    }
    if (fate === 'lost') {
      end.faultOccurred('loss', fate)
      return
    }

    if (effect.latency !== undefined || fate === 'late') end.faultOccurred('latency')
    if (fate === 'damaged') {
      end.faultOccurred('corruption', fate)
      frame = withFlippedBit(frame, frameNumber)
    }
    const delay = fate === 'late' ? (this.plannedDelays.get(frameNumber) ?? 0) : 0
    end.arrives(this.reserveArrival(now + latency + delay, channel), frame)

    // A duplicate takes twice as long as the original.
    if (fate === 'doubled') {
      end.faultOccurred('duplication', fate)
      end.arrives(this.reserveArrival(now + 2 * latency, channel), frame.slice())
    }
  }

  /**
   * Returns when the receiver learns that the sender has closed its connections at `now`. The news travels like an
   * urgent frame, but does not overtake the frames in flight on the other two channels either.
   */
  closeArrival(now: Milliseconds): Milliseconds {
    const { bulk, snapshot } = this.lastArrivals
    return this.reserveArrival(Math.max(now + this.latency(), bulk, snapshot), 'urgent')
  }

  /** Draws what the active faults do to one frame. Undefined means that it arrives once and intact. */
  private drawFate(): Deviation['fate'] | undefined {
    if (this.effect === healthy) return undefined
    const { loss = 0, duplication = 0, corruption = 0 } = this.effect
    if (loss + duplication + corruption === 0) return undefined

    const drawn = random(this.fateStream)
    if (drawn < loss) return 'lost'
    if (drawn < loss + duplication) return 'doubled'
    return drawn < loss + duplication + corruption ? 'damaged' : undefined
  }

  /**
   * Takes the time `at` when a frame would arrive if it were alone, and returns when it really arrives. As on a TCP
   * connection, it queues behind the earlier frames of its channel, unless the link has a reordering fault.
   */
  private reserveArrival(at: Milliseconds, channel: Channel): Milliseconds {
    if (this.effect.reordering === true) {
      if (at < this.lastArrivals[channel]) this.end.faultOccurred('reordering')
      return at
    }

    this.lastArrivals[channel] = Math.max(this.lastArrivals[channel], at)
    return this.lastArrivals[channel]
  }
}

/** Returns a copy of the frame with one bit flipped. */
function withFlippedBit(frame: Uint8Array, frameNumber: number): Uint8Array {
  const copy = frame.slice()

  // Seed a generator with only the frame's number and length, so that a replay flips the same bit. The four fields are
  // the state of an xorshift generator, for which any values will do unless all are 0.
  const stream: RandomState = { x: frameNumber, y: 1, z: 2, w: frame.length | 1 }
  const bitIndex = choose(stream, 8 * copy.length)

  const byteIndex = bitIndex >> 3
  copy[byteIndex] = (copy[byteIndex] ?? 0) ^ (1 << (bitIndex & 7))
  return copy
}
