import type { Clocked, Milliseconds, NodeId, SubprotocolEnvironment, TimerName } from '../../core/index.ts'
import {
  initialDetectorState,
  without,
  type DetectorClass,
  type DetectorState,
  type FailureDetector,
} from './detector.ts'
import { HeartbeatListener, type HeartbeatInterval } from './heartbeat-listener.ts'
import type { DetectorMessage } from './messages.ts'
import { arrived, later, noArrivals, phi, type ArrivalOptions, type Arrivals, type Distribution } from './phi.ts'

/** Options for `AccrualDetector`. */
export interface AccrualOptions extends HeartbeatInterval, ArrivalOptions {
  readonly distribution: Distribution
  /**
   * The value of φ at which a process is suspected. For example, 8 corresponds to a silence of 5.612 standard
   * deviations above the mean (normal distribution), or 18.42 times the mean (exponential distribution).
   */
  readonly threshold: number
  /** How often φ is checked, in milliseconds. Polling is needed because φ rises while nothing happens. */
  readonly lookEvery: Milliseconds
}

/** The state of an `AccrualDetector`. */
export interface AccrualState extends DetectorState {
  /** For each process, the time of its last heartbeat and the recent intervals between its heartbeats. */
  readonly arrivals: Readonly<Record<NodeId, Arrivals>>
  /** The time of the next check of φ, on the local clock. */
  readonly nextLook: Milliseconds
}

export const initialAccrualState: AccrualState = { ...initialDetectorState, arrivals: {}, nextLook: 0 }

/**
 * The φ-accrual failure detector (Hayashibara, Défago, Yared and Katayama 2004). It measures how unlikely a process's
 * current silence is, as a number φ, and suspects the process above a threshold that you choose. The effective timeout
 * grows and shrinks with the observed heartbeat intervals.
 *
 * The base class sends this process's own heartbeats, and keeps the list of suspects.
 */
export class AccrualDetector extends HeartbeatListener<AccrualState> implements FailureDetector {
  /** What this detector guarantees. An eventually perfect (◊P) detector ends up suspecting only crashed processes. */
  static readonly promises: DetectorClass = {
    name: '◊P',
    completeness: 'strong',
    accuracy: 'eventual strong',
    assumes: 'heartbeat intervals eventually stay within the range that recent intervals predict',
  }
  private readonly clock: Clocked
  private readonly options: AccrualOptions

  constructor(
    env: SubprotocolEnvironment<DetectorMessage> & Clocked,
    nodes: readonly NodeId[],
    options: AccrualOptions,
    currentState: () => AccrualState,
  ) {
    super(env, nodes, options, currentState)
    this.clock = env
    this.options = options
  }

  /** `incarnation` counts this process's starts, so that the others can tell that it has restarted. */
  start(incarnation: number): void {
    this.begin(incarnation)
    const now = this.clock.now()
    Object.assign(this.state, {
      arrivals: Object.fromEntries(this.others.map((id) => [id, noArrivals(now, this.options)])),
    })
    this.sendHeartbeats()
    this.scheduleCheck(now)
  }

  receive(message: DetectorMessage, from: NodeId): void {
    // Each heartbeat is numbered, and is 'stale' if a later one has already arrived.
    const freshness = this.recordStamp(message, from)
    const before = this.state.arrivals[from]
    if (freshness === 'stale' || before === undefined) return

    // Record the interval since the previous heartbeat. It counts even after a wrong suspicion, so the detector learns
    // from its mistakes. It does not count if the sender has restarted in between.
    const hasRestarted = freshness === 'another life'
    this.setArrivals(from, arrived(before, this.clock.now(), hasRestarted, this.options))

    // The sender is alive, so stop suspecting it. `become` changes the fields that all detectors' states have.
    this.become({ suspected: without(this.state.suspected, from) })
  }

  /** The timer is `beat` for the next heartbeat, or `look` for the next check of φ. */
  timeout(timer: TimerName): void {
    if (timer === 'beat') {
      this.sendHeartbeats()
      return
    }

    const now = this.clock.now()
    this.discountPause(now)

    for (const id of this.others) if (this.phi(id) >= this.options.threshold) this.suspect(id)

    this.scheduleCheck(now)
  }

  /** Returns the suspicion level φ for a process. A silence this long has probability 10^−φ if it is alive. */
  phi(id: NodeId): number {
    const arrivals = this.state.arrivals[id]
    return arrivals === undefined ? 0 : phi(arrivals, this.clock.now(), this.options.distribution)
  }

  /**
   * If this process itself was paused, it could receive nothing, and that time must not count as the others' silence.
   * So this moves the time of each last heartbeat forward by the length of the pause.
   */
  private discountPause(now: Milliseconds): void {
    // A check that is a whole period late shows that this process was paused.
    const lateness = now - this.state.nextLook
    if (lateness < this.options.lookEvery) return

    for (const id of this.others) {
      const arrivals = this.state.arrivals[id]
      if (arrivals === undefined) continue

      // A heartbeat may have been handled since the pause ended. Move it no further than to the present, because a
      // heartbeat in the future would hide a crash.
      const silence = now - arrivals.last
      this.setArrivals(id, later(arrivals, Math.min(lateness, silence)))
    }
  }

  private setArrivals(id: NodeId, arrivals: Arrivals): void {
    Object.assign(this.state, { arrivals: { ...this.state.arrivals, [id]: arrivals } })
  }

  private scheduleCheck(now: Milliseconds): void {
    const { lookEvery } = this.options
    Object.assign(this.state, { nextLook: now + lookEvery })
    this.env.setTimer('look', lookEvery, lookEvery)
  }
}
