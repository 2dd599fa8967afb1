/** One operation of a client, from its invocation to its outcome. */
export interface Call<Operation = unknown, Result = unknown> {
  readonly client: string
  readonly operation: Operation
  /** The time of the invocation, in milliseconds. */
  readonly invoked: number
  /**
   * The time of the response, in milliseconds. It is `Infinity` if the outcome is unknown, because the call may take
   * effect at any later time. Only `explain` creates unknown calls with a finite time: such a call either took effect
   * by that time, or never.
   */
  readonly returned: number
  readonly outcome: 'ok' | 'unknown' | 'rejected'
  /** The result, if the outcome is `ok`. */
  readonly result: Result | undefined
  /** Why the call failed, if the outcome is not `ok`. */
  readonly reason?: string
}
