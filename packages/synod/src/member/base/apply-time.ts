import { assert, type Clock, type Milliseconds } from '../../core/index.ts'

/** The length of a time slice: how long the state machine may block the event loop before it has to pause. */
export const sliceMs = 15

/**
 * A stopwatch for the time that the state machine spends applying log entries. The caller wraps each call into the
 * state machine in `start` and `stop`. When `isSliceOver` becomes true, it pauses, so that other work can run.
 */
export class ApplyTime {
  /** The time of all completed calls since the member started. */
  total: Milliseconds = 0
  private readonly clock: Pick<Clock, 'now'>
  /** The current slice is over when `total` reaches this value. */
  private totalAtSliceEnd: Milliseconds = sliceMs
  /** When the current call began, or undefined between calls. */
  private callStartedAt: Milliseconds | undefined

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock
  }

  /** Whether it is time to pause. The call in progress counts too, because a state machine may ask during one. */
  get isSliceOver(): boolean {
    const currentCall = this.callStartedAt === undefined ? 0 : this.clock.now() - this.callStartedAt
    return this.total + currentCall >= this.totalAtSliceEnd
  }

  /** Whether a call into the state machine is in progress. */
  get isRunning(): boolean {
    return this.callStartedAt !== undefined
  }

  /** Gives the state machine another `sliceMs`. Called once per turn of the event loop. */
  beginSlice(): void {
    this.totalAtSliceEnd = this.total + sliceMs
  }

  start(): void {
    assert(!this.isRunning, 'a call into the state machine begins only when the previous one has ended')
    this.callStartedAt = this.clock.now()
  }

  stop(): void {
    if (this.callStartedAt !== undefined) this.total += this.clock.now() - this.callStartedAt
    this.callStartedAt = undefined
  }
}
