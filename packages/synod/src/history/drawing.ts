/**
 * The data for a history's HTML timeline. The timeline has a lane for each client, and a bar for each call. For each
 * call it can also show a _partial linearization_: a legal order of some of the calls, which includes this one.
 */
export interface Drawing {
  /** The names of the clients, in the order of first mention. */
  readonly lanes: readonly string[]
  /** In the order of invocation. */
  readonly calls: readonly DrawnCall[]
  /** Each of these orders calls of one _partition_: an independent part of the state, such as a key. */
  readonly partials: readonly Partial[]
  /** State descriptions, which `Partial.states` refers to by index. */
  readonly states: readonly string[]
  /** The number of operations in the history. It exceeds the length of `calls` if only a part is drawn. */
  readonly operations: number
}

/** One call, drawn as a bar in its client's lane. */
export interface DrawnCall {
  /** An index into `Drawing.lanes`. */
  readonly lane: number
  readonly partition: string
  readonly text: string
  /** The time of the invocation. */
  readonly from: number
  /** The time of the response. Missing if the outcome is unknown. */
  readonly to?: number
  readonly outcome: 'ok' | 'unknown' | 'rejected'
  readonly reason?: string
  /** The index in `Drawing.partials` of the longest order found that contains the call. Missing if none was kept. */
  readonly partial?: number
  /** In a violation, `blocked` marks the call that no order explains, and `window` the calls that contradict it. */
  readonly mark?: 'blocked' | 'window'
}

/** A partial linearization. It has nothing to do with TypeScript's `Partial<T>`. */
export interface Partial {
  /** The calls in their order, as indexes into `Drawing.calls`. */
  readonly order: readonly number[]
  /**
   * The initial state and the state after each call, as indexes into `Drawing.states`. If the model rejects a call, the
   * entries for that call and all later ones are -1.
   */
  readonly states: readonly number[]
}
