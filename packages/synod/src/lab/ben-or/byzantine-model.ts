import {
  describeModel,
  integer,
  ModelSpace,
  type Explorable,
  type Model,
  type ModelState,
} from '../../explorer/index.ts'
import {
  BenOr,
  benOrInvariants,
  defaultBenOrOptions,
  initialState,
  thresholdsOf,
  type BenOrState,
  type Bit,
  type ByNode,
  type Choice,
  type Decided,
  type Vote,
} from '../../protocols/ben-or/index.ts'
import { inOneSituation } from '../model-checking/properties.ts'

// Ben-Or's Byzantine algorithm in its smallest case: six participants, one of which may send anything to anyone at any
// time. Delivering single messages would give far too many states. But a participant does nothing until it has enough
// votes, and nobody can tell whether some of them arrived earlier. So here it receives a whole exchange at once, in
// every possible composition. The senders do not matter either, so only the number of votes for each value is chosen.

const ids = ['a', 'b', 'c', 'd', 'e', 'f']
const f = 1
const options = { ...defaultBenOrOptions, faults: 'byzantine', f } as const
const { enough } = thresholdsOf(options, ids.length)

export interface ByzantineBounds {
  /** How many of the honest participants begin with 1; the others begin with 0. */
  readonly ones: number
  /** The highest round. */
  readonly rounds: number
  /** With more than one, no property is guaranteed. */
  readonly liars: number
}

/**
 * An honest participant between two steps. It forgets the votes that it received, and may receive them again. This only
 * adds behaviors: a Byzantine participant may change its vote, and restarts, which forget the same votes, are covered.
 */
type State = ModelState<BenOrState, null, never>

/** The input of one step: a whole exchange of votes, or other participants' decisions. */
type Receivable =
  | { readonly type: 'votes'; readonly votes: readonly Choice[]; readonly reports: readonly Decided[] }
  | { readonly type: 'reports'; readonly reports: readonly Decided[] }

/** The other participants' state, as far as it determines what this one may receive. */
interface Peers {
  /** For each value: how many participants have voted for it in the exchange that this one waits for. */
  readonly said: readonly number[]
  readonly decided: readonly Decided[]
}

/** A step's description, and the resulting state. */
type Step = readonly [text: string, next: BenOrState]

/** The production class, which gets the votes that the model chooses. */
export function byzantineModel(bounds: ByzantineBounds): Model<BenOrState, null, never> {
  const { ones, liars } = bounds
  const honest = ids.slice(0, ids.length - liars)
  const processes = honest.map((_, i) => proposing(i < ones ? 1 : 0))
  // Cache the steps, because the same state recurs often and has a few hundred of them.
  const known = new WeakMap<BenOrState, Map<string, readonly Step[]>>()
  const stepsOf = (id: string, process: BenOrState, peers: Peers): readonly Step[] => {
    const all = known.get(process) ?? new Map<string, readonly Step[]>()
    const key = id + JSON.stringify(peers)
    const cached = all.get(key)
    if (cached !== undefined) return cached
    const steps = allSteps(process, peers, bounds).map(([text, next]): Step => [`${id} ${text}`, next])
    known.set(process, all.set(key, steps))
    return steps
  }
  return {
    initial: [{ processes, shared: null, messages: [] }],
    names: honest,
    liars: ids.slice(honest.length),
    actions(state, take) {
      for (const [i, process] of state.processes.entries()) {
        if (process.decided !== undefined) continue
        for (const [text, next] of stepsOf(ids[i] ?? '', process, peersOf(process, state)))
          take(text, { process: [i, next] })
      }
    },
    properties: [
      { kind: 'always', name: 'agreement', broken: disagreement },
      {
        kind: 'always',
        name: 'validity: where all begin with a value it is decided, in round 1',
        broken: (state) => (ones > 0 && ones < honest.length ? undefined : late(state, ones > 0 ? 1 : 0)),
      },
      ...benOrInvariants
        .filter(({ name }) => situational.has(name))
        .map((invariant) => {
          const { kind, name, broken } = inOneSituation<BenOrState, null>(invariant)
          return { kind, name, broken: (state: State) => broken({ nodes: nodesOf(state), history: null }) }
        }),
      { kind: 'sometimes', name: '0 is decided', seen: (state) => valuesOf(state).has(0) },
      { kind: 'sometimes', name: '1 is decided', seen: (state) => valuesOf(state).has(1) },
      { kind: 'sometimes', name: 'a second round', seen: (state) => state.processes.some(({ round }) => round > 1) },
      { kind: 'sometimes', name: 'all have decided', seen: (state) => state.processes.every(({ decided }) => decided) },
    ],
  }
}

