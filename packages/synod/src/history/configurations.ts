import { present } from '../core/index.ts'
import { LimitReached } from './limits.ts'
import type { Model } from './model.ts'

/** A call that is in flight, or that stays open forever because its outcome is unknown. */
export interface OpenCall<Operation> {
  readonly id: number
  readonly operation: Operation
  /** The operation as text: calls of unknown outcome with the same text are interchangeable. */
  readonly text: string
  readonly isUnknown: boolean
  /** The same client's previous call, if it returned at the instant of this invocation. It must be placed first. */
  readonly after: number | undefined
  /** Whether another call has this one as its `after`. Its position then matters even if it changes nothing. */
  readonly isAwaited: boolean
}

/**
 * Identifies the result of a pending call that took effect in some state: the ID of the result if the model has
 * `answer`, and otherwise the ID of the state.
 */
type Token = number

/** A call in flight that has changed the state. */
interface Placed {
  readonly id: number
  readonly token: Token
  /** The ID of the state after the call if the model is nondeterministic, and otherwise -1. */
  readonly after: number
}

/** A pending call that is not placed, with the results that it could have returned without changing the state. */
interface Idle {
  readonly id: number
  readonly tokens: readonly Token[]
}

/**
 * One way to linearize all completed calls, reduced to what matters for the future. Its lists are sorted by call ID.
 */
interface Configuration {
  /** The ID of the model's state after this linearization. */
  readonly state: number
  /** The calls in flight that have already changed the state. */
  readonly placed: readonly Placed[]
  /** The other calls in flight. */
  readonly idle: readonly Idle[]
  /** Calls of unknown outcome that have taken effect. */
  readonly used: readonly number[]
}

/** The open calls by ID, and all configurations except those that another one subsumes. */
export interface Configurations<Operation> {
  readonly open: ReadonlyMap<number, OpenCall<Operation>>
  readonly all: readonly Configuration[]
}

/** At most this many states and results are stored for each configuration that the limit allows. */
const valuesPerConfiguration = 16

/**
 * Lowe's just-in-time linearization (2017, §5), the algorithm behind `IncrementalChecker`. It works while the history
 * is being recorded. There is one method for each kind of event, which takes the configurations before the event and
 * returns those after it. The history is linearizable as long as a configuration is left.
 *
 * To _place_ a call is to let it take effect next. Calls are placed as late as possible: only a response causes its own
 * call to be placed, after each possible sequence of other open calls. A call that may have taken effect without
 * changing the state, such as a read, stays _idle_ instead, and collects its possible results until its response
 * arrives.
 *
 * The methods throw `LimitReached` if one step produces more than `limit` configurations.
 */
export class JustInTime<Operation, Result> {
  private readonly model: Model<Operation, Result, unknown>
  private readonly limit: number
  private readonly encode: ((state: unknown) => string) | undefined
  /** The IDs of states and results, by their encoding. */
  private ids = new Map<string, number>()
  /** For each ID, its state and its encoding. A result has only an encoding. */
  private values: unknown[] = []
  private texts: (string | undefined)[] = []
  /** For a model that distinguishes states by lineage: the state after each operation, by its text. */
  private transitions = new Map<number, Map<string, number>>()

  constructor(model: Model<Operation, Result, unknown>, limit: number) {
    this.model = model
    this.limit = limit
    const { nondeterministic } = model
    if (nondeterministic !== undefined) this.encode = (state) => nondeterministic.encode(state)
    else this.encode = model.encode === 'lineage' ? undefined : model.encode
  }

  begin(): Configurations<Operation> {
    const initial = this.model.nondeterministic?.initial ?? this.model.initial
    return { open: new Map(), all: [{ state: this.internState(initial), placed: [], idle: [], used: [] }] }
  }

  /** Adds a call, which is idle in every configuration. For `after`, see `OpenCall`. */
  invoked(
    from: Configurations<Operation>,
    id: number,
    operation: Operation,
    after: number | undefined,
  ): Configurations<Operation> {
    const call = { id, operation, text: JSON.stringify(operation), isUnknown: false, after, isAwaited: false }
    const open = new Map(from.open).set(id, call)
    const all = from.all.map((configuration) => {
      const idle = [...configuration.idle, { id, tokens: [] }]
      return this.recordIdleResults({ ...configuration, idle }, open)
    })
    return { open, all }
  }

