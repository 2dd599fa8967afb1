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
  /** For a non-deterministic model: the state after the call. */
  readonly after: number
}

/** A pending call that is not placed, with the results that it could have returned without changing the state. */
interface Idle {
  readonly id: number
  readonly tokens: readonly Token[]
}

/** One linearization of all completed calls. Its lists are sorted by call number. */
interface Configuration {
  readonly state: number
  readonly placed: readonly Placed[]
  readonly idle: readonly Idle[]
  /** Calls of unknown outcome that have taken effect. */
  readonly used: readonly number[]
}

/** All configurations, except those that another one subsumes. */
export interface Configurations<Operation> {
  readonly open: ReadonlyMap<number, OpenCall<Operation>>
  readonly all: readonly Configuration[]
}

/**
 * Lowe's just-in-time linearization (2017, §5), which works while the history is being recorded. After each response it
 * keeps all configurations that explain it, and places other open calls only where that is needed. For a call that may
 * have taken effect without changing the state, it records the possible results until the response arrives. Throws
 * `LimitReached` if one step produces more than `limit` configurations.
 */
export class JustInTime<Operation, Result> {
  private readonly model: Model<Operation, Result, unknown>
  private readonly limit: number
  private readonly encode: ((state: unknown) => string) | undefined
  /** The IDs of states and results, by their encoding. */
  private ids = new Map<string, number>()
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

  invoked(
    from: Configurations<Operation>,
    id: number,
    operation: Operation,
    after: number | undefined,
  ): Configurations<Operation> {
    const call = { id, operation, text: JSON.stringify(operation), isUnknown: false, after, isAwaited: false }
    const open = new Map(from.open).set(id, call)
    const all = from.all.map((one) => this.note({ ...one, idle: [...one.idle, { id, tokens: [] }] }, open))
    return { open, all }
  }

