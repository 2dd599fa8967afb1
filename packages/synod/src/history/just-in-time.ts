import { present } from '../core/index.ts'
import { Antichain } from './antichain.ts'
import {
  hasUnplacedEarlierTwin,
  inserted,
  isReady,
  noState,
  without,
  withPlaced,
  type Configuration,
  type Configurations,
  type OpenCall,
  type Token,
} from './configurations.ts'
import { LimitReached } from './limits.ts'
import type { Model } from './model.ts'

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
// The model's states and results are _interned_: each is stored once, and configurations refer to it by an ID.

/** Passed to the model in place of a result that is not known yet. The model then allows any result. */
const anyResult = undefined

/** At most this many states and results are stored for each configuration that the limit allows. */
const valuesPerConfiguration = 16

/**
 * Lowe's just-in-time linearization (2017, §5). There is one method for each kind of event, which takes the
 * configurations before the event and returns those after it.
 *
 * Calls are placed as late as possible: only a response causes its own call to be placed, after each possible sequence
 * of other open calls. A call that changes nothing, such as a read, does not multiply those sequences, because it stays
 * idle until its response arrives.
 *
 * The methods throw `LimitReached` if one step produces more than `limit` configurations.
 */
export class JustInTime<Operation, Result> {
  private readonly model: Model<Operation, Result, unknown>
  private readonly limit: number
  /**
   * Returns a text that is equal only for equal states. Undefined if the model identifies its states by _lineage_
   * instead: two states are then equal only if the same operation led to them from the same state.
   */
  private readonly encode: ((state: unknown) => string) | undefined
  /** The IDs of states and results, by their encoding. */
  private ids = new Map<string, number>()
  /** For each ID, its state, or undefined if the ID stands for a result. */
  private values: unknown[] = []
  /** For each ID, its encoding, or undefined for a state that is identified by lineage. */
  private texts: (string | undefined)[] = []
  /** Only for lineage: maps the ID of a state, and the text of an operation, to the ID of the next state. */
  private transitions = new Map<number, Map<string, number>>()

  constructor(model: Model<Operation, Result, unknown>, limit: number) {
    this.model = model
    this.limit = limit
    // A nondeterministic model arrives wrapped in a deterministic one, whose states are sets of the original's states.
    // Configurations can already represent alternatives, so this class uses the original, `model.nondeterministic`.
    const { nondeterministic } = model
    if (nondeterministic !== undefined) this.encode = (state) => nondeterministic.encode(state)
    else this.encode = model.encode === 'lineage' ? undefined : model.encode
  }

  begin(): Configurations<Operation> {
    const initial = this.model.nondeterministic?.initial ?? this.model.initial
    const configuration = { state: this.internState(initial), placed: [], idle: [], placedUnknown: [] }
    return { open: new Map(), all: [configuration] }
  }

  /** Adds a call, which is idle in every configuration. */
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
   * call must know whether it has taken effect. Each configuration in which it is idle is split: into one in which it
   * has not taken effect yet, and one for each result that it has collected, in which it is placed with that result.
   */
  gainedSuccessor(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const call = present(from.open.get(id), 'a response must have an invocation')
    const open = new Map(from.open).set(id, { ...call, hasSuccessor: true })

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
        // `stateAfter` matters only for a nondeterministic model, whose token is the state before the call. An idle
        // call changes nothing, so that is also the state after it.
        const placed = withPlaced(configuration, { id, token, stateAfter: this.stateToRemember(token) })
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

    // Where the call is already placed, its result must match the response.
    const toExplore: Configuration[] = []
    for (const configuration of from.all) {
      const entry = configuration.placed.find((placed) => placed.id === id)
      if (entry === undefined) toExplore.push(configuration)
      else if (this.fits(entry.token, entry.stateAfter, call, result)) accept(configuration)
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
        for (const state of this.statesAfter(configuration.state, call, result)) {
          if (state !== configuration.state || call.hasSuccessor) accept({ ...configuration, state })
        }
      }

      // Third possibility: another open call comes first. The model may know that this cannot help. For example, if
      // revisions only grow and the state has revision 6, no later state explains a response with revision 5.
      const isLaterPointless = this.model.isPast?.(this.values[configuration.state], result) === true
      if (isLaterPointless) continue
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
    const { values, texts, transitions } = this
    this.ids = new Map()
    this.values = []
    this.texts = []
    this.transitions = new Map()

    // Interns a value of the old tables again, and returns its new ID. `noState` is negative, and stays as it is.
    const newIds = new Map<number, number>()
    const reintern = (id: number): number => {
      if (id < 0) return id
      const to = newIds.get(id) ?? this.intern(texts[id], values[id])
      newIds.set(id, to)
      return to
    }

    const all = from.all.map(({ state, placed, idle, placedUnknown }) => ({
      state: reintern(state),
      placed: placed.map(({ id, token, stateAfter }) => ({
        id,
        token: reintern(token),
        stateAfter: reintern(stateAfter),
      })),
      idle: idle.map(({ id, tokens }) => ({ id, tokens: tokens.map(reintern) })),
      placedUnknown,
    }))

    // Keep the cached transitions whose two states have both survived.
    for (const [state, steps] of transitions) {
      const kept = [...steps].flatMap(([text, to]): [string, number][] =>
        newIds.has(to) ? [[text, reintern(to)]] : [],
      )
      if (newIds.has(state) && kept.length > 0) this.transitions.set(reintern(state), new Map(kept))
    }
    return { open: from.open, all }
  }

  /** Returns the model's state that a configuration's state ID stands for. */
  stateOf(configuration: Configuration): unknown {
    return this.values[configuration.state]
  }

