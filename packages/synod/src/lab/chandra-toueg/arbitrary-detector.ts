import { Subprotocol, type NodeId, type SubprotocolEnvironment, type TimerName } from '../../core/index.ts'
import type { DetectorMessage, DetectorState, FailureDetector } from '../../protocols/failure-detectors/index.ts'

// The failure detector for the model of Chandra and Toueg's consensus. The model checker chooses its suspicions.

/** The name of the detector's timer. */
export const suspicionTimer = 'suspicion'

/**
 * A detector that always has a timer set. Whenever the model checker chooses to fire that timer, the detector suspects
 * the current coordinator, rightly or wrongly. So a property that holds with this detector holds with any.
 */
export class ArbitraryDetector extends Subprotocol<DetectorState> implements FailureDetector {
  private readonly env: SubprotocolEnvironment<DetectorMessage>
  private readonly coordinator: () => NodeId

  /**
   * The detector's state is stored inside the node's. `place` returns that part, and the base class offers it as
   * `this.state`. `coordinator` returns the node that leads the current round of the consensus.
   */
  constructor(env: SubprotocolEnvironment<DetectorMessage>, place: () => DetectorState, coordinator: () => NodeId) {
    super(place)
    this.env = env
    this.coordinator = coordinator
  }

  get suspected(): readonly NodeId[] {
    return this.state.suspected
  }

  suspects(id: NodeId): boolean {
    return this.state.suspected.includes(id)
  }

  start(): void {
    // The two numbers are the shortest and the longest delay. They do not matter, because the model has no clock.
    this.env.setTimer(suspicionTimer, 0, 0)
  }

  /** This detector uses no messages. */
  receive(): void {
    return undefined
  }

  /** Each suspicion replaces the previous one. */
  timeout(_timer: TimerName): void {
    Object.assign(this.state, { suspected: [this.coordinator()] })
    this.env.setTimer(suspicionTimer, 0, 0)
  }
}
