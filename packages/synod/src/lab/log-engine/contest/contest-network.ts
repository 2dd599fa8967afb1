import { choose, random, type Milliseconds, type NodeId, type RandomState, type Term } from '../../../core/index.ts'

/** Tells a leader that its heartbeat has arrived, while the real response waits for a slow disk. */
export interface SignOfLife {
  readonly term: Term
  readonly round: number
}

export interface Packet<Message> {
  readonly from: NodeId
  readonly to: NodeId
  readonly content: { readonly message: Message } | SignOfLife
  /** The type of the message. */
  readonly type: string
  /** The size of a message with log entries. It is 0 for the others, which overtake those. */
  readonly bulkBytes: number
  /** If set, only this process of the receiver may get the packet. */
  readonly life: number | undefined
  /** The number of the event in which it was sent. */
  readonly sentIn: number
  readonly sentAt: Milliseconds
}

/** An `open` link delivers, a `cut` one loses, and a `holding` one keeps its packets until the scheduler frees them. */
export type LinkState = 'open' | 'holding' | 'cut'

/** Says in which state the link between two members is, for a message of this type. */
type Links = (from: NodeId, to: NodeId, type: string) => LinkState

/** How the open links behave. */
export interface Weather {
  /** The shortest and the longest time of a packet. */
  readonly delay: readonly [Milliseconds, Milliseconds]
  /** The probability that a packet is held, although its link is open. */
  readonly straggling: number
  /** The probability that a held copy remains of a packet that is delivered. */
  readonly duplicating: number
  readonly bytesPerMillisecond: number
}

export interface Travelling<Message> {
  readonly packet: Packet<Message>
  readonly dueAt: Milliseconds
}

/** The limit is for each type of message, so that heartbeats do not crowd out the rare ones. */
const heldOfOneTypeMax = 12

/** The links of a contest, and the packets on them. */
export class ContestNetwork<Message> {
  weather: Weather
  travelling: Travelling<Message>[] = []
  private readonly held = new Map<string, Packet<Message>[]>()
  private linkState: Links = () => 'open'
  private readonly stream: RandomState

  constructor(stream: RandomState, weather: Weather) {
    this.stream = stream
    this.weather = weather
  }

  /** Changes the links. This also affects the packets that are on their way. */
  connect(linkState: Links): void {
    this.linkState = linkState
    this.travelling = this.travelling.filter(({ packet }) => this.passes(packet))
  }

  /** Changes the links that `isAffected` selects, and leaves the others as they are. */
  impair(isAffected: (from: NodeId, to: NodeId) => boolean, state: LinkState): void {
    const before = this.linkState
    this.connect((from, to, type) => (isAffected(from, to) ? state : before(from, to, type)))
  }

  send(packet: Packet<Message>): void {
    if (!this.passes(packet)) return

    const { straggling, duplicating } = this.weather
    const luck = random(this.stream)
    if (luck < straggling + duplicating) this.hold(packet)
    if (luck >= straggling) this.travelling.push({ packet, dueAt: this.arrivalOf(packet) })
  }

  /** Holds or loses the packet unless its link is open. */
  private passes(packet: Packet<Message>): boolean {
    const state = this.linkState(packet.from, packet.to, packet.type)
    if (state === 'holding') this.hold(packet)
    return state === 'open'
  }

  private hold(packet: Packet<Message>): void {
    const ofType = this.held.get(packet.type) ?? []
    this.held.set(packet.type, ofType)

    // The oldest are the most interesting, so a random one makes room.
    if (ofType.length < heldOfOneTypeMax) ofType.push(packet)
    else ofType[choose(this.stream, heldOfOneTypeMax)] = packet
  }

  private arrivalOf({ from, to, bulkBytes, sentAt }: Packet<Message>): Milliseconds {
    const { delay, bytesPerMillisecond } = this.weather
    const [shortest, longest] = delay
    const arrival = sentAt + shortest + random(this.stream) * (longest - shortest)
    if (bulkBytes === 0 || bytesPerMillisecond === Infinity) return arrival

    const queuedUntil = this.bulkOn(from, to).map(({ dueAt }) => dueAt)
    return Math.max(arrival, ...queuedUntil) + bulkBytes / bytesPerMillisecond
  }

  private bulkOn(from: NodeId, to: NodeId): Travelling<Message>[] {
    return this.travelling.filter(({ packet }) => packet.bulkBytes > 0 && packet.from === from && packet.to === to)
  }

  /** For how long the oldest message with log entries has been on this link, or 0 if there is none. */
  backlog(from: NodeId, to: NodeId, now: Milliseconds): Milliseconds {
    const [oldest] = this.bulkOn(from, to)
    return oldest === undefined ? 0 : Math.max(1, now - oldest.packet.sentAt)
  }

  /** Lets the selected held packets arrive soon and in any order, whatever the state of their links. */
  release(isSelected: (packet: Packet<Message>) => boolean, now: Milliseconds): void {
    for (const [type, packets] of this.held) {
      const stillHeld: Packet<Message>[] = []
      for (const packet of packets) {
        if (isSelected(packet)) this.travelling.push({ packet, dueAt: now + random(this.stream) })
        else stillHeld.push(packet)
      }
      this.held.set(type, stillHeld)
    }
  }

  /** The packet that arrives first. */
  next(): Travelling<Message> | undefined {
    let first: Travelling<Message> | undefined
    for (const candidate of this.travelling) if (first === undefined || candidate.dueAt < first.dueAt) first = candidate
    return first
  }

  remove(arrived: Travelling<Message>): void {
    this.travelling.splice(this.travelling.indexOf(arrived), 1)
  }
}
