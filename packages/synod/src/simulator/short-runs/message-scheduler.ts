import { majority, present, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import { FrameArrival } from '../node-event.ts'
import { between, chance, pick, shuffled } from '../plan/draws.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Deviation } from '../virtual/virtual-link.ts'
import type { World } from '../world.ts'

export interface MessageSchedulerOptions {
  readonly stream: RandomState
  readonly nodes: readonly NodeId[]
  /** The protocol's time scale, which is close to its timeouts. */
  readonly pace: Milliseconds
  /** The time that a message takes if it is not held back. */
  readonly latency: Milliseconds
  /** The end of the run. */
  readonly end: Milliseconds
  readonly mayLose: boolean
  readonly mayHold: boolean
}

interface Message {
  readonly from: NodeId
  readonly to: NodeId
  /** Its position among the messages on its link. */
  readonly frame: number
  readonly sentAt: Milliseconds
  readonly depth: number
  /** Hands the message to its receiver. */
  readonly arrive: () => void
  /** How much longer than usual it has taken. Undefined unless it has arrived. */
  lateBy?: Milliseconds
}

/** How the messages of one run are treated. The numbers are probabilities. */
interface Style {
  /** Whether the first messages of each attempt reach only a bare majority. */
  readonly hasBareMajorities: boolean
  readonly requestLoss: number
  readonly requestHold: number
  readonly responseHold: number
}

const styles: readonly Style[] = [
  // Attempts break off halfway.
  { hasBareMajorities: true, requestLoss: 0.5, requestHold: 0.1, responseHold: 0.8 },
  // Each response comes when its receiver has moved on.
  { hasBareMajorities: true, requestLoss: 0, requestHold: 0, responseHold: 1 },
  // All messages are treated alike, which suits protocols without requests and responses.
  { hasBareMajorities: false, requestLoss: 0.1, requestHold: 0.6, responseHold: 0.6 },
]

/**
 * Delivers, loses and holds back the messages of a short run, in place of the world's links. It never reads a message,
 * and knows only its _depth_ in a chain of reactions. A message that follows an input or a timeout has depth 1, and
 * begins an _attempt_. A reaction to it has depth 2, and so on. Odd depths count as requests, even ones as responses.
 *
 * A held message is most harmful when it can be mistaken for a new one. So it is usually released just after its
 * receiver has sent something.
 */
export class MessageScheduler<Simulated extends SimulatedNode> {
  /** A node that no longer exchanges messages. Once it is set, new messages among the others are left alone. */
  isolated: NodeId | undefined
  private readonly options: MessageSchedulerOptions
  private readonly style: Style
  private currentWorld: World<Simulated> | undefined
  private readonly messages: Message[] = []
  private readonly held = new Set<Message>()
  /** The number of messages so far, by link. */
  private readonly frameCounts = new Map<string, number>()
  private readonly lastArrivals = new Map<NodeId, { readonly at: Milliseconds; readonly depth: number }>()
  /** The messages that a node sends at one instant form a burst. `missed` are the nodes that they do not reach. */
  private burst: { readonly from: NodeId; readonly at: Milliseconds; readonly missed: readonly NodeId[] } | undefined

  constructor(options: MessageSchedulerOptions) {
    this.options = options
    this.style = pick(options.stream, styles)
  }

  /** From now on, all of the world's messages pass through this scheduler. */
  takeOver(world: World<Simulated>): void {
    this.currentWorld = world
    world.onFrame = (from, to, bytes) => {
      this.send(from, to, bytes)
      // The link must not deliver the message too.
      return false
    }
  }

  get now(): Milliseconds {
    return this.world.now
  }

  private get world(): World<Simulated> {
    return present(this.currentWorld, 'the scheduler has taken over a world')
  }

  /** Returns the deviations that make the world's links treat all messages so far in the same way. */
  deviations(): Deviation[] {
    const { mayLose, mayHold, end } = this.options

    return this.messages.flatMap(({ from, to, frame, lateBy }): Deviation[] => {
      const link = `${from}>${to}`
      if (lateBy === undefined && mayLose) return [{ link, frame, fate: 'lost' }]

      // If no message may be lost, one that has not arrived is late until the end of the run.
      const by = lateBy ?? end
      return by > 0 && mayHold ? [{ link, frame, fate: 'late', by }] : []
    })
  }

  private send(from: NodeId, to: NodeId, bytes: Uint8Array): void {
    const { world, style, now } = this
    const { stream, pace, latency, mayHold } = this.options

    const link = `${from}>${to}`
    const frame = this.frameCounts.get(link) ?? 0
    this.frameCounts.set(link, frame + 1)

    // A message counts as a reaction to one that has arrived within `latency`, which leaves time for a disk sync.
    const cause = this.lastArrivals.get(from)
    const depth = cause !== undefined && now - cause.at < latency ? cause.depth + 1 : 1
    const arrival = new FrameArrival(world, world.node(to), from, bytes, world.trace.count)
    const message = { from, to, frame, sentAt: now, depth, arrive: () => world.deliver(arrival) }
    this.messages.push(message)

    if (this.burst?.from !== from || this.burst.at !== now) this.beginBurst(message)
    if (this.isolated !== undefined) return this.deliver(message, 0)

    const isRequest = depth % 2 === 1
    const isLost = this.burst?.missed.includes(to) === true || (isRequest && chance(stream, style.requestLoss))
    if (isLost && this.mayWithhold) return

    const isHeld = mayHold && chance(stream, isRequest ? style.requestHold : style.responseHold)
    if (!isHeld) return this.deliver(message, 0)

    // A protocol without timers may never send again, so the message is not held forever.
    this.held.add(message)
    world.schedule.after(pace * between(stream, 1, 4), () => this.release(message))
  }

  /** Whether a message may fail to arrive within the run. */
  private get mayWithhold(): boolean {
    return this.options.mayLose || this.options.mayHold
  }

  private beginBurst({ from, sentAt, depth }: Message): void {
    const { stream, nodes } = this.options

    const peers = nodes.filter((id) => id !== from)
    const isLimited = depth === 1 && this.style.hasBareMajorities
    const missed = isLimited ? shuffled(stream, peers).slice(majority(nodes.length) - 1) : []
    this.burst = { from, at: sentAt, missed }

    for (const message of this.held) {
      // A new attempt gets only responses to earlier first messages. The deeper ones wait until it has come as far.
      const isTooEarly = depth === 1 && message.depth > 2
      const probabilityAtReceiver = isTooEarly ? 0 : 0.75
      if (chance(stream, message.to === from ? probabilityAtReceiver : 0.1)) this.release(message)
    }
  }

  private release(message: Message): void {
    if (!this.held.delete(message)) return

    const usualArrival = message.sentAt + this.options.latency
    this.deliver(message, Math.max(0, Math.ceil(this.now - usualArrival)))
  }

  private deliver(message: Message, lateBy: Milliseconds): void {
    const { from, to, sentAt, depth } = message

    this.world.schedule.at(sentAt + this.options.latency + lateBy, () => {
      const isCutOff = from === this.isolated || to === this.isolated
      if (isCutOff && this.mayWithhold) return

      message.lateBy = lateBy
      this.lastArrivals.set(to, { at: this.now, depth })
      message.arrive()
    })
  }
}