function allSteps(process: BenOrState, peers: Peers, bounds: ByzantineBounds): Step[] {
  return [...exchanges(process, peers, bounds), ...decisions(peers, bounds)].flatMap((input) =>
    outcomes(process, input)
      .filter(({ round }) => round <= bounds.rounds)
      .map((next): Step => [describeStep(process, input, next), Object.freeze(next)]),
  )
}

// Possible inputs

function valuesIn({ waitsFor }: BenOrState): readonly Choice[] {
  return waitsFor === 'report' ? [0, 1] : [0, 1, '?']
}

function peersOf(process: BenOrState, { processes }: State): Peers {
  const votes = processes.map(({ said }) => said[process.round - 1]?.[process.waitsFor])
  return {
    said: valuesIn(process).map((value) => votes.filter((vote) => vote === value).length),
    decided: processes
      .map(({ decided }) => decided)
      .filter((decided) => decided !== undefined)
      .toSorted((a, b) => a.value - b.value || a.round - b.round),
  }
}

/**
 * Enumerates the sets of votes that complete the participant's current exchange. A set may exceed the threshold,
 * because votes can arrive early. Up to f reported decisions per value count as votes; f + 1 would decide it.
 */
function exchanges(process: BenOrState, { said, decided }: Peers, { liars }: ByzantineBounds): Receivable[] {
  const values = valuesIn(process)
  const reports = values.map((value) =>
    decided.filter((decision) => decision.value === value && decision.round < process.round).slice(0, f),
  )
  const available = said.map((count, i) => count + (reports[i]?.length ?? 0))
  return counts(available.map((count) => count + liars)).flatMap((heard): Receivable[] => {
    const total = sum(heard)
    const forged = sum(heard.map((count, i) => Math.max(0, count - (available[i] ?? 0))))
    if (total < enough || total > ids.length || forged > liars) return []
    const taken = reports.map((some, i) => some.slice(0, heard[i]))
    const votes = values.flatMap((value, i) => repeated(value, (heard[i] ?? 0) - (taken[i]?.length ?? 0)))
    return [{ type: 'votes', votes, reports: taken.flat() }]
  })
}

/**
 * Enumerates the sets of f + 1 reports that a value is decided. A Byzantine report may name any round, and the highest
 * one counts.
 */
function decisions({ decided }: Peers, { liars, rounds }: ByzantineBounds): Receivable[] {
  const any = Array.from({ length: rounds + 1 }, (_, i) => i + 1)
  return ([0, 1] as const).flatMap((value) => {
    const reported = decided.filter((decision) => decision.value === value).map(({ round }) => round)
    const pairs = reported.flatMap((round, i) =>
      [...reported.slice(i + 1), ...(liars > 0 ? any : [])].map((other) => [round, other]),
    )
    if (liars > f) pairs.push(...any.map((round) => [round, round]))
    const distinct = new Map(pairs.map((pair) => [Math.max(...pair), pair]))
    return [...distinct.values()].map((pair): Receivable => ({
      type: 'reports',
      reports: pair.map((round) => ({ type: 'decided', round, value })),
    }))
  })
}

/** All vectors of counts that do not exceed `limits`. */
function counts(limits: readonly number[]): number[][] {
  const [first, ...rest] = limits
  if (first === undefined) return [[]]
  return Array.from({ length: first + 1 }, (_, count) => counts(rest).map((others) => [count].concat(others))).flat()
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, one) => all + one, 0)
}

function repeated<T>(value: T, times: number): T[] {
  return Array.from({ length: times }, () => value)
}

// Running the production class

function proposing(first: Bit): BenOrState {
  return after(initialState(), 0, (benOr) => benOr.propose(first)).state
}

/** Returns the next state, or two if the participant tosses a coin. */
function outcomes(process: BenOrState, input: Receivable): BenOrState[] {
  const [zero, one] = [delivered(process, input, 0), delivered(process, input, 1)]
  return zero.tossed ? [zero.state, one.state] : [zero.state]
}

