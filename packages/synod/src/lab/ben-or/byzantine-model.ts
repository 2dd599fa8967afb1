// A model of Ben-Or's Byzantine algorithm for `synod explore`, in its smallest case: six participants, one of which may
// send anything to anyone at any time.
//
// A round has two exchanges of votes. In the first, each participant reports its value. In the second, it proposes the
// value that had a majority of the reports, or '?'. Then it decides, adopts a proposed value, or tosses a coin.
//
// Delivering single messages would give far too many states. But a participant does nothing until it has enough votes,
// and nobody can tell whether some of them arrived earlier. So here it receives a whole exchange at once, in every
// possible composition. The senders do not matter either, so only the number of votes for each value is chosen.
//
// Each step thus picks an honest participant and one of its possible inputs, and runs the production class on it.

import { present, type NodeId } from '../../core/index.ts'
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

const ids = ['a', 'b', 'c', 'd', 'e', 'f']
/** The number of Byzantine participants that the protocol tolerates. */
const f = 1
const options = { ...defaultBenOrOptions, faults: 'byzantine', f } as const
/** The number of votes that completes an exchange. */
const { enough } = thresholdsOf(options, ids.length)

export interface ByzantineBounds {
  /** How many of the honest participants begin with 1; the others begin with 0. */
  readonly ones: number
  /** The highest round. */
  readonly rounds: number
  /** The number of Byzantine participants. With more than one, no property is guaranteed. */
  readonly liars: number
}

/**
 * The honest participants between two steps. Each forgets the votes that it received, and may receive them again. This
 * only adds behaviors: a Byzantine participant may change its vote, and restarts, which forget the same votes, are
 * covered.
 */
type State = ModelState<BenOrState, null, never>

/** The input of one step: a whole exchange of votes, or only other participants' announcements of their decisions. */
type Input =
  | { readonly type: 'votes'; readonly votes: readonly Choice[]; readonly decisions: readonly Decided[] }
  | { readonly type: 'decisions'; readonly decisions: readonly Decided[] }

/** The honest participants' state, as far as it determines what one of them may receive. */
interface Peers {
  /** How many have voted for 0, 1 and (in proposals) '?' in the exchange that the receiver waits for. */
  readonly voteCounts: readonly number[]
  readonly decided: readonly Decided[]
}

/** A step's description, and the resulting state. */
type Step = readonly [text: string, next: BenOrState]

/** The result of running one of the production class's handlers. */
interface Outcome {
  readonly state: BenOrState
  /** Whether the handler tossed its coin. */
  readonly tossed: boolean
}

/** Builds the model: the initial state, the steps that are possible in each state, and the properties to check. */
export function byzantineModel(bounds: ByzantineBounds): Model<BenOrState, null, never> {
  const { ones, liars } = bounds
  const honest = ids.slice(0, ids.length - liars)
  const processes = honest.map((_, i) => stateAfterProposing(i < ones ? 1 : 0))
  const isUnanimous = ones <= 0 || ones >= honest.length

  // Cache the steps, because the same state recurs often and has a few hundred of them.
  const cache = new WeakMap<BenOrState, Map<string, readonly Step[]>>()
  const stepsOf = (id: NodeId, process: BenOrState, peers: Peers): readonly Step[] => {
    const stepsByPeers = cache.get(process) ?? new Map<string, readonly Step[]>()
    const key = id + JSON.stringify(peers)
    const cached = stepsByPeers.get(key)
    if (cached !== undefined) return cached

    const steps = allSteps(process, peers, bounds).map(([text, next]): Step => [`${id} ${text}`, next])
    stepsByPeers.set(key, steps)
    cache.set(process, stepsByPeers)
    return steps
  }

  return {
    initial: [{ processes, shared: null, messages: [] }],
    names: honest,
    liars: ids.slice(honest.length),
    actions(state, take) {
      for (const [i, process] of state.processes.entries()) {
        if (process.decided !== undefined) continue

        const steps = stepsOf(idAt(i), process, peersOf(process, state))
        for (const [text, next] of steps) take(text, { process: [i, next] })
      }
    },
    properties: [
      { kind: 'always', name: 'agreement', broken: findDisagreement },
      {
        kind: 'always',
        name: 'validity: where all begin with a value it is decided, in round 1',
        broken: (state) => (isUnanimous ? findLateDecision(state, ones > 0 ? 1 : 0) : undefined),
      },
      ...benOrInvariants
        .filter(({ name }) => sharedInvariants.has(name))
        .map((invariant) => {
          const { kind, name, broken } = inOneSituation<BenOrState, null>(invariant)
          return { kind, name, broken: (state: State) => broken({ nodes: nodesOf(state), history: null }) }
        }),
      { kind: 'sometimes', name: '0 is decided', seen: (state) => decidedValues(state).has(0) },
      { kind: 'sometimes', name: '1 is decided', seen: (state) => decidedValues(state).has(1) },
      { kind: 'sometimes', name: 'a second round', seen: (state) => state.processes.some(({ round }) => round > 1) },
      { kind: 'sometimes', name: 'all have decided', seen: (state) => state.processes.every(({ decided }) => decided) },
    ],
  }
}