  /**
   * Notes that the same client invoked its next call at the instant of this call's response. The call's position now
   * matters, so each result that it collected while idle becomes a configuration in which it is placed.
   */
  awaited(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const call = present(from.open.get(id), 'a response must have an invocation')
    const open = new Map(from.open).set(id, { ...call, isAwaited: true })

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
        const placed = withPlaced(configuration, { id, token, after: this.afterOf(token) })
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
    const seen = new Antichain(this.limit)
    const accept = (configuration: Configuration): void => {
      found.add(this.recordIdleResults(without(configuration, id), open))
    }

    // Where the call is already placed, its result must match the response.
    const unplaced: Configuration[] = []
    for (const configuration of from.all) {
      const entry = configuration.placed.find((placed) => placed.id === id)
      if (entry === undefined) unplaced.push(configuration)
      else if (this.fits(entry.token, entry.after, call, result)) accept(configuration)
    }

    // The list grows during the loop. It is ordered by number of placed calls, because configurations with fewer
    // subsume those with more.
    for (const configuration of unplaced) {
      if (!seen.add(configuration)) continue

      // The call may have taken effect earlier, without changing the state.
      const tokens = configuration.idle.find((idle) => idle.id === id)?.tokens ?? []
      if (tokens.some((token) => this.fits(token, token, call, result))) accept(configuration)

      // Or it takes effect now.
      if (isReady(call, configuration, from.open)) {
        for (const state of this.statesAfter(configuration.state, call, result)) {
          if (state !== configuration.state || call.isAwaited) accept({ ...configuration, state })
        }
      }

      // Or another open call comes first.
      if (this.model.isPast?.(this.values[configuration.state], result) === true) continue
      for (const other of open.values()) unplaced.push(...this.place(other, configuration, from.open))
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
      const isPlaced = configuration.placed.some((placed) => placed.id === id)
      const rest = without(configuration, id)
      found.add(isPlaced ? { ...rest, used: inserted(configuration.used, id) } : rest)
    }
    return { open: new Map(from.open).set(id, { ...call, isUnknown: true }), all: found.members() }
  }

