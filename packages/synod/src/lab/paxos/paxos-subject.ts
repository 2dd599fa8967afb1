import { choose, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import {
  defaultPaxosOptions,
  Paxos,
  paxosCodec,
  paxosInvariants,
  quorumsOf,
  type Durable,
  type Message,
  type PaxosEnvironment,
  type PaxosOptions,
  type PaxosState,
} from '../../protocols/paxos/index.ts'
import {
  consensusInvariants,
  declareCheck,
  jsonCommand,
  pick,
  type CheckContext,
  type Json,
  type Participant,
  type ParticipantNode,
  type Plan,
  type ProtocolDescription,
  type Subject,
} from '../../simulator/index.ts'
import { describeWithReferees, type RefereesOf } from '../simulation/referee.ts'
import { RememberedDecisions } from '../simulation/remembered-decisions.ts'
import { mostlyLosing, withRoughStart } from '../simulation/rough-start.ts'
import { whenever } from '../simulation/situations.ts'
import { PaxosReferee } from './paxos-referee.ts'

// Single-decree Paxos as a `Subject`: the description from which the simulator draws a plan for each seed, and runs it.
// Clients propose colors. The runs are made rough on purpose, because on a good network the first ballot always wins.

/** The production class, with the method through which a simulated client proposes a value. */
export class AskedPaxos extends Paxos {
  ask(value: Json): void {
    this.propose(jsonCommand(value))
  }
}

export interface PaxosSettings {
  readonly paxos: PaxosOptions
  /** In ballots up to this round, most messages that carry a proposed value (`spreadsValue`) are lost. Default: 0. */
  readonly lossyRounds?: number
}

/** The time scale of a run's faults and timeouts. */
const pace: Milliseconds = 400

const description: ProtocolDescription<AskedPaxos, Message, Durable> = {
  name: 'paxos',
  make: makeNode,
  codec: paxosCodec,
  // A cluster size is drawn as often as it is listed.
  sizes: [1, 2, 3, 3, 3, 4, 4, 5, 5, 5],
  pace,
  // The protocol's work ends with one decision, so the simulator lets the clients begin close to a fault.
  decidesOnce: true,
  // A client calls the method `ask` with a color. `stream` is the source of random numbers.
  inputs: { ask: (stream) => pick(stream, ['red', 'green', 'blue']) },
  settings: drawSettings,
  invariants: [...consensusInvariants, ...paxosInvariants],
  // The number of nodes that must be able to make progress.
  quorum: (nodes, settings) => {
    const { prepare, accept } = quorumsOf(optionsOf(settings), nodes)
    return Math.max(prepare, accept)
  },
  // The coverage goals, which a series of runs must reach at least once. `whenever` tests its condition after each
  // event, with the node that has acted and with all nodes. A node's `attempt` is the ballot that it is running.
  situations: [
    whenever('two ballots at once', (_, nodes) => nodes.filter(({ state }) => state.attempt).length > 1),
    whenever('a proposer is refused', ({ state }) => state.refusals > 0),
    whenever('a value of another ballot is proposed', ({ state }) => isAdopted(state)),
    whenever('promises report different values', ({ state }) => hasRivalReports(state)),
    { name: 'an acceptor accepts twice', watch: acceptsTwice },
    whenever('what was chosen is told again after a restart', isDecidedAgain),
    whenever('a ballot of somebody without a wish', ({ state }) => runsBallotToLearn(state)),
  ],
}

/** The system under test for `synod simulate paxos`. */
export const paxosSubject: Subject<Participant<AskedPaxos, Message, Durable>, ParticipantNode<PaxosState>> = {
  // Each node is watched by referees, which check every record and message that it produces.
  ...describeWithReferees(description, prepareReferees),
  // Adds message loss and crashes around the first proposal.
  aimFaults: (stream, plan) => withRoughStart(stream, plan, pace),
}

function makeNode(env: PaxosEnvironment, nodes: readonly NodeId[], settings: Json): AskedPaxos {
  const lossyRounds = (settings as Partial<PaxosSettings> | null)?.lossyRounds ?? 0
  const lossy = mostlyLosing(env, (message: Message) => spreadsValue(message) && message.ballot.round <= lossyRounds)
  return new AskedPaxos(lossy, nodes, optionsOf(settings))
}

/** Whether a message carries a proposed value to another node. */
function spreadsValue(message: Message): message is Extract<Message, { type: 'accept' | 'promise' }> {
  return message.type === 'accept' || (message.type === 'promise' && message.accepted !== undefined)
}

/** Declares the checks for one run, and returns a function that creates a node's referees at each of its starts. */
function prepareReferees({ nodes, settings }: Plan, context: CheckContext): RefereesOf<Message, Durable> {
  const check = declareCheck(context, 'each message follows from the messages received')
  const decisions = new RememberedDecisions(context)

  // The default quorums are computed again here, so that the referee would notice a bug in the protocol's `quorumsOf`.
  const majority = Math.floor(nodes.length / 2) + 1
  const { quorums = { prepare: majority, accept: majority } } = optionsOf(settings as Json)
  return (id) => [new PaxosReferee(id, quorums, check), decisions.refereeOf(id)]
}

function optionsOf(settings: Json): PaxosOptions {
  return { ...defaultPaxosOptions, ...(settings as Partial<PaxosSettings> | null)?.paxos }
}

/**
 * Draws the variant of Paxos for one run:
 * - A third of the runs use flexible quorums, whose sizes differ between the phases and overlap in one acceptor.
 * - A third have a distinguished proposer.
 * - In half of them, an acceptor tells only the proposer that it has accepted.
 */
function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  // With five nodes, an `accept` quorum of 2 needs a `prepare` of 4.
  const accept = 1 + choose(stream, nodes.length)
  const quorums = { accept, prepare: nodes.length - accept + 1 }
  const distinguished = pick(stream, nodes)

  const paxos: Record<string, Json> = {}
  if (choose(stream, 3) === 0) paxos['quorums'] = quorums
  if (choose(stream, 3) === 0) paxos['distinguished'] = distinguished
  if (choose(stream, 2) === 0) paxos['acceptedTo'] = 'proposer'

  return { paxos, lossyRounds: pick(stream, [0, 4, 8, 12]) }
}

