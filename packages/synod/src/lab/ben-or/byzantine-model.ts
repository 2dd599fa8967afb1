// A model of Ben-Or's Byzantine algorithm for the model checker (`synod explore`). It covers the smallest case: six
// participants, one of which is a _liar_ that may send anything to anyone at any time.
//
// A round has two _exchanges_ of votes. In the first, each participant reports its value. In the second, it proposes
// the value that had a majority of the reports, or '?'. Then it decides, adopts a proposed value, or tosses a coin. A
// participant that has decided announces this, and the announcement counts as its vote in all later rounds.
//
// Delivering single messages would give far too many states. But a participant does nothing until it has enough votes,
// and nobody can tell whether some of them arrived earlier. So here it receives a whole exchange at once, in every
// possible composition. The senders do not matter either, so only the number of votes for each value is chosen.
//
// Each step thus picks an honest participant and one of its possible inputs, and runs the production class on it. The
// model checker calls the participants' states `processes`. Liars have no state.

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
const votesNeeded = thresholdsOf(options, ids.length).enough

export interface ByzantineBounds {
  /** How many of the honest participants begin with 1; the others begin with 0. */
  readonly ones: number
  /** The highest round. */
  readonly rounds: number
  /** The number of Byzantine participants. With more than one, no property is guaranteed. */
  readonly liars: number
}

/**
 * The model's state, which consists only of the honest participants' states.
 *
 * After each step, a participant forgets the votes that it has received, and may receive them again. That loses no real
 * behavior, and covers two more: a liar that changes its vote, and a restart, which forgets the same votes.
 */
type State = ModelState<BenOrState, null, never>

/** The input of one step: a whole exchange of votes, or only other participants' announcements of their decisions. */
type Input =
  | { readonly type: 'votes'; readonly votes: readonly Choice[]; readonly decisions: readonly Decided[] }
  | { readonly type: 'decisions'; readonly decisions: readonly Decided[] }

/** What the honest participants have sent so far, as far as it matters for one receiver. */
interface Peers {
  /**
   * How many have voted for each value in the exchange that the receiver waits for, in the order of `votableValues`.
   */
  readonly voteCounts: readonly number[]
  /** The decisions that they have announced. */
  readonly decided: readonly Decided[]
}

/** What the honest participants can contribute to an exchange for one value. */
interface Supply {
  readonly value: Choice
  /** The decisions for this value that count as votes. */
  readonly decisions: readonly Decided[]
  /** The number of those decisions, plus the number of ordinary votes. */
  readonly honestCount: number
}

/** A step's description, and the resulting state. */
type Step = readonly [text: string, next: BenOrState]

/** The result of running one of the production class's handlers. */
interface HandlerResult {
  readonly state: BenOrState
  /** Whether the handler tossed its coin. */
  readonly tossed: boolean
}

