import type { ChainBlock, FinalChainState } from '../../chain/index.ts'
import {
  choose,
  overlay,
  type Codec,
  type Invariant,
  type Milliseconds,
  type NodeId,
  type Protocol,
  type RandomState,
} from '../../core/index.ts'
import {
  describeProtocol,
  integrity,
  VirtualSignatures,
  type Json,
  type Participant,
  type ParticipantEnvironment,
  type ParticipantNode,
  type Situation,
  type Subject,
} from '../../simulator/index.ts'
import type { Give } from './account-owner.ts'
import type { ChainEnvironment } from './chain-world.ts'

/** A protocol with finality, and with an account named after each node. */
type ChainParticipant<State, Message, Durable> = Protocol<State, Message, Durable> & { give(order: Give): boolean }

interface ChainOptions {
  readonly genesis: { readonly time: number }
  readonly blockInterval: Milliseconds
}

/** Describes a blockchain protocol to the simulator. */
export interface ChainDescription<
  P extends ChainParticipant<State, Message, Durable>,
  State extends FinalChainState<ChainBlock, unknown>,
  Message,
  Durable,
  Options extends ChainOptions,
> {
  readonly name: string
  readonly make: (
    env: ChainEnvironment<Message, Durable>,
    nodes: readonly NodeId[],
    options: Options,
    settings: Json,
  ) => P
  readonly codec: Codec<Message, Durable>
  readonly sizes: readonly number[]
  /** Returns a run's options: the simulation defaults, overridden by the plan's settings. */
  readonly options: (settings: Json, nodes: readonly NodeId[]) => Options
  readonly settings: (stream: RandomState, nodes: readonly NodeId[]) => Json
  readonly invariants: (options: Options, liars: readonly NodeId[]) => readonly Invariant<ParticipantNode<State>>[]
  readonly situations: readonly Situation<ParticipantNode<State>>[]
  /** The number of nodes that must be running for blocks to become final. */
  readonly quorum: (nodes: number) => number
  /** Returns the Byzantine nodes. Default: none. */
  readonly liars?: (settings: Json) => readonly NodeId[]
  /** Additional input methods, each with a function that generates its argument. */
  readonly inputs?: Readonly<Record<string, (stream: RandomState) => Json>>
}

/** The plan settings that select Byzantine nodes. */
export interface LiarSettings {
  readonly liars?: readonly NodeId[]
}

export function liarsOf(settings: Json): readonly NodeId[] {
  return ((settings ?? {}) as LiarSettings).liars ?? []
}

/** The time scale in blocks, so that faults last for a few blocks. */
const blocksAtPace = 3
/** Synchronized clocks differ by a small fraction of the block interval. */
const clockDifference = 0.01

/** Creates a subject for a blockchain protocol. All nodes of a run share one signature table. */
export function chainSubject<
  P extends ChainParticipant<State, Message, Durable>,
  State extends FinalChainState<ChainBlock, unknown>,
  Message,
  Durable,
  Options extends ChainOptions,
>(
  description: ChainDescription<P, State, Message, Durable, Options>,
): Subject<Participant<P, Message, Durable>, ParticipantNode<State>> {
  const { blockInterval } = description.options(null, [])
  const describe = (
    now: () => Milliseconds,
    invariants: readonly Invariant<ParticipantNode<State>>[],
  ): Subject<Participant<P, Message, Durable>, ParticipantNode<State>> => {
    const signatures = new VirtualSignatures()
    return describeProtocol<P, Message, Durable>({
      name: description.name,
      make: (env: ParticipantEnvironment<Message, Durable>, nodes: readonly NodeId[], settings: Json) => {
        const options = description.options(settings, nodes)
        const early = clockDifference * options.blockInterval
        const date = (): Milliseconds => options.genesis.time * 1000 + now() + early * nodes.indexOf(env.self)
        const abilities = { ...signatures.port(env.self), date, adopt: () => undefined }
        return description.make(overlay(env, abilities), nodes, options, settings)
      },
      codec: description.codec,
      sizes: description.sizes,
      pace: blocksAtPace * blockInterval,
      inputs: {
        give: (stream: RandomState) => ({ to: choose(stream, 5), amount: 1 + choose(stream, 100) }),
        ...description.inputs,
      } as never,
      settings: description.settings,
      invariants: [integrity, ...invariants],
      situations: description.situations,
      quorum: description.quorum,
      ...(description.liars !== undefined && { liars: description.liars }),
      settled: hasSettled(),
    })
  }
  return {
    ...describe(() => 0, []),
    play(plan, stage) {
      const settings = plan.settings as Json
      const options = description.options(settings, plan.nodes)
      const invariants = description.invariants(options, description.liars?.(settings) ?? [])
      const play = describe(stage.now, invariants).play(plan, stage)
      play.waitsFor = (id) => {
        const state = stage.world.node(id).member?.protocol.state
        return `is at height ${state?.ledger.height ?? 0}, and ${state?.decided.length ?? 0} blocks are final`
      }
      return play
    },
  }
}

/** Whether blocks have become final since the faults ended, and the chain is the same at each node of the core. */
function hasSettled(): (core: readonly ParticipantNode<FinalChainState<ChainBlock, unknown>>[]) => boolean {
  let height: number | undefined
  return (core) => {
    height ??= Math.max(...core.map(({ state }) => state.applied.length))
    const final = Math.min(...core.map(({ state }) => state.decided.length))
    return final > height && new Set(core.map(({ state }) => state.applied.at(-1)?.id)).size === 1
  }
}
