import { noState, type OpenCall, type Token } from './configurations.ts'
import { LimitReached } from '../limits.ts'
import type { Model } from '../model.ts'

/** Passed to the model in place of a result that is not known yet. The model then allows any result. */
export const anyResult: undefined = undefined

/**
 * Runs a model for the incremental checker, with integer IDs in place of its states and results. Each of those is
 * _interned_: it is stored once, so that equal values have equal IDs.
 *
 * A model's `step(state, operation, result)` returns the next state, or undefined if that result is impossible. A
 * nondeterministic model has `steps` instead, which lists all possible next states.
 *
 * The checker may let a call take effect before its response has arrived. For example, it places a read of a register
 * while the register holds 5. It keeps a _token_ from `tokenOf`, which stands for "this read has seen 5". When the
 * response arrives, `fits` checks it against the token. The token depends on the kind of model:
 *
 * | Model | Token | A response fits if |
 * |---|---|---|
 * | Has `answer`, which computes a call's result | The ID of that result | its result has that ID |
 * | Nondeterministic | The ID of the state before the call | it can lead from there to the state that was chosen |
 * | Any other | The ID of the state before the call | `step` accepts it in that state |
 */
export class InternedModel<Operation, Result> {
  private readonly model: Model<Operation, Result, unknown>
  /** Storing more states and results than this throws `LimitReached`. */
  private readonly valuesMax: number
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

  constructor(model: Model<Operation, Result, unknown>, valuesMax: number) {
    this.model = model
    this.valuesMax = valuesMax
    // A nondeterministic model arrives wrapped in a deterministic one, whose states are sets of the original's states.
    // The checker tracks alternatives by itself, so this class uses the original, `model.nondeterministic`.
    const { nondeterministic } = model
    if (nondeterministic !== undefined) this.encode = (state) => nondeterministic.encode(state)
    else this.encode = model.encode === 'lineage' ? undefined : model.encode
  }

  /** The number of stored states and results. */
  get size(): number {
    return this.values.length
  }

  initialState(): number {
    return this.internState(this.model.nondeterministic?.initial ?? this.model.initial)
  }

  stateWithId(id: number): unknown {
    return this.values[id]
  }

  describeState(state: number): string {
    const value = this.values[state]
    const { nondeterministic } = this.model
    if (nondeterministic === undefined) return this.model.describeState?.(value) ?? this.encode?.(value) ?? ''
    return nondeterministic.describeState?.(value) ?? nondeterministic.encode(value)
  }

  /** Whether the model says that trying this result in a later state cannot help. */
  isPast(state: number, result: Result): boolean {
    return this.model.isPast?.(this.values[state], result) === true
  }

  /**
   * Discards the states and results that are no longer needed, which changes the IDs of the others. This method empties
   * the tables, and then calls `renumber` once and returns its result. `renumber` must call `keep` with each ID that it
   * still needs. That copies the value into the new tables, and returns its new ID.
   */
  compact<T>(renumber: (keep: (id: number) => number) => T): T {
    const { values: oldValues, texts: oldTexts, transitions: oldTransitions } = this
    this.ids = new Map()
    this.values = []
    this.texts = []
    this.transitions = new Map()

    const newIds = new Map<number, number>()
    const keep = (id: number): number => {
      // `noState` is negative, and stays as it is.
      if (id < 0) return id
      const newId = newIds.get(id) ?? this.intern(oldTexts[id], oldValues[id])
      newIds.set(id, newId)
      return newId
    }
    const renumbered = renumber(keep)

    // Keep the cached transitions whose two states have both survived.
    for (const [state, steps] of oldTransitions) {
      const kept = [...steps].flatMap(([text, to]): [string, number][] => (newIds.has(to) ? [[text, keep(to)]] : []))
      if (newIds.has(state) && kept.length > 0) this.transitions.set(keep(state), new Map(kept))
    }
    return renumbered
  }

  /** Whether the model says that the call never changes any state. */
  onlyReads({ operation }: OpenCall<Operation>): boolean {
    return this.model.isPure?.(operation, anyResult) === true
  }

  /** Whether the call may change nothing in this state. */
  mayKeepState(state: number, call: OpenCall<Operation>): boolean {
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
  tokenOf(state: number, { operation }: OpenCall<Operation>): Token {
    if (this.model.answer === undefined || this.model.nondeterministic !== undefined) return state

    const result = this.model.answer(this.values[state], operation)
    // Results are only compared, so their encoding is all that is stored.
    return this.intern(encodeResult(result), /* value */ undefined)
  }

  /**
   * Takes the state after a call, and returns what `fits` will need as `stateAfter`. Only a nondeterministic model
   * needs the state, because the call could have led to others. Any other model gets the placeholder `noState`.
   */
  stateToRemember(state: number): number {
    return this.model.nondeterministic === undefined ? noState : state
  }

  /** Whether a call that took effect with this `Token`, and led to `stateAfter`, could have returned this result. */
  fits(token: Token, stateAfter: number, call: OpenCall<Operation>, result: Result): boolean {
    if (this.model.nondeterministic !== undefined) return this.statesAfter(token, call, result).includes(stateAfter)
    if (this.model.answer !== undefined) return this.ids.get(encodeResult(result)) === token
    return this.model.step(this.values[token], call.operation, result) !== undefined
  }

  /** Returns the IDs of the possible states after the call, or none if it cannot return `result` in this state. */
  statesAfter(state: number, call: OpenCall<Operation>, result: Result | undefined): number[] {
    const value = this.values[state]
    const { nondeterministic } = this.model
    if (nondeterministic !== undefined)
      return nondeterministic.steps(value, call.operation, result).map((next) => this.internState(next))

    const after = this.model.step(value, call.operation, result)
    if (after === undefined) return []
    if (after === value) return [state]
    if (this.encode !== undefined) return [this.internState(after)]

    // The model identifies its states by lineage. If the same operation (`call.text`) was applied to this state before,
    // reuse the ID that it led to then.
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

    if (this.values.length >= this.valuesMax) throw new LimitReached('memory')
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