function idAt(position: number): NodeId {
  return present(ids[position], 'the model has six participants')
}

/** Lists the steps that one participant can take within the bound on rounds. */
function allSteps(process: BenOrState, peers: Peers, bounds: ByzantineBounds): Step[] {
  const inputs = [...possibleExchanges(process, peers, bounds), ...possibleDecisions(peers, bounds)]

  return inputs.flatMap((input) => {
    const withinBounds = nextStates(process, input).filter(({ round }) => round <= bounds.rounds)
    return withinBounds.map((next): Step => [describeStep(process, input, next), Object.freeze(next)])
  })
}

// Possible inputs

/** The values that a vote can have in the exchange that the participant waits for. */
function votableValues({ waitsFor }: BenOrState): readonly Choice[] {
  return waitsFor === 'report' ? [0, 1] : [0, 1, '?']
}

function peersOf(process: BenOrState, { processes }: State): Peers {
  // `said` holds the votes that a participant has cast, by round and exchange.
  const votes = processes.map((peer) => peer.said[process.round - 1]?.[process.waitsFor])
  const voteCounts = votableValues(process).map((value) => votes.filter((vote) => vote === value).length)

  const decisions = processes.map((peer) => peer.decided).filter((decision) => decision !== undefined)
  return { voteCounts, decided: decisions.toSorted((a, b) => a.value - b.value || a.round - b.round) }
}

/**
 * Enumerates the sets of votes that complete the participant's current exchange. A set may exceed the threshold,
 * because votes can arrive early. Up to f decisions per value from earlier rounds count as votes; f + 1 would decide
 * it.
 */
function possibleExchanges(process: BenOrState, peers: Peers, { liars }: ByzantineBounds): Input[] {
  // What the honest participants can contribute for each value.
  const supplies = votableValues(process).map((value, i) => {
    const earlier = peers.decided.filter((decision) => decision.value === value && decision.round < process.round)
    const decisions = earlier.slice(0, f)
    const voteCount = present(peers.voteCounts[i], 'each value has a count')
    return { value, decisions, honestCount: voteCount + decisions.length }
  })

  const inputs: Input[] = []
  for (const counts of allCountsUpTo(supplies.map(({ honestCount }) => honestCount + liars))) {
    const votes: Choice[] = []
    const decisions: Decided[] = []
    let forged = 0
    for (const [i, supply] of supplies.entries()) {
      const count = present(counts[i], 'each value has a count')
      const counted = supply.decisions.slice(0, count)
      decisions.push(...counted)
      votes.push(...repeated(supply.value, count - counted.length))
      forged += Math.max(0, count - supply.honestCount)
    }

    const total = votes.length + decisions.length
    const isPossible = total >= enough && total <= ids.length && forged <= liars
    if (isPossible) inputs.push({ type: 'votes', votes, decisions })
  }
  return inputs
}

/**
 * Enumerates the pairs (f + 1 is two) of announcements that a value is decided. A Byzantine announcement may name any
 * round.
 */
function possibleDecisions({ decided }: Peers, { liars, rounds }: ByzantineBounds): Input[] {
  const allRounds = Array.from({ length: rounds + 1 }, (_, i) => i + 1)
  const forgedRounds = liars > 0 ? allRounds : []

  return ([0, 1] as const).flatMap((value) => {
    const honestRounds = decided.filter((decision) => decision.value === value).map(({ round }) => round)
    const pairs = honestRounds.flatMap((round, i) => {
      const partners = [...honestRounds.slice(i + 1), ...forgedRounds]
      return partners.map((other) => [round, other])
    })
    // Two Byzantine participants need no honest partner.
    if (liars > f) pairs.push(...allRounds.map((round) => [round, round]))

    // Only the higher round of a pair counts, so keep one pair for each.
    const byHigherRound = new Map(pairs.map((pair) => [Math.max(...pair), pair]))
    return [...byHigherRound.values()].map((pair): Input => ({
      type: 'decisions',
      decisions: pair.map((round) => ({ type: 'decided', round, value })),
    }))
  })
}