  /** Notes that the same client invoked its next call at the instant of this call's response. */
  awaited(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const call = present(from.open.get(id), 'a response must have an invocation')
    const open = new Map(from.open).set(id, { ...call, isAwaited: true })
    const found = new Antichain(this.limit)
    for (const one of from.all) {
      const own = one.idle.find((idle) => idle.id === id)
      found.add(
        own === undefined ? one : { ...one, idle: one.idle.map((idle) => (idle === own ? { id, tokens: [] } : idle)) },
      )
      for (const token of own?.tokens ?? [])
        found.add(this.note(withPlaced(one, { id, token, after: this.afterOf(token) }), open))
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
    const unplaced: Configuration[] = []
    for (const one of from.all) {
      const own = one.placed.find((placed) => placed.id === id)
      if (own === undefined) unplaced.push(one)
      else if (this.fits(own.token, own.after, call, result)) found.add(this.note(without(one, id), open))
    }
    // Ordered by number of placed calls, because those with fewer subsume those with more. The list grows during the
    // loop.
    for (const one of unplaced) {
      if (!seen.add(one)) continue
      const tokens = one.idle.find((idle) => idle.id === id)?.tokens ?? []
      if (tokens.some((token) => this.fits(token, token, call, result))) found.add(this.note(without(one, id), open))
      if (isReady(call, one, from.open)) {
        for (const state of this.next(one.state, call, result))
          if (state !== one.state || call.isAwaited) found.add(this.note(without({ ...one, state }, id), open))
      }
      if (this.model.isPast?.(this.values[one.state], result) === true) continue
      for (const other of open.values()) unplaced.push(...this.place(other, one, from.open))
    }
    return { open, all: found.members() }
  }

  /** Removes the configurations in which the rejected call took effect. */
  rejected(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const open = new Map(from.open)
    open.delete(id)
    const all = from.all.filter(({ placed }) => placed.every((one) => one.id !== id))
    return { open, all: all.map((one) => without(one, id)) }
  }

  /** Keeps the call open, because it may take effect at any time. */
  unknown(from: Configurations<Operation>, id: number): Configurations<Operation> {
    const call = present(from.open.get(id), 'an unknown outcome must have an invocation')
    const found = new Antichain(this.limit)
    for (const one of from.all) {
      const isPlaced = one.placed.some((placed) => placed.id === id)
      found.add(isPlaced ? { ...without(one, id), used: inserted(one.used, id) } : without(one, id))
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
    const moved = new Map<number, number>()
    const move = (id: number): number => {
      if (id < 0) return id
      const to = moved.get(id) ?? this.intern(texts[id], values[id])
      moved.set(id, to)
      return to
    }
    const all = from.all.map(({ state, placed, idle, used }) => ({
      state: move(state),
      placed: placed.map(({ id, token, after }) => ({ id, token: move(token), after: move(after) })),
      idle: idle.map(({ id, tokens }) => ({ id, tokens: tokens.map(move) })),
      used,
    }))
    for (const [state, steps] of transitions) {
      const kept = [...steps].flatMap(([text, to]): [string, number][] => (moved.has(to) ? [[text, move(to)]] : []))
      if (moved.has(state) && kept.length > 0) this.transitions.set(move(state), new Map(kept))
    }
    return { open: from.open, all }
  }

  stateOf(one: Configuration): unknown {
    return this.values[one.state]
  }

  /** The number of stored states and results. */
  get size(): number {
    return this.values.length
  }

  /** Describes the distinct current states of all configurations. */
  describe(from: Configurations<Operation>): string[] {
    const { nondeterministic } = this.model
    const text = (state: unknown): string =>
      nondeterministic === undefined
        ? (this.model.describeState?.(state) ?? this.encode?.(state) ?? '')
        : (nondeterministic.describeState?.(state) ?? nondeterministic.encode(state))
    return [...new Set(from.all.map(({ state }) => text(this.values[state])))]
  }

  /** Places an open call next if that changes the state, in each possible way. */
  private place(
    call: OpenCall<Operation>,
    one: Configuration,
    open: ReadonlyMap<number, OpenCall<Operation>>,
  ): Configuration[] {
    const { id, isUnknown, isAwaited } = call
    if (!isAwaited && this.model.isPure?.(call.operation, undefined) === true) return []
    if (one.used.includes(id) || one.placed.some((placed) => placed.id === id) || !isReady(call, one, open)) return []
    if (isUnknown) {
      for (const twin of open.values())
        if (twin.isUnknown && twin.id < id && twin.text === call.text && !one.used.includes(twin.id)) return []
    }
    const states = this.next(one.state, call, undefined).filter((state) => isAwaited || state !== one.state)
    if (isUnknown) return states.map((state) => this.note({ ...one, state, used: inserted(one.used, id) }, open))
    const token = this.tokenOf(one.state, call)
    return states.map((state) =>
      this.note({ ...withPlaced(one, { id, token, after: this.afterOf(state) }), state }, open),
    )
  }

  /** Records a possible result for each idle call that could take effect in this state without changing it. */
  private note(one: Configuration, open: ReadonlyMap<number, OpenCall<Operation>>): Configuration {
    if (one.idle.length === 0) return one
    const idle = one.idle.map((own) => {
      const call = open.get(own.id)
      if (call === undefined || call.isAwaited || !isReady(call, one, open)) return own
      if (!this.canStay(one.state, call)) return own
      const token = this.tokenOf(one.state, call)
      return own.tokens.includes(token) ? own : { id: own.id, tokens: [...own.tokens, token] }
    })
    return { ...one, idle }
  }

  /** Whether the call may change nothing in this state. */
  private canStay(state: number, call: OpenCall<Operation>): boolean {
    const { nondeterministic } = this.model
    if (nondeterministic !== undefined) return this.next(state, call, undefined).includes(state)
    if (this.model.isPure?.(call.operation, undefined) === true) return true
    const value = this.values[state]
    const after = this.model.step(value, call.operation, undefined)
    return (
      after === value ||
      (after !== undefined && this.encode?.(after) === this.encode?.(value) && this.encode !== undefined)
    )
  }

  private tokenOf(state: number, { operation }: OpenCall<Operation>): Token {
    if (this.model.answer === undefined || this.model.nondeterministic !== undefined) return state
    return this.intern(encodeResult(this.model.answer(this.values[state], operation)), undefined)
  }

  private afterOf(state: number): number {
    return this.model.nondeterministic === undefined ? -1 : state
  }

  /** Whether a call that took effect, and led to the state `after`, could have returned this result. */
  private fits(token: Token, after: number, call: OpenCall<Operation>, result: Result): boolean {
    if (this.model.nondeterministic !== undefined) return this.next(token, call, result).includes(after)
    if (this.model.answer !== undefined) return this.ids.get(encodeResult(result)) === token
    return this.model.step(this.values[token], call.operation, result) !== undefined
  }

  /** Returns the possible states after the call, or none if it cannot return `result` in this state. */
  private next(state: number, call: OpenCall<Operation>, result: Result | undefined): number[] {
    const value = this.values[state]
    const { nondeterministic } = this.model
    if (nondeterministic !== undefined)
      return nondeterministic.steps(value, call.operation, result).map((one) => this.internState(one))
    const after = this.model.step(value, call.operation, result)
    if (after === undefined) return []
    if (after === value) return [state]
    if (this.encode !== undefined) return [this.internState(after)]
    const transitions = this.transitions.get(state) ?? new Map<string, number>()
    const id = transitions.get(call.text) ?? this.internState(after)
    this.transitions.set(state, transitions.set(call.text, id))
    return [id]
  }

  private internState(state: unknown): number {
    return this.intern(this.encode === undefined ? undefined : `state ${this.encode(state)}`, state)
  }

  private intern(text: string | undefined, value: unknown): number {
    const known = text === undefined ? undefined : this.ids.get(text)
    if (known !== undefined) return known
    if (this.values.length >= 16 * this.limit) throw new LimitReached('memory')
    this.texts.push(text)
    const id = this.values.push(value) - 1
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

function isReady<Operation>(
  { after }: OpenCall<Operation>,
  one: Configuration,
  open: ReadonlyMap<number, OpenCall<Operation>>,
): boolean {
  return after === undefined || !open.has(after) || one.placed.some(({ id }) => id === after)
}

function without(one: Configuration, id: number): Configuration {
  return {
    ...one,
    placed: one.placed.filter((placed) => placed.id !== id),
    idle: one.idle.filter((idle) => idle.id !== id),
  }
}

function withPlaced(one: Configuration, own: Placed): Configuration {
  const { placed, ...rest } = without(one, own.id)
  return { ...rest, placed: [...placed, own].toSorted((a, b) => a.id - b.id) }
}

/** A set of configurations in which none subsumes another. */
class Antichain {
  private readonly groups = new Map<string, Configuration[]>()
  private readonly limit: number
  private added = 0

  constructor(limit: number) {
    this.limit = limit
  }

  /** Returns false if the set already has this configuration, or one that subsumes it. */
  add(one: Configuration): boolean {
    const key = `${one.state} ${one.placed.map(({ id, token, after }) => `${id},${token},${after}`).join(' ')}`
    const group = this.groups.get(key) ?? []
    if (group.some((other) => subsumes(other, one))) return false
    if (++this.added > this.limit) throw new LimitReached('memory')
    this.groups.set(key, [...group.filter((other) => !subsumes(one, other)), one])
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
    const own = first.idle[i]
    return own?.id === id && tokens.every((token) => own.tokens.includes(token))
  })
}
