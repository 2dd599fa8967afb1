import { overlay, type Mines, type NodeId, type RandomState } from '../../core/index.ts'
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
  pick,
  type Json,
  type Participant,
  type ParticipantNode,
  type Subject,
  type Situation,
} from '../../simulator/index.ts'
import { chainSubject } from '../chains/chain-subject.ts'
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

const miners: Subject<Miner, Node> = chainSubject({
  name: 'proof-of-work',
  make: (env, nodes, options: ProofOfWorkOptions, settings, signatures) => {
    const power = (settingsOf(settings).power * hashesPerBlock) / (nodes.length * blockInterval)
    const mining: Mines = virtualMining(env, { power, date: () => env.date() })
    // The miner needs the original `adopt`, which the checks observe.
    const abilities = { ...mining, adopt: env.adopt.bind(env) }
    return new SimulatedMiner(overlay(env, abilities), nodes, options, (payer) => signatures.port(payer))
  },
  codec: proofOfWorkCodec,
  sizes: [1, 2, 3, 4, 4, 5],
  options: optionsOf,
  settings: drawSettings,
  invariants: proofOfWorkInvariants,
  situations: proofOfWorkSituations,
  // The chain must grow by two blocks, however many confirmations a decision needs.
  settledHeight: ({ applied }) => applied.length - 1,
  blocksAtPace: 1,
  // Real miners' clocks differ by seconds.
  clockDifference: 0.3,
})

/** The system under test for `synod simulate proof-of-work`. */
export const proofOfWorkSubject: Subject<Miner, Node> = {
  ...miners,
  play(plan, stage) {
    const play = miners.play(plan, stage)
    const submit = play.submit.bind(play)
    // This input appears only in scenarios, never in generated plans.
    play.submit = (id, client, operation, answer) => {
      if (!isSelfish(operation)) return submit(id, client, operation, answer)
      const { member } = stage.world.node(id)
      return answer(member?.call(() => member.protocol.mineSelfishly()) === true ? 'ok' : 'rejected')
    }
    return play
  },
}

/** Whether the operation is `{ "mineSelfishly": true }`, which switches a miner to selfish mining. */
export function isSelfish(operation: unknown): boolean {
  return typeof operation === 'object' && operation !== null && 'mineSelfishly' in operation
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
