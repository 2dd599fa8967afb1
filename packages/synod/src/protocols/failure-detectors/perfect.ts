import type { Milliseconds, NodeId, SubprotocolEnvironment, TimerName } from '../../core/index.ts'
import type { DetectorClass, DetectorState, FailureDetector } from './detector.ts'
import { HeartbeatListener, type HeartbeatInterval } from './heartbeat-listener.ts'
import type { DetectorMessage } from './messages.ts'

/** Options for `PerfectDetector`. */
export interface PerfectOptions extends HeartbeatInterval {
  /**
   * Upper bound on the time from the sender's timer to the receiver's handler, in milliseconds. It must hold for the
   * first heartbeats too.
   */
  readonly delayMax: Milliseconds
}

/**
 * A perfect (P) failure detector for synchronous systems. It considers a process crashed after a silence longer than
 * `intervalMax` plus `delayMax`, and never withdraws a suspicion. If a bound is violated, the detector stays wrong
 * forever, and protocols that rely on it may fail.
 *
 * The base class sends this process's own heartbeats, and keeps the list of suspects.
 */
export class PerfectDetector extends HeartbeatListener<DetectorState> implements FailureDetector {
  static readonly promises: DetectorClass = {
    name: 'P',
    completeness: 'strong',
    accuracy: 'strong',
    assumes: 'a synchronous system: known bounds always hold, and crashed processes do not restart',
  }
  private readonly silenceMax: Milliseconds

  constructor(
    env: SubprotocolEnvironment<DetectorMessage>,
    nodes: readonly NodeId[],
    options: PerfectOptions,
    currentState: () => DetectorState,
  ) {
    super(env, nodes, options, currentState)
    this.silenceMax = options.intervalMax + options.delayMax
  }

  /** `incarnation` counts the starts of this process. Each start forgets all that was known about the others. */
  start(incarnation: number): void {
    this.begin(incarnation)
    this.sendHeartbeats()
    for (const id of this.others) this.armTimeout(id)
  }

  receive(message: DetectorMessage, from: NodeId): void {
    // Each heartbeat is numbered by its stamp. It is stale if it is a duplicate, or if a later one has overtaken it.
    const isStale = this.recordStamp(message, from) === 'stale'
    if (isStale || this.suspects(from)) return

    this.armTimeout(from)
  }

  /** The timer is `beat` for the next heartbeat, or `silence ID` for a process that has been silent for too long. */
  timeout(timer: TimerName): void {
    if (timer === 'beat') this.sendHeartbeats()
    else this.suspect(timer.slice('silence '.length))
  }

  private armTimeout(id: NodeId): void {
    this.env.setTimer(`silence ${id}`, this.silenceMax, this.silenceMax)
  }
}
