/** Whoever waits for the outcome of a client's operation. */
export interface Caller {
  /** Whether the caller has stopped waiting. Once it is true, it stays true. */
  readonly cancelled: boolean
  /** The milliseconds until the caller's deadline, if it has announced one. They are negative after the deadline. */
  readonly timeLeft?: number | undefined
}

/** Whether nobody would receive a response. */
export function hasGivenUp(caller: Caller): boolean {
  return caller.cancelled || (caller.timeLeft ?? Infinity) <= 0
}
