import { present } from '../../core/index.ts'
import { Antichain } from './antichain.ts'
import {
  hasUnplacedEarlierTwin,
  inserted,
  isReady,
  without,
  withPlaced,
  type Configuration,
  type Configurations,
  type OpenCall,
} from './configurations.ts'
import { anyResult, InternedModel } from './interned-model.ts'
import type { Model } from '../model.ts'

// Checks linearizability while a history is being recorded, by keeping every order of the calls that is still possible.
//
// For example, a register holds 0, and `write 1` and `read` are both in flight. So far there is one _configuration_
// (one way to order the calls): nothing has taken effect, and the read could return 0. When the write responds, it is
// _placed_, which means that it takes effect next. The state is now 1, and the read could return 0 or 1. If the read
// then responds with 2, no configuration is left, and the history is not linearizable.
//
// A call is _open_ while it may still take effect:
//
// - A call _in flight_ awaits its response. It is either `placed`, or _idle_, which means that it has not changed the
//   state so far. A _token_ stands for a result that it could have returned, such as the read's 0 and 1 above.
// - An _unknown call_ will never get a response. Once it has taken effect, it is listed in `placedUnknown`.
//
// The _model_ specifies the system, such as the register above. Configurations refer to its states and results by IDs,
// which `InternedModel` assigns.

/** At most this many states and results are stored for each configuration that the limit allows. */
const valuesPerConfiguration = 16

/**
 * Lowe's just-in-time linearization (2017, §5). There is one method for each kind of event, which takes the
 * configurations before the event (`from`) and returns those after it. Both have a list of `all` configurations, and
 * the `open` calls by ID.
 *
 * Calls are placed as late as possible: only a response causes its own call to be placed, after each possible sequence
 * of other open calls. A call that changes nothing, such as a read, does not multiply those sequences, because it stays
 * idle until its response arrives.
 *
 * The methods throw `LimitReached` if one step produces more than `limit` configurations.
 */
export class JustInTime<Operation, Result> {
  private readonly model: InternedModel<Operation, Result>
  private readonly limit: number

  constructor(model: Model<Operation, Result, unknown>, limit: number) {
    this.model = new InternedModel(model, valuesPerConfiguration * limit)
    this.limit = limit
  }

  begin(): Configurations<Operation> {
    const configuration = { state: this.model.initialState(), placed: [], idle: [], placedUnknown: [] }
    return { open: new Map(), all: [configuration] }
  }

  /**
   * Adds a call, which is idle in every configuration.
   *
   * Calls that touch at one instant count as concurrent, unless they are from the same client. If a client's call A
   * responds at the instant at which it invokes B, then A is B's `predecessor`, and B is A's _successor_. B is _ready_
   * to be placed only once A has taken effect.
   */
  invoked(
    from: Configurations<Operation>,
    id: number,
    operation: Operation,
    predecessor: number | undefined,
  ): Configurations<Operation> {
    // The methods `unknown` and `gainedSuccessor` set the two flags later, if they apply.
    const call = { id, operation, text: JSON.stringify(operation), isUnknown: false, predecessor, hasSuccessor: false }
    const open = new Map(from.open).set(id, call)
    const all = from.all.map((configuration) => {
      const idle = [...configuration.idle, { id, tokens: [] }]
      return this.recordIdleResults({ ...configuration, idle }, open)
    })
    return { open, all }
  }

