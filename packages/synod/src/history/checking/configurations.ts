// The data of the incremental checker, which keeps every order of the calls that is still possible. Each such order is
// a _configuration_. A call is _placed_ once it has taken effect in that order.
//
// A call is _open_ while it may still take effect. There are two kinds of open call, and each configuration records
// what has become of them:
//
// - A call _in flight_ awaits its response. It is either `placed`, or _idle_, which means that it has not changed the
//   state so far. An idle call, such as a read, collects the results that it could have returned.
// - An _unknown call_ will never get a response, for example because it timed out. It stays open forever. Once it has
//   taken effect, it is listed in `placedUnknown`.
//
// The model's states and results are stored once, by `InternedModel`, and configurations refer to them by an ID.

/** A call in flight, or an unknown call. */
export interface OpenCall<Operation> {
  readonly id: number
  readonly operation: Operation
  /** The operation as text: calls of unknown outcome with the same text are interchangeable. */
  readonly text: string
  readonly isUnknown: boolean
  /**
   * Events at the same instant count as concurrent, but a client's own calls stay in order. Suppose that a client's
   * call A returns at the instant at which the client invokes call B. Then B's `predecessor` is the ID of A, and A must
   * be placed before B.
   */
  readonly predecessor: number | undefined
  /** Whether this call is another one's `predecessor`. Its position then matters even if it changes nothing. */
  readonly hasSuccessor: boolean
}

/**
 * A call can take effect before its response has arrived. Its token remembers enough to check that response later. What
 * the token holds depends on the kind of model:
 *
 * - A deterministic model with the optional method `answer` can compute the call's only possible result. The token is
 *   the ID of that result.
 * - Any other model can only tell whether a given result is possible in a state. The token is the ID of the state just
 *   before the call.
 */
export type Token = number

/** A call in flight that has taken effect. */
interface Placed {
  readonly id: number
  readonly token: Token
  /**
   * A nondeterministic call can lead to several states, and its response must fit the one that was chosen. This is the
   * ID of that state, or `noState` for a deterministic model.
   */
  readonly stateAfter: number
}

/** Stands for a state's ID where none is needed. Real IDs are never negative. */
export const noState = -1

/**
 * A call in flight that is not placed. Its `tokens` stand for the points at which it could have taken effect without
 * changing the state. As with any `Token`, each is the ID of the result at that point, or of the state.
 */
interface Idle {
  readonly id: number
  readonly tokens: readonly Token[]
}

/**
 * One way to linearize all completed calls, reduced to what matters for the future. Its lists are sorted by call ID.
 */
export interface Configuration {
  /** The ID of the model's state after this linearization. */
  readonly state: number
  /** The calls in flight that have already taken effect. */
  readonly placed: readonly Placed[]
  /** The other calls in flight. */
  readonly idle: readonly Idle[]
  /** The IDs of the unknown calls that have taken effect. */
  readonly placedUnknown: readonly number[]
}

/**
 * The open calls by ID, and the possible configurations. A configuration is omitted if another one _subsumes_ it, which
 * means that the other explains every future that it explains.
 */
export interface Configurations<Operation> {
  readonly open: ReadonlyMap<number, OpenCall<Operation>>
  readonly all: readonly Configuration[]
}

/** Returns the sorted IDs with one more. */
export function inserted(ids: readonly number[], id: number): number[] {
  return [...ids, id].toSorted((a, b) => a - b)
}

/**
 * Whether an identical unknown call with a lower ID, a _twin_, has not taken effect yet. If two calls `write 1` have
 * timed out, it makes no difference which takes effect first, so the checker tries them only in the order of their IDs.
 */
export function hasUnplacedEarlierTwin<Operation>(
  call: OpenCall<Operation>,
  configuration: Configuration,
  open: ReadonlyMap<number, OpenCall<Operation>>,
): boolean {
  for (const other of open.values()) {
    const isEarlierTwin = other.isUnknown && other.id < call.id && other.text === call.text
    if (isEarlierTwin && !configuration.placedUnknown.includes(other.id)) return true
  }
  return false
}

/** Whether a call may be placed: its predecessor, if it has one, has completed or is placed. */
export function isReady<Operation>(
  { predecessor }: OpenCall<Operation>,
  configuration: Configuration,
  open: ReadonlyMap<number, OpenCall<Operation>>,
): boolean {
  return (
    predecessor === undefined || !open.has(predecessor) || configuration.placed.some(({ id }) => id === predecessor)
  )
}

/** Returns the configuration without this call among its placed and idle ones. */
export function without(configuration: Configuration, id: number): Configuration {
  return {
    ...configuration,
    placed: configuration.placed.filter((placed) => placed.id !== id),
    idle: configuration.idle.filter((idle) => idle.id !== id),
  }
}

/** Returns the configuration with this call placed, and no longer idle. */
export function withPlaced(configuration: Configuration, entry: Placed): Configuration {
  const { placed, ...rest } = without(configuration, entry.id)
  return { ...rest, placed: [...placed, entry].toSorted((a, b) => a.id - b.id) }
}