/** All lists of counts that do not exceed `limits`. For [1, 1] they are [0, 0], [0, 1], [1, 0] and [1, 1]. */
function allCountsUpTo(limits: readonly number[]): number[][] {
  const [firstLimit, ...otherLimits] = limits
  if (firstLimit === undefined) return [[]]

  const tails = allCountsUpTo(otherLimits)
  const lists: number[][] = []
  for (let count = 0; count <= firstLimit; count++) {
    for (const tail of tails) lists.push([count, ...tail])
  }
  return lists
}

function repeated<T>(value: T, times: number): T[] {
  return Array.from({ length: times }, () => value)
}

// Running the production class

function stateAfterProposing(value: Bit): BenOrState {
  return runHandler(initialState(), 0, (benOr) => benOr.propose(value)).state
}

/** Returns the next state, or two if the participant tosses a coin. */
function nextStates(process: BenOrState, input: Input): BenOrState[] {
  const withZero = deliver(process, input, 0)
  const withOne = deliver(process, input, 1)
  return withZero.tossed ? [withZero.state, withOne.state] : [withZero.state]
}

/** Delivers the input. Senders are assigned in alphabetical order, first to the decisions and then to the votes. */
function deliver(process: BenOrState, input: Input, coin: Bit): Outcome {
  if (input.type === 'decisions') {
    return runHandler(process, coin, (benOr) => {
      for (const [i, decision] of input.decisions.entries()) benOr.receive(decision, idAt(i))
    })
  }

  const deciders: ByNode<Decided> = {}
  for (const [i, decision] of input.decisions.entries()) deciders[idAt(i)] = decision
  const votes = input.votes.map((value, i): [NodeId, Choice] => [idAt(input.decisions.length + i), value])

  // Put all votes but one into the state, as if they had arrived early. Receiving that one completes the exchange.
  const { round, waitsFor } = process
  const [from, value] = present(votes[0], 'decisions alone do not complete an exchange')
  const earlyVotes = Object.fromEntries(votes.slice(1))
  const heard = [{ round, report: {}, proposal: {}, confirmation: {}, [waitsFor]: earlyVotes }]
  const lastVote: Vote = { type: waitsFor, round, value }
  return runHandler({ ...process, heard, deciders }, coin, (benOr) => benOr.receive(lastVote, from))
}

/** Calls `act` on an instance in the state `before`, whose outputs are discarded and whose coin shows `coin`. */
function runHandler(before: BenOrState, coin: Bit, act: (benOr: BenOr) => void): Outcome {
  let tossed = false
  const nothing = (): void => undefined
  const benOr = new BenOr(
    {
      self: idAt(0),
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

function describeStep({ round, waitsFor }: BenOrState, input: Input, next: BenOrState): string {
  const parts = input.decisions.map((decision) => `${decision.value} decided in round ${decision.round}`)
  if (input.type === 'votes') parts.unshift(`${waitsFor} ${round}: ${input.votes.join(' ')}`)
  const received = parts.join(', ')

  if (next.decided !== undefined) return `hears ${received}, and decides ${next.decided.value}`

  const { proposal, report } = next.said.at(-1) ?? {}
  if (proposal !== undefined) return `hears ${received}, and proposes ${proposal}`
  return `hears ${received}, and reports ${String(report)}`
}

// The properties

/** The protocol's invariants that compare several participants in one state. */
const sharedInvariants: ReadonlySet<string> = new Set(['one value is proposed a round', 'a decision locks its value'])

function nodesOf({ processes }: State): { id: string; up: boolean; state: BenOrState; durable: BenOrState }[] {
  return processes.map((state, i) => ({ id: idAt(i), up: true, state, durable: state }))
}

function decidedValues({ processes }: State): ReadonlySet<Bit> {
  return new Set(processes.map(({ decided }) => decided?.value).filter((value) => value !== undefined))
}

function findDisagreement(state: State): string | undefined {
  return decidedValues(state).size > 1 ? '0 and 1 are both decided' : undefined
}

/** Describes a participant that has gone beyond round 1, or has decided something other than `value`. */
function findLateDecision({ processes }: State, value: Bit): string | undefined {
  const position = processes.findIndex(
    ({ round, decided }) => round > 1 || (decided !== undefined && decided.value !== value),
  )
  return position < 0 ? undefined : `${idAt(position)} has not decided ${value} in round 1`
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

    // An encoded state begins with one number for each honest participant.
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
