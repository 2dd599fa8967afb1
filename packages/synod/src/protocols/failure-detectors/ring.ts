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

/** Options for `RingDetector`. The inherited interval is the time between two polls. */
export interface RingOptions extends HeartbeatInterval {
  /** The initial time to wait for a reply, in milliseconds. */
  readonly timeout: Milliseconds
  /** Milliseconds added to a process's timeout after each wrong suspicion. */
  readonly growth: Milliseconds
  /** Extra wait after a timeout, in milliseconds, to process replies that have already arrived. */
  readonly grace: Milliseconds
}

/** The state of a `RingDetector`. */
export interface RingState extends DetectorState {
  /** The current timeout for each process, in milliseconds. */
  readonly timeouts: Readonly<Record<NodeId, Milliseconds>>
}

export const initialRingState: RingState = { ...initialDetectorState, timeouts: {} }

/**
 * An eventually weak (◊W) failure detector that needs only two messages per process and interval (Larrea, Arévalo and
 * Fernández 1999). The processes form a ring, and each one monitors only its _target_: the first successor that it does
 * not suspect. If the target stays silent, it is suspected, and the next process becomes the target. A crashed process
 * is therefore suspected only by its nearest correct predecessor.
 *
 * For example, in the ring a → b → c → d, if a suspects b, its target is c. It keeps polling b too, in case it was
 * wrong.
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
    const ownIndex = nodes.indexOf(env.self)
    this.env = env
    this.successors = [...nodes.slice(ownIndex + 1), ...nodes.slice(0, ownIndex)]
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
    this.poll()
    this.armTargetTimeout()
  }

  receive(message: DetectorMessage, from: NodeId): void {
    // `ask` is a poll, and `alive` is the reply to one.
    if (message.type === 'ask') this.env.send(from, { type: 'alive', ...this.nextStamp() })
    else this.onAlive(message, from)
  }

  /**
   * The timer `ask` starts the next poll. `silence ID` means that a successor's timeout has passed, and starts its
   * grace period. `doubt ID` ends that period, and the successor is then suspected.
   */
  timeout(timer: TimerName): void {
    if (timer === 'ask') {
      this.poll()
      return
    }

    const [kind, ...idParts] = timer.split(' ')
    const id = idParts.join(' ')
    if (kind === 'silence') {
      this.env.setTimer(`doubt ${id}`, this.options.grace, this.options.grace)
      return
    }

    // The target's grace period has ended. Suspecting it makes the next successor the target.
    this.update({ suspected: including(this.state.suspected, id) })
    this.armTargetTimeout()
  }

  private onAlive({ incarnation, sequence }: Stamp, from: NodeId): void {
    // The sender numbers its messages, and `heard` has its latest stamp. Ignore a reply that was overtaken.
    const stamp = { incarnation, sequence }
    const stampAge = freshness(this.state, stamp, from)
    if (stampAge === 'stale') return
    this.update({ heard: { ...this.state.heard, [from]: stamp } })

    if (this.suspects(from)) {
      // The suspicion was wrong, and the timeout too short, unless the sender has restarted since its last message.
      const hasRestarted = stampAge === 'another life'
      if (!hasRestarted) this.increaseTimeout(from)
      // All suspects come before the target on the ring, so this one is now the first trusted successor.
      this.trustAsTarget(from)
    } else if (from === this.target) {
      this.trustAsTarget(from)
    }
  }

  /** Makes a process that has just replied the target, or keeps it as the target, and restarts its timeout. */
  private trustAsTarget(id: NodeId): void {
    this.update({ suspected: without(this.state.suspected, id) })
    this.stopMonitoringAfter(id)
    this.env.clearTimer(`doubt ${id}`)
    this.armTargetTimeout()
  }

  /** Drops the suspicions and timers for the processes after the target, because other processes monitor those. */
  private stopMonitoringAfter(target: NodeId): void {
    for (const id of this.successors.slice(this.successors.indexOf(target) + 1)) {
      this.update({ suspected: without(this.state.suspected, id) })
      this.env.clearTimer(`silence ${id}`)
      this.env.clearTimer(`doubt ${id}`)
    }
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
  private poll(): void {
    const { intervalMin, intervalMax } = this.options
    const { target } = this
    const polledCount = target === undefined ? this.successors.length : this.successors.indexOf(target) + 1

    const stamp = this.nextStamp()
    for (const id of this.successors.slice(0, polledCount)) this.env.send(id, { type: 'ask', ...stamp })
    this.env.setTimer('ask', intervalMin, intervalMax)
  }

  private armTargetTimeout(): void {
    const { target } = this
    if (target === undefined) return
    const timeout = this.state.timeouts[target] ?? this.options.timeout
    this.env.setTimer(`silence ${target}`, timeout, timeout)
  }

  /** Numbers the next outgoing message, so that its receiver can recognize a stale one. */
  private nextStamp(): Stamp {
    const { incarnation, sequence } = this.state
    this.update({ sequence: sequence + 1 })
    return { incarnation, sequence: sequence + 1 }
  }

  /** Updates the state in place, because the outer protocol holds the same object. */
  private update(change: Partial<RingState>): void {
    Object.assign(this.state, change)
  }
}