  /**
   * Notes that this call has become the `predecessor` of another. It can then no longer stay idle, because the other
   * call must know whether it has taken effect.
   *
   * So each configuration in which it is idle is split. An idle read that could have returned 0 or 1 gives three: one
   * in which it has not taken effect yet, one in which it is placed with the result 0, and one with the result 1.
   */
  gainedSuccessor(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const call = present(from.open.get(id), 'a response must have an invocation')
    const open = new Map(from.open).set(id, { ...call, hasSuccessor: true })

    // An `Antichain` is a set that drops a configuration if another one _subsumes_ it, which means that the other
    // explains every future that it explains.
    const found = new Antichain(this.limit)
    for (const configuration of from.all) {
      const entry = configuration.idle.find((idle) => idle.id === id)
      if (entry === undefined) {
        found.add(configuration)
        continue
      }

      const cleared = configuration.idle.map((idle) => (idle === entry ? { id, tokens: [] } : idle))
      found.add({ ...configuration, idle: cleared })
      for (const token of entry.tokens) {
        // Only a nondeterministic model needs the `stateAfter` a call. In such a model, a token is the ID of the state
        // before the call. An idle call changes nothing, so the two states are the same.
        const placed = withPlaced(configuration, { id, token, stateAfter: this.model.stateToRemember(token) })
        found.add(this.recordIdleResults(placed, open))
      }
    }
    return { open, all: found.members() }
  }

  /** Returns the configurations that explain the response, which may be none. */
  answered(from: Configurations<Operation>, id: number, result: Result): Configurations<Operation> {
    const call = present(from.open.get(id), 'a response must have an invocation')
    const open = new Map(from.open)
    open.delete(id)

    const found = new Antichain(this.limit)
    const explored = new Antichain(this.limit)
    // Keeps a configuration that explains the response. The call is then complete, and need not be remembered.
    const accept = (configuration: Configuration): void => {
      found.add(this.recordIdleResults(without(configuration, id), open))
    }

    // Where the call is already placed, its result must match the response. `fits` checks that from the token, which is
    // the ID of the result if the model could compute it, and otherwise the ID of the state before the call.
    const toExplore: Configuration[] = []
    for (const configuration of from.all) {
      const entry = configuration.placed.find((placed) => placed.id === id)
      if (entry === undefined) toExplore.push(configuration)
      else if (this.model.fits(entry.token, entry.stateAfter, call, result)) accept(configuration)
    }

    // In the other configurations, try to place the call after each possible sequence of other open calls. The loop
    // appends to `toExplore` while it iterates, which makes it a breadth-first search. Short sequences thus come first,
    // and longer ones that they subsume can be skipped.
    for (const configuration of toExplore) {
      const isNew = explored.add(configuration)
      if (!isNew) continue

      // First possibility: the call has already returned this result while it was idle.
      if (this.hasIdleResult(configuration, call, result)) accept(configuration)

      // Second possibility: the call takes effect now. If that leaves the state as it is, the first possibility has
      // covered it. The exception is a call with a successor, because such a call collects no results while it is idle.
      if (isReady(call, configuration, from.open)) {
        for (const state of this.model.statesAfter(configuration.state, call, result)) {
          if (state !== configuration.state || call.hasSuccessor) accept({ ...configuration, state })
        }
      }

      // Third possibility: another open call comes first. The model may know that this cannot help. For example, if
      // revisions only grow and the state has revision 6, no later state explains a response with revision 5.
      if (this.model.isPast(configuration.state, result)) continue
      for (const other of open.values()) toExplore.push(...this.place(other, configuration, from.open))
    }

    return { open, all: found.members() }
  }

  /** Removes the configurations in which the rejected call took effect. */
  rejected(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const open = new Map(from.open)
    open.delete(id)
    const all = from.all.filter(({ placed }) => placed.every((entry) => entry.id !== id))
    return { open, all: all.map((configuration) => without(configuration, id)) }
  }

  /** Keeps the call open, because it may take effect at any time. */
  unknown(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const call = present(from.open.get(id), 'an unknown outcome must have an invocation')

    const found = new Antichain(this.limit)
    for (const configuration of from.all) {
      // A response will never come, so the call's possible results no longer matter, only whether it took effect.
      const isPlaced = configuration.placed.some((placed) => placed.id === id)
      const rest = without(configuration, id)
      found.add(isPlaced ? { ...rest, placedUnknown: inserted(configuration.placedUnknown, id) } : rest)
    }
    return { open: new Map(from.open).set(id, { ...call, isUnknown: true }), all: found.members() }
  }

