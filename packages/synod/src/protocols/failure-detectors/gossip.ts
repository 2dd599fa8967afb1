import {
  Subprotocol,
  type Milliseconds,
  type NodeId,
  type SubprotocolEnvironment,
  type TimerName,
} from '../../core/index.ts'
import {
  freshness,
  including,
  initialDetectorState,
  without,
  type DetectorClass,
  type DetectorState,
  type FailureDetector,
} from './detector.ts'
import type { DetectorMessage } from './messages.ts'

/** Options for `GossipDetector`. */
export interface GossipOptions {
  /** Minimum interval between messages with the list of suspects, in milliseconds. */
  readonly gossipMin: Milliseconds
  /** Maximum interval between those messages, in milliseconds. Each interval is random. */
  readonly gossipMax: Milliseconds
}

/**
 * A detector that wraps another, the inner one. It is enough for the inner detector that some process suspects each
 * crashed one (weak completeness). This detector spreads the news, so that all do (strong completeness). In the terms
 * of Chandra and Toueg 1996 (figure 3 and theorem 2), it turns ◊W into ◊S, and W into S.
 *
 * Each process sends its inner detector's suspects to all others. A receiver adds them to its own suspects, and stops
 * suspecting the sender.
 */
export class GossipDetector extends Subprotocol<DetectorState> implements FailureDetector {
  static readonly promises: DetectorClass = {
    name: '◊S',
    completeness: 'strong',
    accuracy: 'eventual weak',
    assumes: 'an underlying ◊W detector, and fair-lossy links',
  }
  private readonly env: SubprotocolEnvironment<DetectorMessage>
  private readonly others: readonly NodeId[]
  private readonly inner: FailureDetector
  private readonly options: GossipOptions

  /** The inner detector can share the environment, because its messages and timers have different names. */
  constructor(
    env: SubprotocolEnvironment<DetectorMessage>,
    nodes: readonly NodeId[],
    inner: FailureDetector,
    options: GossipOptions,
    currentState: () => DetectorState,
  ) {
    super(currentState)
    this.env = env
    this.others = nodes.filter((id) => id !== env.self)
    this.inner = inner
    this.options = options
  }

  get suspected(): readonly NodeId[] {
    return this.state.suspected
  }

  suspects(id: NodeId): boolean {
    return this.state.suspected.includes(id)
  }

  start(incarnation: number): void {
    Object.assign(this.state, { ...initialDetectorState, incarnation })
    this.inner.start(incarnation)
    this.gossip()
  }

  receive(message: DetectorMessage, from: NodeId): void {
    if (message.type !== 'suspicions') {
      this.inner.receive(message, from)
      return
    }

    // The stamp numbers the sender's messages, and `heard` has its latest one. Ignore a message that was overtaken.
    const { suspected, incarnation, sequence } = message
    const stamp = { incarnation, sequence }
    if (freshness(this.state, stamp, from) === 'stale') return

    Object.assign(this.state, { heard: { ...this.state.heard, [from]: stamp } })
    this.mergeSuspicions(suspected, from)
  }

  timeout(timer: TimerName): void {
    if (timer === 'gossip') this.gossip()
    else this.inner.timeout(timer)
  }

  /**
   * Adds the sender's suspects to ours, except for this process. The sender itself is evidently alive. For the suspects
   * of our own inner detector, the sender is this process.
   */
  private mergeSuspicions(suspected: readonly NodeId[], sender: NodeId): void {
    let merged = this.state.suspected
    for (const id of suspected) if (id !== this.env.self) merged = including(merged, id)
    Object.assign(this.state, { suspected: without(merged, sender) })
  }

  /** Sends the inner detector's suspects to all others, and adds them to this detector's own. */
  private gossip(): void {
    const { gossipMin, gossipMax } = this.options
    const { incarnation } = this.state
    const sequence = this.state.sequence + 1
    Object.assign(this.state, { sequence })

    const { suspected } = this.inner
    for (const id of this.others) this.env.send(id, { type: 'suspicions', suspected, incarnation, sequence })

    this.mergeSuspicions(suspected, this.env.self)
    this.env.setTimer('gossip', gossipMin, gossipMax)
  }
}
