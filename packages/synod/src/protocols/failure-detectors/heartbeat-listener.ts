import { Subprotocol, type Milliseconds, type NodeId, type SubprotocolEnvironment } from '../../core/index.ts'
import { freshness, including, initialDetectorState, type DetectorState, type Freshness } from './detector.ts'
import type { DetectorMessage, Stamp } from './messages.ts'

/** The range of the heartbeat interval, in milliseconds. Each interval is random, so processes do not synchronize. */
export interface HeartbeatInterval {
  readonly intervalMin: Milliseconds
  readonly intervalMax: Milliseconds
}

/** Base class for detectors that send heartbeats to all processes. It sends them, and filters out stale ones. */
export abstract class HeartbeatListener<State extends DetectorState> extends Subprotocol<State> {
  protected readonly env: SubprotocolEnvironment<DetectorMessage>
  protected readonly others: readonly NodeId[]
  private readonly interval: HeartbeatInterval

  constructor(
    env: SubprotocolEnvironment<DetectorMessage>,
    nodes: readonly NodeId[],
    interval: HeartbeatInterval,
    currentState: () => State,
  ) {
    super(currentState)
    this.env = env
    this.others = nodes.filter((id) => id !== env.self)
    this.interval = interval
  }

  get suspected(): readonly NodeId[] {
    return this.state.suspected
  }

  suspects(id: NodeId): boolean {
    return this.state.suspected.includes(id)
  }

  /** Updates the state in place, because the outer protocol holds the same object. */
  protected become(change: Partial<DetectorState>): void {
    Object.assign(this.state, change)
  }

  /** Begins an incarnation, which is one run of this process between restarts, without any knowledge of the others. */
  protected begin(incarnation: number): void {
    this.become({ ...initialDetectorState, incarnation })
  }

  /**
   * Sends a heartbeat to all others, and sets the timer `beat` for the next one. A heartbeat never names an incarnation
   * that a crash could erase, because `env.send` holds a message back until all earlier records are on disk.
   */
  protected sendHeartbeats(): void {
    const { intervalMin, intervalMax } = this.interval
    const stamp = this.stamp()
    for (const id of this.others) this.env.send(id, { type: 'heartbeat', ...stamp })
    this.env.setTimer('beat', intervalMin, intervalMax)
  }

  /** Takes the next message number. Together with the incarnation, it lets a receiver recognize an outdated message. */
  protected stamp(): Stamp {
    const { incarnation, sequence } = this.state
    this.become({ sequence: sequence + 1 })
    return { incarnation, sequence: sequence + 1 }
  }

  /**
   * Remembers the stamp of a message unless it is stale. Returns how it compares with the sender's previous one: stale,
   * newer, or from another incarnation.
   */
  protected recordStamp({ incarnation, sequence }: Stamp, from: NodeId): Freshness {
    const comparison = freshness(this.state, { incarnation, sequence }, from)
    if (comparison !== 'stale') this.become({ heard: { ...this.state.heard, [from]: { incarnation, sequence } } })
    return comparison
  }

  protected suspect(id: NodeId): void {
    this.become({ suspected: including(this.state.suspected, id) })
  }
}