  /** Discards the states and results that no configuration uses. The others get new IDs. */
  compact(from: Configurations<Operation>): Configurations<Operation> {
    const all = this.model.compact((keep) =>
      from.all.map(({ state, placed, idle, placedUnknown }) => ({
        state: keep(state),
        placed: placed.map(({ id, token, stateAfter }) => ({ id, token: keep(token), stateAfter: keep(stateAfter) })),
        idle: idle.map(({ id, tokens }) => ({ id, tokens: tokens.map(keep) })),
        placedUnknown,
      })),
    )
    return { open: from.open, all }
  }

  /** Returns the model's state that a configuration's state ID stands for. */
  stateOf(configuration: Configuration): unknown {
    return this.model.stateWithId(configuration.state)
  }

  /** The number of stored states and results. */
  get size(): number {
    return this.model.size
  }

  /** Describes the distinct current states of all configurations. */
  describe(from: Configurations<Operation>): string[] {
    return [...new Set(from.all.map(({ state }) => this.model.describeState(state)))]
  }

  /**
   * Returns the configurations in which this open call is placed next. There are none if it cannot be placed yet, has
   * already taken effect, or would not change the state. A call with a successor is placed even if it changes nothing.
   */
  private place(
    call: OpenCall<Operation>,
    configuration: Configuration,
    open: ReadonlyMap<number, OpenCall<Operation>>,
  ): Configuration[] {
    const { id, isUnknown, hasSuccessor } = call
    if (!hasSuccessor && this.model.onlyReads(call)) return []

    const hasTakenEffect =
      configuration.placedUnknown.includes(id) || configuration.placed.some((placed) => placed.id === id)
    if (hasTakenEffect || !isReady(call, configuration, open)) return []

    // Identical unknown calls are interchangeable, so it is enough to try them in the order of their IDs.
    if (isUnknown && hasUnplacedEarlierTwin(call, configuration, open)) return []

    // The call has not responded, so it may have any result.
    const possible = this.model.statesAfter(configuration.state, call, anyResult)
    const states = possible.filter((state) => hasSuccessor || state !== configuration.state)
    if (isUnknown) {
      const placedUnknown = inserted(configuration.placedUnknown, id)
      return states.map((state) => this.recordIdleResults({ ...configuration, state, placedUnknown }, open))
    }

    const token = this.model.tokenOf(configuration.state, call)
    return states.map((state) => {
      const placed = withPlaced(configuration, { id, token, stateAfter: this.model.stateToRemember(state) })
      return this.recordIdleResults({ ...placed, state }, open)
    })
  }

  /** Records a possible result for each idle call that could take effect in this state without changing it. */
  private recordIdleResults(
    configuration: Configuration,
    open: ReadonlyMap<number, OpenCall<Operation>>,
  ): Configuration {
    if (configuration.idle.length === 0) return configuration

    const idle = configuration.idle.map((entry) => {
      const call = open.get(entry.id)
      if (call === undefined || call.hasSuccessor || !isReady(call, configuration, open)) return entry
      if (!this.model.mayKeepState(configuration.state, call)) return entry

      const token = this.model.tokenOf(configuration.state, call)
      return entry.tokens.includes(token) ? entry : { id: entry.id, tokens: [...entry.tokens, token] }
    })
    return { ...configuration, idle }
  }

  /** Whether the call is idle in this configuration, and has collected this result. */
  private hasIdleResult(configuration: Configuration, call: OpenCall<Operation>, result: Result): boolean {
    const tokens = configuration.idle.find((idle) => idle.id === call.id)?.tokens ?? []
    // Only a nondeterministic model needs the state after the call. Its token is the state before, which is the same.
    return tokens.some((token) => this.model.fits(token, /* stateAfter */ token, call, result))
  }
}
