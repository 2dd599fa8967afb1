import type { Clock, Milliseconds } from '../core/index.ts'

/** How long the state machine may block the event loop before it pauses. */
export const sliceMs = 15

/** Measures the time that the state machine spends on entries. */
export class ApplyTime {
  /** The time since the member started. */
  total: Milliseconds = 0
  private readonly clock: Pick<Clock, 'now'>
  private sliceEnd: Milliseconds = sliceMs
  private began: Milliseconds | undefined

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock
  }

  /** Whether the member should yield to the event loop. The state machine may ask in the middle of an entry. */
  get isSliceOver(): boolean {
    return this.total + (this.began === undefined ? 0 : this.clock.now() - this.began) >= this.sliceEnd
  }

  /** Whether the state machine is being called. */
  get isRunning(): boolean {
    return this.began !== undefined
  }

  /** Called once per tick. */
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
