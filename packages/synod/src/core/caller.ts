/** Whoever waits for the outcome of a client's operation. */
export interface Caller {
  /** Whether the caller has stopped waiting. Once it is true, it stays true. */
  readonly cancelled: boolean
  /** The time until the caller's deadline, in milliseconds. Negative after the deadline, and undefined without one. */
  readonly timeLeft?: number | undefined
}

/** Whether the caller has cancelled or its deadline has passed, so that nobody would receive a response. */
export function hasGivenUp(caller: Caller): boolean {
  return caller.cancelled || (caller.timeLeft ?? Infinity) <= 0
}
