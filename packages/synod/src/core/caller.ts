/** Whoever waits for the outcome of a client's operation. */
export interface Caller {
  /** Whether the caller has stopped waiting. Once it is true, it stays true. */
  readonly cancelled: boolean
  /** The time until the caller's deadline, in milliseconds. Negative after the deadline, and undefined without one. */
  readonly timeLeft?: number | undefined
  /**
   * An object that the callers on one connection share. If they keep canceling, an overloaded member rejects that
   * connection's operations sooner. All callers without this field count as one connection.
   */
  readonly connection?: object | undefined
  /**
   * Whether an overloaded member may propose later operations before this one. It then delays the operation instead of
   * rejecting it for the cancellations on its `connection`. Default: false.
   */
  readonly mayBeOvertaken?: boolean | undefined
}

/** Whether the caller has cancelled or its deadline has passed, so that nobody would receive a response. */
export function hasGivenUp(caller: Caller): boolean {
  return caller.cancelled || (caller.timeLeft ?? Infinity) <= 0
}
