// Describes Ben-Or's randomized consensus to the simulator: how to build a node, which settings to draw, what to check,
// and which situations the runs should reach.
//
// There are n nodes, of which f may be faulty. In each round, a node first _reports_ its current bit. Then it
// _proposes_ the bit that had a majority of the reports, or '?' if neither had. In a node's state, `said` holds its own
// votes for each round, and `heard` holds those that it has received.

import { choose, type NodeId, type RandomState } from '../../core/index.ts'
import {
  BenOr,
  benOrCodec,
  benOrInvariants,
  defaultBenOrOptions,
  type BenOrEnvironment,
  type BenOrOptions,
  type BenOrState,
  type Durable,
  type Message,
} from '../../protocols/ben-or/index.ts'
import {
  chance,
  consensusInvariants,
  declareCheck,
  pick,
  shuffled,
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
import { whenever } from '../simulation/situations.ts'
import { BenOrReferee } from './ben-or-referee.ts'
import { attacks, byzantineEnvironment, type Attack } from './liars.ts'

/** The random settings of one run. */
export interface BenOrSettings {
  readonly benOr: Partial<BenOrOptions>
  /** The Byzantine participants. More than f of them can violate agreement. */
  readonly liars: readonly NodeId[]
  /** What the Byzantine participants do. Default: `random`. */
  readonly attack?: Attack
}

const description: ProtocolDescription<BenOr, Message, Durable> = {
  name: 'ben-or',
  make: makeNode,
  codec: benOrCodec,
  // A run has one of these numbers of nodes. The repeated numbers are more likely.
  sizes: [1, 2, 3, 3, 4, 5, 5, 6, 7, 7, 11, 11, 12],
  // The time scale of faults and delays, in milliseconds.
  pace: 300,
  decidesOnce: true,
  // The simulator calls each node's `propose` method with a random bit.
  inputs: { propose: (stream) => (choose(stream, 2) === 0 ? 0 : 1) },
  settings: drawSettings,
  invariants: [...consensusInvariants, ...benOrInvariants],
  // How many healthy nodes must be enough for progress: n − f.
  quorum: (nodeCount, settings) => nodeCount - optionsOf(settings, nodeCount).f,
  liars: (settings) => settingsOf(settings).liars,
  // The coverage goals. Each condition gets the node that has just handled an event, and the list of all nodes. A
  // node's `incarnation` counts its starts.
  situations: [
    whenever('a third round', ({ state }) => state.round > 2),
    whenever('a value is taken over', ({ state }) => hasChangedValueAfterNoMajority(state)),
    whenever('a proposal of nothing', ({ state }) => state.said.some(({ proposal }) => proposal === '?')),
    whenever('a vote of a later round', ({ state }) => state.heard.some(({ round }) => round > state.round)),
    whenever('going on after a restart', ({ state, incarnation }) => incarnation > 1 && state.round > 1),
    whenever('two rounds at once', (_, nodes) => areInMoreThanTwoRounds(nodes)),
    whenever('two Byzantine nodes claim a decision', hasTwoFalseDecisions),
    whenever('a node decides before it has cast its votes', ({ state }) => hasDecidedBeforeProposing(state)),
  ],
}

/** The system under test for `synod simulate ben-or`. */
export const benOrSubject: Subject<
  Participant<BenOr, Message, Durable>,
  ParticipantNode<BenOrState>
> = describeWithReferees(description, prepareReferees)

function makeNode(env: BenOrEnvironment, nodes: readonly NodeId[], settings: Json): BenOr {
  const { liars, attack = 'random' } = settingsOf(settings)
  const options = optionsOf(settings, nodes.length)
  if (!liars.includes(env.self)) return new BenOr(env, nodes, options)

  // A Byzantine node runs the same code, in an environment that falsifies its outgoing messages.
  const honest = nodes.filter((id) => !liars.includes(id))
  return new BenOr(byzantineEnvironment(env, { attack, honest, f: options.f }), nodes, options)
}

/** Returns the referees for each node of a run. A referee sees an honest node's inputs and outputs, and checks them. */
function prepareReferees({ nodes, settings }: Plan, context: CheckContext): RefereesOf<Message, Durable> {
  const { liars } = settingsOf(settings as Json)
  const options = optionsOf(settings as Json, nodes.length)
  const check = declareCheck(context, 'each vote follows from the votes received')
  const decisions = new RememberedDecisions(context)

  return (id) =>
    liars.includes(id) ? [] : [new BenOrReferee(id, nodes.length, options, check), decisions.refereeOf(id)]
}

function settingsOf(settings: Json): BenOrSettings {
  return { benOr: {}, liars: [], ...(settings as Partial<BenOrSettings> | null) }
}

function optionsOf(settings: Json, nodeCount: number): BenOrOptions {
  const { benOr } = settingsOf(settings)

  // The highest f that the algorithm allows: n > 5f with Byzantine faults, and n > 2f with crashes.
  const f = Math.floor((nodeCount - 1) / (benOr.faults === 'byzantine' ? 5 : 2))
  return { ...defaultBenOrOptions, f, ...benOr }
}

/** Draws a run's settings, with either Byzantine faults or crashes. */
function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const liarsMax = Math.floor((nodes.length - 1) / 5)

  // Half of the groups that can tolerate one liar are Byzantine. The groups that can tolerate two, which have eleven or
  // more nodes, always are: they exist for that purpose, and with crash faults they would need too many rounds.
  const isByzantine = liarsMax > 1 || (liarsMax === 1 && chance(stream, 0.5))
  return isByzantine ? drawByzantineSettings(stream, nodes, liarsMax) : drawCrashSettings(stream, nodes)
}

