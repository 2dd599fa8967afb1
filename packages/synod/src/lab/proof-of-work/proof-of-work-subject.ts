import { choose, overlay, type Invariant, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import {
  defaultProofOfWorkOptions,
  proofOfWorkCodec,
  proofOfWorkInvariants,
  brokenDecisions,
  type Durable,
  type Message,
  type ProofOfWorkOptions,
  type ProofOfWorkState,
} from '../../protocols/proof-of-work/index.ts'
import {
  describeProtocol,
  integrity,
  pick,
  VirtualSignatures,
  type Json,
  type Participant,
  type ParticipantEnvironment,
  type ParticipantNode,
  type Subject,
  type Situation,
} from '../../simulator/index.ts'
import { blockIds, paymentInBlock } from '../chains/situations.ts'
import { onChange, whenever } from '../simulation/situations.ts'
import { SimulatedMiner } from './simulated-miner.ts'
import { virtualMining } from '../../testing/virtual-mining.ts'

type Node = ParticipantNode<ProofOfWorkState>
type Miner = Participant<SimulatedMiner, Message, Durable>

/** The randomly generated settings for proof of work, which are stored in the plan. */
export interface ProofOfWorkSettings {
  readonly proofOfWork: Partial<ProofOfWorkOptions>
  /** The total hash power, in blocks per `blockInterval` at the initial target. */
  readonly power: number
}

const blockInterval = 10_000
/** A target at which a block takes 16 hashes on average. */
const easyBits = 0x2010_0000
const hashesPerBlock = 16
const firstBalance = 100

/** The coverage goals for proof of work. */
const proofOfWorkSituations: readonly Situation<ParticipantNode<ProofOfWorkState>>[] = [
  onChange(
    'a reorganization three blocks deep',
    blockIds,
    (before, after) => before.length > 2 && after[before.length - 3] !== before.at(-3),
  ),
  whenever('a decided block left the chain', ({ state }) => brokenDecisions(state) > 0),
  whenever('another target', ({ state }) =>
    Object.values(state.tree.entries).some(
      ({ block }) => block.bits !== state.tree.entries[state.ledger.chain]?.block.bits,
    ),
  ),
  paymentInBlock,
]

/** The system under test for `synod simulate proof-of-work`. */
export const proofOfWorkSubject: Subject<Miner, Node> = {
  ...describe(() => 0, []),
  play(plan, stage) {
    const options = optionsOf(plan.settings as Json, plan.nodes)
    const play = describe(stage.now, proofOfWorkInvariants(options)).play(plan, stage)
    const submit = play.submit.bind(play)
    // This input appears only in scenarios, never in generated plans.
    play.submit = (id, client, operation, answer) => {
      if (!isSelfish(operation)) return submit(id, client, operation, answer)
      const { member } = stage.world.node(id)
      return answer(member?.call(() => member.protocol.mineSelfishly()) === true ? 'ok' : 'rejected')
    }
    play.waitsFor = (id) => {
      const { ledger, decided } = stage.world.node(id).member?.protocol.state ?? { ledger: undefined, decided: [] }
      return `is at height ${ledger?.height ?? 0}, and has decided ${decided.length} blocks`
    }
    return play
  },
}

/** Whether the operation is `{ "mineSelfishly": true }`, which switches a miner to selfish mining. */
export function isSelfish(operation: unknown): boolean {
  return typeof operation === 'object' && operation !== null && 'mineSelfishly' in operation
}

/** Creates the subject for one run, with its own signature table. */
function describe(now: () => Milliseconds, invariants: readonly Invariant<Node>[]): Subject<Miner, Node> {
  const signatures = new VirtualSignatures()
  return describeProtocol({
    name: 'proof-of-work',
    make: (env: ParticipantEnvironment<Message, Durable>, nodes: readonly NodeId[], settings: Json) => {
      const options = optionsOf(settings, nodes)
      const { power } = settingsOf(settings)
      // Real miners' clocks differ by seconds.
      const date = (): Milliseconds => options.genesis.time * 1000 + now() + 3000 * nodes.indexOf(env.self)
      const machine = { power: (power * hashesPerBlock) / (nodes.length * blockInterval), date }
      return new SimulatedMiner(
        overlay(env, { ...signatures.port(env.self), ...virtualMining(env, machine) }),
        nodes,
        options,
        (payer) => signatures.port(payer),
      )
    },
    codec: proofOfWorkCodec,
    sizes: [1, 2, 3, 4, 4, 5],
    pace: blockInterval,
    inputs: { give: (stream) => ({ to: choose(stream, 5), amount: 1 + choose(stream, firstBalance) }) },
    settings: drawSettings,
    invariants: [integrity, ...invariants],
    situations: proofOfWorkSituations,
    settled: hasSettled(),
  })
}

function settingsOf(settings: Json): ProofOfWorkSettings {
  return { proofOfWork: {}, power: 1, ...(settings as Partial<ProofOfWorkSettings> | null) }
}

function optionsOf(settings: Json, nodes: readonly NodeId[]): ProofOfWorkOptions {
  const balances = Object.fromEntries(nodes.map((id) => [id, firstBalance]))
  const genesis = { ...defaultProofOfWorkOptions.genesis, bits: easyBits, balances }
  return { ...defaultProofOfWorkOptions, genesis, blockInterval, ...settingsOf(settings).proofOfWork }
}

function drawSettings(stream: RandomState): Json {
  const proofOfWork = {
    confirmations: pick(stream, [1, 2, 6]),
    period: pick(stream, [4, 16, 2016]),
    maturity: pick(stream, [0, 3, 100]),
    paymentsMax: pick(stream, [1, 5, 1000]),
    orphansMax: pick(stream, [1, 100]),
    poolMax: pick(stream, [3, 10_000]),
  }
  return { proofOfWork, power: pick(stream, [1, 1, 2, 4]) }
}

/** Whether the chain has grown by two blocks since the faults ended, and is the same at each node of the core. */
function hasSettled(): (core: readonly Node[]) => boolean {
  let height: number | undefined
  return (core) => {
    const heights = core.map(({ state }) => state.applied.length)
    height ??= Math.max(...heights)
    return Math.min(...heights) > height + 1 && new Set(core.map(({ state }) => state.applied.at(-1)?.id)).size === 1
  }
}
