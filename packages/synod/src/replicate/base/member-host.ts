/** What a member gets from its surroundings, which are either a real process or a simulation. */
export interface MemberHost {
  /** The name and version of the JavaScript runtime, such as `Node.js 26.1.0`. */
  readonly runtime: string
  /**
   * A member handles one event at a time. This runs `call` as such an event, so that `call` may use the member. It does
   * nothing once the member has stopped.
   */
  readonly enter: (call: () => void) => void
  /** Reads a monotonic clock, in milliseconds. */
  readonly now: () => number
  /**
   * Calls `ring` after `delay` milliseconds. To use the member, `ring` must call `enter` itself. Returns a function
   * that cancels the timer.
   */
  readonly startTimer: (delay: number, ring: () => void) => () => void
  /** Reads the wall clock, in whole milliseconds since 1970. It is never negative. */
  wallClock(): number
  /** Returns a random number in [0, 1). */
  random(): number
  /** Returns a new seed for the random numbers of a log entry's commands. In a real process, it is unpredictable. */
  seed(): string
}
