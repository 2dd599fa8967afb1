// Describes Ben-Or's randomized consensus to the simulator: how to build a node, which settings to draw, what to check,
// and which situations (coverage goals) the runs should reach. `state.said` holds a node's own votes, by round.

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
  sizes: [1, 2, 3, 3, 4, 5, 5, 6, 7, 7, 11, 11, 12],
  pace: 300,
  decidesOnce: true,
  inputs: { propose: (stream) => (choose(stream, 2) === 0 ? 0 : 1) },
  settings: drawSettings,
  invariants: [...consensusInvariants, ...benOrInvariants],
  quorum: (nodes, settings) => nodes - optionsOf(settings, nodes).f,
  liars: (settings) => settingsOf(settings).liars,
  situations: [
    whenever('a third round', ({ state }) => state.round > 2),
    whenever('a value is taken over', ({ state }) => isAdopted(state)),
    whenever('a proposal of nothing', ({ state }) => state.said.some(({ proposal }) => proposal === '?')),
    whenever('a vote of a later round', ({ state }) => state.heard.some(({ round }) => round > state.round)),
    whenever('going on after a restart', ({ state, incarnation }) => incarnation > 1 && state.round > 1),
    whenever('two rounds at once', (_, nodes) => new Set(nodes.map(({ state }) => state.round)).size > 2),
    whenever('two Byzantine nodes claim a decision', hasTwoFalseDecisions),
    whenever('a node decides before it has cast its votes', ({ state }) => isDecidedEarly(state)),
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

  const honest = nodes.filter((id) => !liars.includes(id))
  return new BenOr(byzantineEnvironment(env, { attack, honest, f: options.f }), nodes, options)
}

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

function optionsOf(settings: Json, nodes: number): BenOrOptions {
  const { benOr } = settingsOf(settings)

  // The highest f that the algorithm allows: n > 5f with Byzantine faults, and n > 2f with crashes.
  const f = Math.floor((nodes - 1) / (benOr.faults === 'byzantine' ? 5 : 2))
  return { ...defaultBenOrOptions, f, ...benOr }
}

function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  // Groups of eleven or more are drawn for the sake of two liars. With crash faults, they would need too many rounds.
  const liarsMax = Math.floor((nodes.length - 1) / 5)
  if (liarsMax > 1 || (liarsMax === 1 && chance(stream, 0.5))) {
    const count = chance(stream, 0.9) ? liarsMax : liarsMax - 1
    const liars = shuffled(stream, nodes).slice(0, count).toSorted()
    return { benOr: { faults: 'byzantine' }, liars, attack: pick(stream, [...attacks, 'desert']) }
  }

  // With the highest f, n − f, f + 1 and a majority are almost the same number. A lower one tells them apart.
  const lowerF = Math.floor((nodes.length - 1) / 4)
  const coin = { type: 'common', seed: choose(stream, 1_000_000), confirmed: chance(stream, 0.5) }

  const benOr: Record<string, Json> = {}
  if (chance(stream, 0.3)) benOr['f'] = lowerF
  if (chance(stream, 0.5)) benOr['coin'] = coin
  return { benOr }
}

/** Whether a node holds two reports of decisions that their senders have not made. */
function hasTwoFalseDecisions(
  { state }: ParticipantNode<BenOrState>,
  nodes: readonly ParticipantNode<BenOrState>[],
): boolean {
  return nodes.filter(({ id, decided }) => id in state.deciders && decided.length === 0).length > 1
}

function isDecidedEarly({ decided, said }: BenOrState): boolean {
  return decided !== undefined && said[decided.round - 1]?.proposal === undefined
}

/** Whether the node has proposed nothing in some round, and has reported a different value in the next. */
function isAdopted({ said }: BenOrState): boolean {
  return said.some(({ report, proposal }, i) => {
    const next = said[i + 1]?.report
    return proposal === '?' && next !== undefined && report !== undefined && next !== report
  })
}