  /** The number of stored states and results. */
  get size(): number {
    return this.values.length
  }

  /** Describes the distinct current states of all configurations. */
  describe(from: Configurations<Operation>): string[] {
    const { nondeterministic } = this.model
    const text = (state: unknown): string => {
      if (nondeterministic === undefined) return this.model.describeState?.(state) ?? this.encode?.(state) ?? ''
      return nondeterministic.describeState?.(state) ?? nondeterministic.encode(state)
    }
    return [...new Set(from.all.map(({ state }) => text(this.values[state])))]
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
    if (!hasSuccessor && this.onlyReads(call)) return []

    const hasTakenEffect =
      configuration.placedUnknown.includes(id) || configuration.placed.some((placed) => placed.id === id)
    if (hasTakenEffect || !isReady(call, configuration, open)) return []

    // Identical unknown calls are interchangeable, so it is enough to try them in the order of their IDs.
    if (isUnknown && hasUnplacedEarlierTwin(call, configuration, open)) return []

    const possible = this.statesAfter(configuration.state, call, anyResult)
    const states = possible.filter((state) => hasSuccessor || state !== configuration.state)
    if (isUnknown) {
      const placedUnknown = inserted(configuration.placedUnknown, id)
      return states.map((state) => this.recordIdleResults({ ...configuration, state, placedUnknown }, open))
    }

    const token = this.tokenOf(configuration.state, call)
    return states.map((state) => {
      const placed = withPlaced(configuration, { id, token, stateAfter: this.stateToRemember(state) })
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
      if (!this.mayKeepState(configuration.state, call)) return entry

      const token = this.tokenOf(configuration.state, call)
      return entry.tokens.includes(token) ? entry : { id: entry.id, tokens: [...entry.tokens, token] }
    })
    return { ...configuration, idle }
  }

  /** Whether the call is idle in this configuration, and has collected this result. */
  private hasIdleResult(configuration: Configuration, call: OpenCall<Operation>, result: Result): boolean {
    const tokens = configuration.idle.find((idle) => idle.id === call.id)?.tokens ?? []
    // Only a nondeterministic model needs the state after the call. Its token is the state before, which is the same.
    return tokens.some((token) => this.fits(token, /* stateAfter */ token, call, result))
  }

  /** Whether the model says that the call never changes any state. */
  private onlyReads({ operation }: OpenCall<Operation>): boolean {
    return this.model.isPure?.(operation, anyResult) === true
  }

  /** Whether the call may change nothing in this state. */
  private mayKeepState(state: number, call: OpenCall<Operation>): boolean {
    const { nondeterministic } = this.model
    if (nondeterministic !== undefined) return this.statesAfter(state, call, anyResult).includes(state)
    if (this.onlyReads(call)) return true

    const value = this.values[state]
    const after = this.model.step(value, call.operation, anyResult)
    if (after === value) return true
    // The step has returned another object, which may still stand for an equal state.
    return after !== undefined && this.encode !== undefined && this.encode(after) === this.encode(value)
  }

  /** Returns the `Token` that identifies the call's result if it takes effect in this state. */
  private tokenOf(state: number, { operation }: OpenCall<Operation>): Token {
    if (this.model.answer === undefined || this.model.nondeterministic !== undefined) return state

    const result = this.model.answer(this.values[state], operation)
    // Results are only compared, so their encoding is all that is stored.
    return this.intern(encodeResult(result), /* value */ undefined)
  }

  /** Returns the value for `Placed.stateAfter`. */
  private stateToRemember(state: number): number {
    return this.model.nondeterministic === undefined ? noState : state
  }

  /** Whether a call that took effect with this `Token`, and led to `stateAfter`, could have returned this result. */
  private fits(token: Token, stateAfter: number, call: OpenCall<Operation>, result: Result): boolean {
    if (this.model.nondeterministic !== undefined) return this.statesAfter(token, call, result).includes(stateAfter)
    if (this.model.answer !== undefined) return this.ids.get(encodeResult(result)) === token
    return this.model.step(this.values[token], call.operation, result) !== undefined
  }

  /** Returns the IDs of the possible states after the call, or none if it cannot return `result` in this state. */
  private statesAfter(state: number, call: OpenCall<Operation>, result: Result | undefined): number[] {
    const value = this.values[state]
    const { nondeterministic } = this.model
    if (nondeterministic !== undefined)
      return nondeterministic.steps(value, call.operation, result).map((next) => this.internState(next))

    const after = this.model.step(value, call.operation, result)
    if (after === undefined) return []
    if (after === value) return [state]
    if (this.encode !== undefined) return [this.internState(after)]

    // The model identifies its states by lineage.
    const transitions = this.transitions.get(state) ?? new Map<string, number>()
    const id = transitions.get(call.text) ?? this.internState(after)
    transitions.set(call.text, id)
    this.transitions.set(state, transitions)
    return [id]
  }

  private internState(state: unknown): number {
    return this.intern(this.encode === undefined ? undefined : `state ${this.encode(state)}`, state)
  }

  /** Returns the ID of a state or result. One without a `text` cannot be looked up, and always gets a new ID. */
  private intern(text: string | undefined, value: unknown): number {
    const known = text === undefined ? undefined : this.ids.get(text)
    if (known !== undefined) return known

    if (this.values.length >= valuesPerConfiguration * this.limit) throw new LimitReached('memory')
    const id = this.values.length
    this.texts.push(text)
    this.values.push(value)
    if (text !== undefined) this.ids.set(text, id)
    return id
  }
}

function encodeResult(result: unknown): string {
  return `answer ${JSON.stringify(result)}`
}
