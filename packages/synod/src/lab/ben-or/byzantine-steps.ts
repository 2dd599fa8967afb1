import { present, type NodeId } from '../../core/index.ts'
import {
  BenOr,
  initialState,
  type BenOrState,
  type Bit,
  type ByNode,
  type Choice,
  type Decided,
  type Vote,
} from '../../protocols/ben-or/index.ts'
import { idAt, ids, options, type ByzantineBounds } from './byzantine-group.ts'
import { possibleDecisions, possibleExchanges, type Input, type Peers } from './byzantine-inputs.ts'

// Computes a participant's steps in the model of Ben-Or's Byzantine algorithm, by running the production class on each
// possible input.
//
// A round has two _exchanges_ of votes. First each participant _reports_ its value, and then it _proposes_ the value
// that enough of them have reported. From the proposals, it decides a value, adopts one, or tosses a coin.
//
// An input is either all votes that complete an exchange, or other participants' announcements of their decisions. An
// exchange may include such announcements too, because a decision counts as its sender's vote in all later rounds.
//
// In a participant's state, `waitsFor` names the exchange that it is in, and `said` has its own votes for each round.
// `Peers` sums up what the honest participants have sent so far, which determines the possible inputs.

/** A step's description, and the resulting state. */
type Step = readonly [text: string, next: BenOrState]

/** The result of running one of the production class's handlers. */
interface HandlerResult {
  readonly state: BenOrState
  /** Whether the handler tossed its coin. */
  readonly tossed: boolean
}

/** Returns `allSteps` with a cache, because the same state recurs often and has a few hundred steps. */
export function cachedSteps(
  bounds: ByzantineBounds,
): (id: NodeId, participant: BenOrState, peers: Peers) => readonly Step[] {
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

/** The state of a participant that has been given its initial value, and has sent its first report. */
export function stateWithInitialValue(value: Bit): BenOrState {
  // `propose` is the method that takes the initial value. It is unrelated to the second exchange, and tosses no coin.
  const unusedCoin = 0
  return runHandler(initialState(), unusedCoin, (benOr) => benOr.propose(value)).state
}

/** Returns the next state, or two if the participant tosses a coin. */
function nextStates(participant: BenOrState, input: Input): BenOrState[] {
  // Run the handler with each side of the coin. If it does not toss the coin, both runs have the same result.
  const withZero = deliver(participant, input, 0)
  const withOne = deliver(participant, input, 1)
  return withZero.tossed ? [withZero.state, withOne.state] : [withZero.state]
}

/**
 * Delivers the input. Who sent what does not matter, so the senders are assigned in order by `idAt`. With one decision
 * and four votes, the decision comes from a, and the votes from b, c, d and e.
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

  // Put the decisions into the state's `deciders`, and all votes but one into its `heard`, as if they had arrived
  // early. Receiving the remaining vote then completes the exchange, in a single call of the handler.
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

  // Forget the received votes and decisions, which may then arrive again (see `State` in byzantine-group.ts).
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
