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
import type { HeartbeatInterval } from './heartbeat-listener.ts'
import type { DetectorMessage, Stamp } from './messages.ts'

/** Options for `RingDetector`. They work as in `HeartbeatOptions`, but the timeout measures the wait for a reply. */
export interface RingOptions extends HeartbeatInterval {
  readonly timeout: Milliseconds
  readonly growth: Milliseconds
  readonly grace: Milliseconds
}

/** The state of a `RingDetector`. */
export interface RingState extends DetectorState {
  readonly timeouts: Readonly<Record<NodeId, Milliseconds>>
}

export const initialRingState: RingState = { ...initialDetectorState, timeouts: {} }

/**
 * An eventually weak (◊W) failure detector that needs only two messages per process and interval (Larrea, Arévalo and
 * Fernández 1999). Each process polls its successors on a ring, up to the first one that it trusts, and suspects those
 * in between. A crashed process is therefore suspected only by its nearest correct predecessor.
 */
export class RingDetector extends Subprotocol<RingState> implements FailureDetector {
  static readonly promises: DetectorClass = {
    name: '◊W',
    completeness: 'weak',
    accuracy: 'eventual weak',
    assumes: 'partial synchrony, as for the heartbeat detector, which also gives eventual strong accuracy',
  }
  private readonly env: SubprotocolEnvironment<DetectorMessage>
  /** All other processes, beginning with the next one on the ring. */
  private readonly successors: readonly NodeId[]
  private readonly options: RingOptions

  constructor(
    env: SubprotocolEnvironment<DetectorMessage>,
    nodes: readonly NodeId[],
    options: RingOptions,
    currentState: () => RingState,
  ) {
    super(currentState)
    const self = nodes.indexOf(env.self)
    this.env = env
    this.successors = [...nodes.slice(self + 1), ...nodes.slice(0, self)]
    this.options = options
  }

  get suspected(): readonly NodeId[] {
    return this.state.suspected
  }

  suspects(id: NodeId): boolean {
    return this.state.suspected.includes(id)
  }

  start(incarnation: number): void {
    const timeouts = Object.fromEntries(this.successors.map((id) => [id, this.options.timeout]))
    this.update({ ...initialRingState, incarnation, timeouts })
    this.ask()
    this.armTimeout()
  }

  receive(message: DetectorMessage, from: NodeId): void {
    if (message.type === 'ask') this.env.send(from, { type: 'alive', ...this.stamp() })
    else this.onAlive(message, from)
  }

  /**
   * The timer `ask` starts the next poll. `silence ID` means that a successor's timeout has passed, and starts its
   * grace period. `doubt ID` ends that period, and the successor is then suspected.
   */
  timeout(timer: TimerName): void {
    if (timer === 'ask') {
      this.ask()
      return
    }

    const [kind, ...idParts] = timer.split(' ')
    const id = idParts.join(' ')
    if (kind === 'silence') {
      this.env.setTimer(`doubt ${id}`, this.options.grace, this.options.grace)
      return
    }

    this.update({ suspected: including(this.state.suspected, id) })
    this.armTimeout()
  }

  private onAlive({ incarnation, sequence }: Stamp, from: NodeId): void {
    const stamp = { incarnation, sequence }
    // A message is 'stale' if a later one has arrived, and 'newer' if it is not and its sender has not restarted. A
    // suspected process that responds without having restarted was suspected wrongly, and so gets a longer timeout.
    const fresh = freshness(this.state, stamp, from)
    if (fresh === 'stale') return

    this.update({ heard: { ...this.state.heard, [from]: stamp } })
    if (fresh === 'newer' && this.suspects(from)) this.increaseTimeout(from)

    // Only the target's response matters, or that of a suspected process. The latter precedes the target on the ring,
    // so it becomes the new target.
    const isNearer = this.suspects(from)
    if (!isNearer && from !== this.target) return
    this.update({ suspected: without(this.state.suspected, from) })

    // Later successors are monitored by other processes.
    for (const id of this.successors.slice(this.successors.indexOf(from) + 1)) {
      this.update({ suspected: without(this.state.suspected, id) })
      this.env.clearTimer(`silence ${id}`)
      this.env.clearTimer(`doubt ${id}`)
    }

    this.env.clearTimer(`doubt ${from}`)
    this.armTimeout()
  }

  private increaseTimeout(id: NodeId): void {
    const { timeouts } = this.state
    this.update({ timeouts: { ...timeouts, [id]: (timeouts[id] ?? 0) + this.options.growth } })
  }

  /** The process that this one monitors: its first trusted successor, or undefined if all are suspected. */
  private get target(): NodeId | undefined {
    return this.successors.find((id) => !this.suspects(id))
  }

  /** Polls the target, and also the suspected processes before it, since a suspicion may be a mistake. */
  private ask(): void {
    const { intervalMin, intervalMax } = this.options
    const { target } = this
    const through = target === undefined ? this.successors.length : this.successors.indexOf(target) + 1

    const stamp = this.stamp()
    for (const id of this.successors.slice(0, through)) this.env.send(id, { type: 'ask', ...stamp })
    this.env.setTimer('ask', intervalMin, intervalMax)
  }

  private armTimeout(): void {
    const { target } = this
    if (target === undefined) return
    const timeout = this.state.timeouts[target] ?? this.options.timeout
    this.env.setTimer(`silence ${target}`, timeout, timeout)
  }

  /** Numbers the next outgoing message, so that its receiver can recognize a stale one. */
  private stamp(): Stamp {
    const { incarnation, sequence } = this.state
    this.update({ sequence: sequence + 1 })
    return { incarnation, sequence: sequence + 1 }
  }

  private update(change: Partial<RingState>): void {
    Object.assign(this.state, change)
  }
}
