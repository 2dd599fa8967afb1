/** The process or the simulation in which a member runs. */
export interface MemberHost {
  /** The name and version of the JavaScript runtime, such as `Node.js 26.1.0`. */
  readonly runtime: string
  /**
   * Runs `call` as an event of the member, so that it may use the member. Has no effect once the member has stopped.
   */
  readonly enter: (call: () => void) => void
  /** Reads a monotonic clock, in milliseconds. */
  readonly now: () => number
  /** Calls `ring` after `delay` milliseconds, and not through `enter`. Returns a function that cancels the timer. */
  readonly startTimer: (delay: number, ring: () => void) => () => void
  /** Whole milliseconds since 1970. It is never negative. */
  wallClock(): number
  /** Returns a random number in [0, 1). */
  random(): number
  /** Returns a new seed for the random values of a log entry. Outside of a simulation, it is unpredictable. */
  seed(): string
}
