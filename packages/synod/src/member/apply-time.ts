import type { Clock, Milliseconds } from '../core/index.ts'

/** How long the state machine may block the event loop before it pauses. */
export const sliceMs = 15

/**
 * Measures the time that the state machine spends on entries. `ApplyLoop` calls `start` and `stop` around each call
 * into the state machine, and pauses once the time slice of the current tick is used up.
 */
export class ApplyTime {
  /** The sum of all completed calls since the member started. */
  total: Milliseconds = 0
  private readonly clock: Pick<Clock, 'now'>
  /** The value of `total` at which the current slice is over. */
  private sliceEnd: Milliseconds = sliceMs
  /** When the current call began, if one is in progress. */
  private began: Milliseconds | undefined

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock
  }

  /** Whether the member should yield to the event loop. The state machine may ask in the middle of an entry. */
  get isSliceOver(): boolean {
    const currentCall = this.began === undefined ? 0 : this.clock.now() - this.began
    return this.total + currentCall >= this.sliceEnd
  }

  /** Whether the state machine is being called. */
  get isRunning(): boolean {
    return this.began !== undefined
  }

  /** Gives the state machine another `sliceMs`. Called once per tick, which is one turn of the member's event loop. */
  beginSlice(): void {
    this.sliceEnd = this.total + sliceMs
  }

  start(): void {
    this.began = this.clock.now()
  }

  stop(): void {
    if (this.began !== undefined) this.total += this.clock.now() - this.began
    this.began = undefined
  }
}