function delivered(process: BenOrState, input: Receivable, coin: Bit): { state: BenOrState; tossed: boolean } {
  if (input.type === 'reports')
    return after(process, coin, (benOr) => {
      for (const [i, decision] of input.reports.entries()) benOr.receive(decision, ids[i] ?? '')
    })
  const { round, waitsFor } = process
  const deciders: ByNode<Decided> = {}
  for (const [i, decision] of input.reports.entries()) deciders[ids[i] ?? ''] = decision
  const votes = input.votes.map((value, i): [string, Choice] => [ids[input.reports.length + i] ?? '', value])
  const [[from, value] = ['', '?' as const], ...before] = votes
  const exchange = { report: {}, proposal: {}, confirmation: {}, [waitsFor]: Object.fromEntries(before) }
  const last: Vote = { type: waitsFor, round, value }
  return after({ ...process, heard: [{ round, ...exchange }], deciders }, coin, (benOr) => benOr.receive(last, from))
}

function after(
  before: BenOrState,
  coin: Bit,
  act: (benOr: BenOr) => void,
): { readonly state: BenOrState; readonly tossed: boolean } {
  let tossed = false
  const nothing = (): void => undefined
  const benOr = new BenOr(
    {
      self: ids[0] ?? '',
      persist: nothing,
      send: nothing,
      sendAhead: nothing,
      setTimer: nothing,
      clearTimer: nothing,
      decide: nothing,
      choose: () => {
        tossed = true
        return coin
      },
    },
    ids,
    options,
  )
  // Copy the state, because the handlers modify it in place.
  benOr.state = { ...before, said: [...before.said], deciders: { ...before.deciders } }
  act(benOr)
  return { state: { ...benOr.state, heard: [], deciders: {} }, tossed }
}

function describeStep({ round, waitsFor }: BenOrState, input: Receivable, next: BenOrState): string {
  const { said, decided } = next
  const [votes = [], reports] = input.type === 'votes' ? [input.votes, input.reports] : [undefined, input.reports]
  const reported = reports.map((decision) => `${decision.value} decided in round ${decision.round}`)
  const what = [votes.length === 0 ? '' : `${waitsFor} ${round}: ${votes.join(' ')}`, ...reported]
    .filter(Boolean)
    .join(', ')
  if (decided !== undefined) return `hears ${what}, and decides ${decided.value}`
  const { proposal, report } = said.at(-1) ?? {}
  return proposal === undefined
    ? `hears ${what}, and reports ${String(report)}`
    : `hears ${what}, and proposes ${proposal}`
}

// The properties

/** These compare several participants. */
const situational: ReadonlySet<string> = new Set(['one value is proposed a round', 'a decision locks its value'])

function nodesOf({ processes }: State): { id: string; up: boolean; state: BenOrState; durable: BenOrState }[] {
  return processes.map((state, i) => ({ id: ids[i] ?? '', up: true, state, durable: state }))
}

function valuesOf({ processes }: State): ReadonlySet<Bit> {
  return new Set(processes.map(({ decided }) => decided?.value).filter((value) => value !== undefined))
}

function disagreement(state: State): string | undefined {
  return valuesOf(state).size > 1 ? '0 and 1 are both decided' : undefined
}

function late({ processes }: State, value: Bit): string | undefined {
  const one = processes.findIndex(
    ({ round, decided }) => round > 1 || (decided !== undefined && decided.value !== value),
  )
  return one < 0 ? undefined : `${ids[one] ?? ''} has not decided ${value} in round 1`
}

/**
 * No participant's state refers to another participant, so states are sorted to merge those that differ only in order.
 */
class ByzantineSpace extends ModelSpace<BenOrState, null, never> {
  override readonly representative: (state: Int32Array) => Int32Array
  private readonly bounds: ByzantineBounds

  constructor(bounds: ByzantineBounds) {
    super(byzantineModel(bounds))
    this.bounds = bounds
    const honest = ids.length - bounds.liars
    const sorted = new Int32Array(this.width)
    const processes = sorted.subarray(0, honest)
    this.representative = (state) => {
      sorted.set(state)
      processes.sort()
      return sorted
    }
  }

  override leftOut(): readonly string[] {
    return [`what follows when somebody is beyond round ${this.bounds.rounds}`, 'syncs that are late']
  }
}

/** The model for `synod explore`. */
export const explorableByzantineBenOr: Explorable = describeModel({
  name: 'ben-or-byzantine',
  description: 'Ben-Or with one Byzantine node of six; each exchange is one step',
  bounds: {
    ones: integer('Number of nodes that start with 1; the others start with 0', 2, 0, 5),
    rounds: integer('Highest round', 2, 1, 9),
    liars: integer('Number of Byzantine nodes; the protocol tolerates one', 1, 0, 2),
  },
  space: (bounds) => new ByzantineSpace(bounds),
})