function drawByzantineSettings(stream: RandomState, nodes: readonly NodeId[], liarsMax: number): Json {
  const liarCount = chance(stream, 0.9) ? liarsMax : liarsMax - 1
  const liars = shuffled(stream, nodes).slice(0, liarCount).toSorted()

  // In the attack `desert`, the liars make some honest nodes decide early, and abandon the rest. `attacks` already
  // includes it. Listing it again makes it twice as likely as each of the others.
  const attack = pick(stream, [...attacks, 'desert'])
  return { benOr: { faults: 'byzantine' }, liars, attack }
}

function drawCrashSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  // With the highest f, the thresholds n − f, f + 1 and "a majority" are almost the same number, so code that confuses
  // them would pass. Some runs therefore use a lower f.
  const lowerF = Math.floor((nodes.length - 1) / 4)
  // By default each node tosses its own coin. A common coin shows all nodes the same result. With `confirmed`, each
  // round has a third exchange of votes before the toss.
  const commonCoin = { type: 'common', seed: choose(stream, 1_000_000), confirmed: chance(stream, 0.5) }

  const benOr: Record<string, Json> = {}
  if (chance(stream, 0.3)) benOr['f'] = lowerF
  if (chance(stream, 0.5)) benOr['coin'] = commonCoin
  return { benOr }
}

/** Whether the nodes are spread over three or more rounds, so that some node is at least two rounds behind another. */
function areInMoreThanTwoRounds(nodes: readonly ParticipantNode<BenOrState>[]): boolean {
  return new Set(nodes.map(({ state }) => state.round)).size > 2
}

/** Whether two nodes have told this node of a decision (which puts them in `deciders`), but have not made one. */
function hasTwoFalseDecisions(
  { state }: ParticipantNode<BenOrState>,
  nodes: readonly ParticipantNode<BenOrState>[],
): boolean {
  return nodes.filter(({ id, decided }) => id in state.deciders && decided.length === 0).length > 1
}

/** Whether the node has made no proposal in the round of its decision. `said[0]` has its votes of round 1. */
function hasDecidedBeforeProposing({ decided, said }: BenOrState): boolean {
  return decided !== undefined && said[decided.round - 1]?.proposal === undefined
}

/** Whether the node has proposed nothing in some round, and has reported a different value in the next. */
function hasChangedValueAfterNoMajority({ said }: BenOrState): boolean {
  return said.some(({ report, proposal }, i) => {
    const next = said[i + 1]?.report
    return proposal === '?' && next !== undefined && report !== undefined && next !== report
  })
}
