import type { Milliseconds, NodeId, SubprotocolEnvironment, TimerName } from '../../core/index.ts'
import {
  initialDetectorState,
  without,
  type DetectorClass,
  type DetectorState,
  type FailureDetector,
} from './detector.ts'
import { HeartbeatListener, type HeartbeatInterval } from './heartbeat-listener.ts'
import type { DetectorMessage } from './messages.ts'

/** Options for `HeartbeatDetector`. */
export interface HeartbeatOptions extends HeartbeatInterval {
  /** The initial timeout, in milliseconds. A process that is silent for this long is suspected. */
  readonly timeout: Milliseconds
  /** Milliseconds added to a process's timeout after each wrong suspicion. With 0, such mistakes may never stop. */
  readonly growth: Milliseconds
  /**
   * Extra wait after a timeout, in milliseconds, to process messages that have already arrived. This keeps a process
   * that was paused from suspecting the others (like Lifeguard's local health, Dadgar and others 2018).
   */
  readonly grace: Milliseconds
}

/** The state of a `HeartbeatDetector`. */
export interface HeartbeatState extends DetectorState {
  /** The current timeout for each process, in milliseconds. */
  readonly timeouts: Readonly<Record<NodeId, Milliseconds>>
}

/** The initial state of a `HeartbeatDetector`. */
export const initialHeartbeatState: HeartbeatState = { ...initialDetectorState, timeouts: {} }

/**
 * An eventually perfect (◊P) failure detector that uses heartbeats (Chandra and Toueg 1996, figure 10). In the end,
 * it suspects every crashed process (_strong completeness_), and no correct one (_eventual strong accuracy_). Each
 * wrong suspicion increases the timeout. Once it exceeds all later delays, the detector makes no more mistakes.
 *
 * The base class sends this process's own heartbeats, and keeps the list of suspects. This class has two timers for
 * each other process:
 *
 * - `silence ID` fires when the process's timeout has passed, and starts a short grace period.
 * - `doubt ID` fires at the end of that period, and the process is then suspected.
 */
export class HeartbeatDetector extends HeartbeatListener<HeartbeatState> implements FailureDetector {
  static readonly promises: DetectorClass = {
    name: '◊P',
    completeness: 'strong',
    accuracy: 'eventual strong',
    assumes: 'partial synchrony: message delays between correct processes are eventually bounded, by an unknown limit',
  }
  private readonly options: HeartbeatOptions

  constructor(
    env: SubprotocolEnvironment<DetectorMessage>,
    nodes: readonly NodeId[],
    options: HeartbeatOptions,
    currentState: () => HeartbeatState,
  ) {
    super(env, nodes, options, currentState)
    this.options = options
  }

  /** `incarnation` counts this process's starts, so that the others can tell that it has restarted. */
  start(incarnation: number): void {
    this.begin(incarnation)
    Object.assign(this.state, { timeouts: Object.fromEntries(this.others.map((id) => [id, this.options.timeout])) })
    this.sendHeartbeats()
    for (const id of this.others) this.armTimeout(id)
  }

  receive(message: DetectorMessage, from: NodeId): void {
    // Each heartbeat is numbered, and is 'stale' if a later one has already arrived.
    const freshness = this.recordStamp(message, from)
    if (freshness === 'stale') return

    // 'newer' means that the sender has not restarted since its last message, so a suspicion of it was wrong. A process
    // that was down and has restarted was rightly suspected.
    if (freshness === 'newer' && this.suspects(from)) this.increaseTimeout(from)

    // Stop suspecting the sender (`become` updates the state in place), and start its timeout again.
    this.become({ suspected: without(this.state.suspected, from) })
    this.env.clearTimer(`doubt ${from}`)
    this.armTimeout(from)
  }

  /** The timer is `beat` for our next heartbeat, or `silence ID` or `doubt ID` for another process. */
  timeout(timer: TimerName): void {
    if (timer === 'beat') {
      this.sendHeartbeats()
      return
    }

    const [kind, ...idParts] = timer.split(' ')
    const id = idParts.join(' ')
    // `setTimer` picks a delay between a minimum and a maximum. Equal bounds give exactly that delay.
    if (kind === 'silence') this.env.setTimer(`doubt ${id}`, this.options.grace, this.options.grace)
    else this.suspect(id)
  }

  /** The suspected process had not crashed, so its timeout was too short (figure 10, line 12). */
  private increaseTimeout(id: NodeId): void {
    const { timeouts } = this.state
    Object.assign(this.state, { timeouts: { ...timeouts, [id]: (timeouts[id] ?? 0) + this.options.growth } })
  }

  private armTimeout(id: NodeId): void {
    const timeout = this.state.timeouts[id] ?? this.options.timeout
    this.env.setTimer(`silence ${id}`, timeout, timeout)
  }
}