/** Builds the model: the initial state, the steps that are possible in each state, and the properties to check. */
export function byzantineModel(bounds: ByzantineBounds): Model<BenOrState, null, never> {
  const { ones, liars } = bounds
  const honest = ids.slice(0, ids.length - liars)
  const processes = honest.map((_, i) => stateWithInitialValue(i < ones ? 1 : 0))
  const isUnanimous = ones <= 0 || ones >= honest.length

  const stepsOf = cachedSteps(bounds)

  return {
    initial: [{ processes, shared: null, messages: [] }],
    names: honest,
    liars: ids.slice(honest.length),
    // The model checker calls `actions` for each state, and learns each possible step from a call of `take`.
    actions(state, take) {
      for (const [i, process] of state.processes.entries()) {
        if (process.decided !== undefined) continue

        const steps = stepsOf(idAt(i), process, peersOf(process, state))
        for (const [text, next] of steps) take(text, { process: [i, next] })
      }
    },
    // An `always` property must hold in every state, and a `sometimes` property in at least one.
    properties: [
      { kind: 'always', name: 'agreement', broken: findDisagreement },
      {
        kind: 'always',
        name: 'validity: where all begin with a value it is decided, in round 1',
        broken: (state) => (isUnanimous ? findLateOrWrongDecision(state, ones > 0 ? 1 : 0) : undefined),
      },
      ...groupInvariants(),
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

/** Returns `allSteps` with a cache, because the same state recurs often and has a few hundred steps. */
function cachedSteps(bounds: ByzantineBounds): (id: NodeId, participant: BenOrState, peers: Peers) => readonly Step[] {
  const cache = new WeakMap<BenOrState, Map<string, readonly Step[]>>()

  return (id, participant, peers) => {
    const stepsByPeers = cache.get(participant) ?? new Map<string, readonly Step[]>()
    const key = id + JSON.stringify(peers)
    const cached = stepsByPeers.get(key)
    if (cached !== undefined) return cached

    const steps = allSteps(participant, peers, bounds).map(([text, next]): Step => [`${id} ${text}`, next])
    stepsByPeers.set(key, steps)
    cache.set(participant, stepsByPeers)
    return steps
  }
}

/** Lists the steps that one participant can take within the bound on rounds. */
function allSteps(participant: BenOrState, peers: Peers, bounds: ByzantineBounds): Step[] {
  const inputs = [...possibleExchanges(participant, peers, bounds), ...possibleDecisions(peers, bounds)]

  return inputs.flatMap((input) => {
    const withinBounds = nextStates(participant, input).filter(({ round }) => round <= bounds.rounds)
    return withinBounds.map((next): Step => [describeStep(participant, input, next), Object.freeze(next)])
  })
}

// Possible inputs

/** The values that a vote can have in the exchange that the participant waits for. Only a proposal can be '?'. */
function votableValues({ waitsFor }: BenOrState): readonly Choice[] {
  return waitsFor === 'report' ? [0, 1] : [0, 1, '?']
}

function peersOf(participant: BenOrState, { processes }: State): Peers {
  // `said` holds the votes that a participant has cast, by round and exchange.
  const votes = processes.map((peer) => peer.said[participant.round - 1]?.[participant.waitsFor])
  const voteCounts = votableValues(participant).map((value) => votes.filter((vote) => vote === value).length)

  const decisions = processes.map((peer) => peer.decided).filter((decision) => decision !== undefined)
  return { voteCounts, decided: decisions.toSorted((a, b) => a.value - b.value || a.round - b.round) }
}

/**
 * Lists the sets of votes that complete the participant's current exchange. A set may be larger than necessary, because
 * votes can arrive before the participant has reached the exchange.
 */
function possibleExchanges(participant: BenOrState, peers: Peers, { liars }: ByzantineBounds): Input[] {
  const supplies = suppliesFor(participant, peers)
  // A value can get all of its honest votes, and one from each liar.
  const countLimits = supplies.map(({ honestCount }) => honestCount + liars)

  const inputs: Input[] = []
  for (const counts of allCountsUpTo(countLimits)) {
    const votes: Choice[] = []
    const decisions: Decided[] = []
    let votesOfLiars = 0

    // Make up each value's count from decisions first, then from honest votes, and the rest from liars.
    for (const [i, supply] of supplies.entries()) {
      const count = present(counts[i], 'each value has a count')
      const usedDecisions = supply.decisions.slice(0, count)
      decisions.push(...usedDecisions)
      votes.push(...repeated(supply.value, count - usedDecisions.length))
      votesOfLiars += Math.max(0, count - supply.honestCount)
    }

    const total = votes.length + decisions.length
    const isPossible = total >= votesNeeded && total <= ids.length && votesOfLiars <= liars
    if (isPossible) inputs.push({ type: 'votes', votes, decisions })
  }
  return inputs
}

function suppliesFor(participant: BenOrState, peers: Peers): Supply[] {
  return votableValues(participant).map((value, i) => {
    // Decisions from earlier rounds count as votes, but only up to f of them. With f + 1, the participant would simply
    // adopt the decision, and `possibleDecisions` covers that case.
    const earlier = peers.decided.filter((decision) => decision.value === value && decision.round < participant.round)
    const decisions = earlier.slice(0, f)

    const voteCount = present(peers.voteCounts[i], 'each value has a count')
    return { value, decisions, honestCount: voteCount + decisions.length }
  })
}

/**
 * Lists the inputs that make a participant adopt the decision of others. That takes f + 1 announcements of the same
 * value, which here is two. Each announcement names the round of its decision, and a liar may name any round.
 */
function possibleDecisions({ decided }: Peers, { liars, rounds }: ByzantineBounds): Input[] {
  // Rounds 1 to `rounds`, and one more, with which a liar names a round beyond the bound.
  const allRounds = Array.from({ length: rounds + 1 }, (_, i) => i + 1)
  const forgedRounds = liars > 0 ? allRounds : []

  return ([0, 1] as const).flatMap((value) => {
    // Pair the round of each honest announcement with that of another honest one, or of a forged one.
    const honestRounds = decided.filter((decision) => decision.value === value).map(({ round }) => round)
    const roundPairs = honestRounds.flatMap((round, i) => {
      const partners = [...honestRounds.slice(i + 1), ...forgedRounds]
      return partners.map((other) => [round, other])
    })
    // Two liars need no honest partner.
    if (liars > f) roundPairs.push(...allRounds.map((round) => [round, round]))

    // The receiver uses only the higher round of a pair, so one pair for each higher round is enough.
    const byHigherRound = new Map(roundPairs.map((pair) => [Math.max(...pair), pair]))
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

/** The state of a participant that has been given its initial value, and has sent its first report. */
function stateWithInitialValue(value: Bit): BenOrState {
  // `propose` is the method that takes the initial value. It is unrelated to the second exchange, and tosses no coin.
  const unusedCoin = 0
  return runHandler(initialState(), unusedCoin, (benOr) => benOr.propose(value)).state
}

/** Returns the next state, or two if the participant tosses a coin. */
function nextStates(participant: BenOrState, input: Input): BenOrState[] {
  const withZero = deliver(participant, input, 0)
  const withOne = deliver(participant, input, 1)
  return withZero.tossed ? [withZero.state, withOne.state] : [withZero.state]
}

/**
 * Delivers the input. Who sent what does not matter, so the decisions and then the votes get the senders a, b, c, ….
 */
function deliver(participant: BenOrState, input: Input, coin: Bit): HandlerResult {
  if (input.type === 'decisions') {
    return runHandler(participant, coin, (benOr) => {
      for (const [i, decision] of input.decisions.entries()) benOr.receive(decision, idAt(i))
    })
  }

  const deciders: ByNode<Decided> = {}
  for (const [i, decision] of input.decisions.entries()) deciders[idAt(i)] = decision
  const votes = input.votes.map((value, i): [NodeId, Choice] => [idAt(input.decisions.length + i), value])

  // Put the decisions and all votes but one directly into the state (`deciders` and `heard`), as if they had arrived
  // early. Receiving the remaining vote then completes the exchange.
  const { round, waitsFor } = participant
  const [from, value] = present(votes[0], 'decisions alone do not complete an exchange')
  const earlyVotes = Object.fromEntries(votes.slice(1))
  // `confirmation` is a third exchange, which only another variant of the protocol uses.
  const heard = [{ round, report: {}, proposal: {}, confirmation: {}, [waitsFor]: earlyVotes }]
  const lastVote: Vote = { type: waitsFor, round, value }
  return runHandler({ ...participant, heard, deciders }, coin, (benOr) => benOr.receive(lastVote, from))
}

/** Calls `act` on an instance in the state `before`, whose outputs are discarded and whose coin shows `coin`. */
function runHandler(before: BenOrState, coin: Bit, act: (benOr: BenOr) => void): HandlerResult {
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

  // Forget the received votes and decisions, as described at `State`.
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
const groupInvariantNames: ReadonlySet<string> = new Set([
  'one value is proposed a round',
  'a decision locks its value',
])

/** Returns those invariants as properties of this model. */
function groupInvariants(): { kind: 'always'; name: string; broken: (state: State) => string | undefined }[] {
  return benOrInvariants
    .filter(({ name }) => groupInvariantNames.has(name))
    .map((invariant) => {
      const { kind, name, broken } = inOneSituation<BenOrState, null>(invariant)
      return { kind, name, broken: (state: State) => broken({ nodes: nodesOf(state), history: null }) }
    })
}

/** Presents the participants as the invariants expect them: as running nodes whose whole state is durable. */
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
function findLateOrWrongDecision({ processes }: State, value: Bit): string | undefined {
  const position = processes.findIndex(
    ({ round, decided }) => round > 1 || (decided !== undefined && decided.value !== value),
  )
  return position < 0 ? undefined : `${idAt(position)} has not decided ${value} in round 1`
}

/**
 * The model's state space, reduced by symmetry. No participant's state refers to another participant, so two states
 * that differ only in the order of the participants behave alike, and only one of them needs to be explored.
 */
class ByzantineSpace extends ModelSpace<BenOrState, null, never> {
  /** Maps all such states to the same one, in which the participants are sorted. The result's array is reused. */
  override readonly representative: (state: Int32Array) => Int32Array
  private readonly bounds: ByzantineBounds

  constructor(bounds: ByzantineBounds) {
    super(byzantineModel(bounds))
    this.bounds = bounds

    // An encoded state has `width` numbers, and begins with one for each honest participant. Only that part is sorted.
    const honestCount = ids.length - bounds.liars
    const sorted = new Int32Array(this.width)
    const participantsPart = sorted.subarray(0, honestCount)
    this.representative = (state) => {
      sorted.set(state)
      participantsPart.sort()
      return sorted
    }
  }

  /** Tells the user what the exploration has not covered: later rounds, and disks that are slow to sync. */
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