  /** Discards the states and results that no configuration uses. */
  compact(from: Configurations<Operation>): Configurations<Operation> {
    const { values, texts, transitions } = this
    this.ids = new Map()
    this.values = []
    this.texts = []
    this.transitions = new Map()

    // Interns a value of the old tables again, and returns its new ID. The -1 of `Placed.after` is no ID, and stays.
    const newIds = new Map<number, number>()
    const reintern = (id: number): number => {
      if (id < 0) return id
      const to = newIds.get(id) ?? this.intern(texts[id], values[id])
      newIds.set(id, to)
      return to
    }

    const all = from.all.map(({ state, placed, idle, used }) => ({
      state: reintern(state),
      placed: placed.map(({ id, token, after }) => ({ id, token: reintern(token), after: reintern(after) })),
      idle: idle.map(({ id, tokens }) => ({ id, tokens: tokens.map(reintern) })),
      used,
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
   * already taken effect, or would not change the state. An awaited call is placed even if it changes nothing.
   */
  private place(
    call: OpenCall<Operation>,
    configuration: Configuration,
    open: ReadonlyMap<number, OpenCall<Operation>>,
  ): Configuration[] {
    const { id, isUnknown, isAwaited } = call
    if (!isAwaited && this.model.isPure?.(call.operation, undefined) === true) return []
    const hasTakenEffect = configuration.used.includes(id) || configuration.placed.some((placed) => placed.id === id)
    if (hasTakenEffect || !isReady(call, configuration, open)) return []

    if (isUnknown) {
      // Identical unknown calls are interchangeable, so they are used only in the order of their IDs.
      for (const twin of open.values()) {
        const isEarlierTwin = twin.isUnknown && twin.id < id && twin.text === call.text
        if (isEarlierTwin && !configuration.used.includes(twin.id)) return []
      }
    }

    const possible = this.statesAfter(configuration.state, call, undefined)
    const states = possible.filter((state) => isAwaited || state !== configuration.state)
    if (isUnknown) {
      const used = inserted(configuration.used, id)
      return states.map((state) => this.recordIdleResults({ ...configuration, state, used }, open))
    }

    const token = this.tokenOf(configuration.state, call)
    return states.map((state) => {
      const placed = withPlaced(configuration, { id, token, after: this.afterOf(state) })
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
      if (call === undefined || call.isAwaited || !isReady(call, configuration, open)) return entry
      if (!this.canStay(configuration.state, call)) return entry

      const token = this.tokenOf(configuration.state, call)
      return entry.tokens.includes(token) ? entry : { id: entry.id, tokens: [...entry.tokens, token] }
    })
    return { ...configuration, idle }
  }

  /** Whether the call may change nothing in this state. */
  private canStay(state: number, call: OpenCall<Operation>): boolean {
    const { nondeterministic } = this.model
    if (nondeterministic !== undefined) return this.statesAfter(state, call, undefined).includes(state)
    if (this.model.isPure?.(call.operation, undefined) === true) return true

    const value = this.values[state]
    const after = this.model.step(value, call.operation, undefined)
    if (after === value) return true
    return after !== undefined && this.encode !== undefined && this.encode(after) === this.encode(value)
  }

  /** Returns the `Token` that identifies the call's result if it takes effect in this state. */
  private tokenOf(state: number, { operation }: OpenCall<Operation>): Token {
    if (this.model.answer === undefined || this.model.nondeterministic !== undefined) return state
    return this.intern(encodeResult(this.model.answer(this.values[state], operation)), undefined)
  }

  /** Returns the value for `Placed.after`, which is -1 for a deterministic model. */
  private afterOf(state: number): number {
    return this.model.nondeterministic === undefined ? -1 : state
  }

  /** Whether a call that took effect, and led to the state `after`, could have returned this result. */
  private fits(token: Token, after: number, call: OpenCall<Operation>, result: Result): boolean {
    if (this.model.nondeterministic !== undefined) return this.statesAfter(token, call, result).includes(after)
    if (this.model.answer !== undefined) return this.ids.get(encodeResult(result)) === token
    return this.model.step(this.values[token], call.operation, result) !== undefined
  }

  /** Returns the possible states after the call, or none if it cannot return `result` in this state. */
  private statesAfter(state: number, call: OpenCall<Operation>, result: Result | undefined): number[] {
    const value = this.values[state]
    const { nondeterministic } = this.model
    if (nondeterministic !== undefined)
      return nondeterministic.steps(value, call.operation, result).map((next) => this.internState(next))

    const after = this.model.step(value, call.operation, result)
    if (after === undefined) return []
    if (after === value) return [state]
    if (this.encode !== undefined) return [this.internState(after)]

    // States without an encoding are equal only if the same operation led to them from the same state.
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

function encodeResult(answer: unknown): string {
  return `answer ${JSON.stringify(answer)}`
}

function inserted(ids: readonly number[], id: number): number[] {
  return [...ids, id].toSorted((a, b) => a - b)
}

/** Whether a call may be placed: the call that it must follow, if any, has completed or is placed. */
function isReady<Operation>(
  { after }: OpenCall<Operation>,
  configuration: Configuration,
  open: ReadonlyMap<number, OpenCall<Operation>>,
): boolean {
  return after === undefined || !open.has(after) || configuration.placed.some(({ id }) => id === after)
}

/** Returns the configuration without this call among its placed and idle ones. */
function without(configuration: Configuration, id: number): Configuration {
  return {
    ...configuration,
    placed: configuration.placed.filter((placed) => placed.id !== id),
    idle: configuration.idle.filter((idle) => idle.id !== id),
  }
}

/** Returns the configuration with this call placed, and no longer idle. */
function withPlaced(configuration: Configuration, entry: Placed): Configuration {
  const { placed, ...rest } = without(configuration, entry.id)
  return { ...rest, placed: [...placed, entry].toSorted((a, b) => a.id - b.id) }
}

/** A set of configurations in which none subsumes another. */
class Antichain {
  /** Only configurations with the same state and placed calls can subsume each other, so they are grouped by those. */
  private readonly groups = new Map<string, Configuration[]>()
  private readonly limit: number
  private added = 0

  constructor(limit: number) {
    this.limit = limit
  }

  /** Returns false if the set already has this configuration, or one that subsumes it. */
  add(configuration: Configuration): boolean {
    const placedText = configuration.placed.map(({ id, token, after }) => `${id},${token},${after}`).join(' ')
    const key = `${configuration.state} ${placedText}`
    const group = this.groups.get(key) ?? []
    if (group.some((other) => subsumes(other, configuration))) return false

    this.added++
    if (this.added > this.limit) throw new LimitReached('memory')
    this.groups.set(key, [...group.filter((other) => !subsumes(configuration, other)), configuration])
    return true
  }

  members(): Configuration[] {
    return [...this.groups.values()].flat()
  }
}

/**
 * Whether `first` subsumes `second`, given the same state and placed calls: it has used no additional unknown calls,
 * and its idle calls have at least the same possible results.
 */
function subsumes(first: Configuration, second: Configuration): boolean {
  if (!first.used.every((id) => second.used.includes(id))) return false
  return second.idle.every(({ id, tokens }, i) => {
    const entry = first.idle[i]
    return entry?.id === id && tokens.every((token) => entry.tokens.includes(token))
  })
}
