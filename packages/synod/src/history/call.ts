/** One operation of a client, from its invocation to its outcome. */
export interface Call<Operation = unknown, Result = unknown> {
  readonly client: string
  readonly operation: Operation
  /** The time of the invocation, in milliseconds. */
  readonly invoked: number
  /**
   * The time of the response, in milliseconds. If the outcome is unknown, it is `Infinity`, because the call may take
   * effect at any later time.
   *
   * There is one exception. The function `explain` looks for the calls that cause a violation. To test whether a
   * completed call is one of them, it marks the call as unknown but keeps its time. Such a call either took effect by
   * that time, or never.
   */
  readonly returned: number
  /** An `ok` call took effect, a `rejected` one did not and never will, and an `unknown` one may or may not. */
  readonly outcome: 'ok' | 'unknown' | 'rejected'
  /** The result, if the outcome is `ok`. */
  readonly result: Result | undefined
  /** Why the call failed, if the outcome is not `ok`. */
  readonly reason?: string
}
