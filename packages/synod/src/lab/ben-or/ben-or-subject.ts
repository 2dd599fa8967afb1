import { choose, overlay, type NodeId, type RandomState } from '../../core/index.ts'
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
  consensusInvariants,
  describeProtocol,
  pick,
  type Json,
  type Participant,
  type ParticipantNode,
  type Subject,
} from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'

export interface BenOrSettings {
  readonly benOr: Partial<BenOrOptions>
  /** The Byzantine participants. More than f of them can violate agreement. */
  readonly liars: readonly NodeId[]
}

/** The system under test for `synod simulate ben-or`. */
export const benOrSubject: Subject<
  Participant<BenOr, Message, Durable>,
  ParticipantNode<BenOrState>
> = describeProtocol({
  name: 'ben-or',
  make: (env: BenOrEnvironment, nodes: readonly NodeId[], settings: Json) => {
    const { liars } = settingsOf(settings)
    return new BenOr(
      liars.includes(env.self) ? byzantineEnvironment(env) : env,
      nodes,
      optionsOf(settings, nodes.length),
    )
  },
  codec: benOrCodec,
  sizes: [1, 2, 3, 3, 4, 5, 6, 7],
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
  ],
})

function settingsOf(settings: Json): BenOrSettings {
  return { benOr: {}, liars: [], ...(settings as Partial<BenOrSettings> | null) }
}

function optionsOf(settings: Json, nodes: number): BenOrOptions {
  const { benOr } = settingsOf(settings)
  const f = Math.floor((nodes - 1) / (benOr.faults === 'byzantine' ? 5 : 2))
  return { ...defaultBenOrOptions, f, ...benOr }
}

function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const seed = choose(stream, 1_000_000)
  const confirmed = choose(stream, 2) === 0
  if (nodes.length > 5 && choose(stream, 2) === 0)
    return { benOr: { faults: 'byzantine' }, liars: [pick(stream, nodes)] }
  return choose(stream, 2) === 0 ? { benOr: {} } : { benOr: { coin: { type: 'common', seed, confirmed } } }
}

function isAdopted({ said }: BenOrState): boolean {
  return said.some(({ report, proposal }, i) => {
    const next = said[i + 1]?.report
    return proposal === '?' && next !== undefined && report !== undefined && next !== report
  })
}

/**
 * The environment of a Byzantine participant. It replaces each vote, for each receiver, by another one or by nothing,
 * at random. Messages to itself and its records stay honest, so that it keeps following the protocol.
 */
function byzantineEnvironment(env: BenOrEnvironment): BenOrEnvironment {
  const tamper = (to: string, message: Message, send: (said: Message) => void): void => {
    if (to === env.self || message.type === 'missing') return send(message)
    const [zero, one, nothing] = [0, 1, 2]
    const lie = env.choose(message.type === 'report' ? 3 : 4)
    if (lie === nothing) return undefined
    if (message.type === 'decided')
      return send({ ...message, value: lie === zero ? 0 : 1, round: 1 + env.choose(1000) })
    send({ ...message, value: lie === zero ? 0 : lie === one ? 1 : '?' })
  }
  return overlay(env, {
    send: (to, message) => tamper(to, message, (said) => env.send(to, said)),
    sendAhead: (to, message) => tamper(to, message, (said) => env.sendAhead(to, said)),
  } satisfies Partial<typeof env>)
}