/**
 * Whether the node proposes a value that an acceptor has reported from an earlier ballot. `attempt` is its current
 * ballot, and a promise is null if its acceptor had accepted nothing.
 */
export function isAdopted({ attempt }: PaxosState): boolean {
  return attempt?.value !== undefined && Object.values(attempt.promises).some((report) => report !== null)
}

/** Whether the promises for the node's current ballot report at least two different values. */
function hasRivalReports({ attempt }: PaxosState): boolean {
  // Values are compared by their checksums. A promise that reports no value adds nothing to the list.
  const values = Object.values(attempt?.promises ?? {}).flatMap((report) => report?.value.checksum ?? [])
  return new Set(values).size > 1
}

/**
 * Whether the node runs a ballot only to learn the chosen value. Its `wish` is the value that it was asked to propose.
 */
function runsBallotToLearn({ attempt, wish }: PaxosState): boolean {
  return attempt !== undefined && wish === undefined
}

/** Returns a condition that holds once an acceptor has accepted in a later round than the first time. */
function acceptsTwice(): (node: ParticipantNode<PaxosState>) => boolean {
  const firstRound = new Map<NodeId, number>()
  return ({ id, state: { accepted } }) => {
    if (accepted === undefined) return false
    const round = firstRound.get(id) ?? accepted.ballot.round
    firstRound.set(id, round)
    return accepted.ballot.round > round
  }
}

/** Whether the node has reported its decision in more than one incarnation. */
function isDecidedAgain({ decided }: ParticipantNode<PaxosState>): boolean {
  return new Set(decided.map(({ incarnation }) => incarnation)).size > 1
}
