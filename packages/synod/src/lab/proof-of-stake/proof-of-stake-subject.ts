import type { NodeId, RandomState } from '../../core/index.ts'
import {
  defaultProofOfStakeOptions,
  proofOfStakeCodec,
  proofOfStakeInvariants,
  type Durable,
  type Message,
  type ProofOfStakeOptions,
  type ProofOfStakeState,
} from '../../protocols/proof-of-stake/index.ts'
import {
  pick,
  type Json,
  type Participant,
  type ParticipantNode,
  type Situation,
  type Subject,
} from '../../simulator/index.ts'
import { chainSubject, liarsOf, type LiarSettings } from '../chains/chain-subject.ts'
import { paymentInBlock, punishedBlocks, reorganization } from '../chains/situations.ts'
import { whenever } from '../simulation/situations.ts'
import { LyingValidator } from './lying-validator.ts'
import { SimulatedValidator } from './simulated-validator.ts'

type Node = ParticipantNode<ProofOfStakeState>

/** The randomly generated settings for proof of stake, which are stored in the plan. */
export interface ProofOfStakeSettings extends LiarSettings {
  readonly proofOfStake: Partial<ProofOfStakeOptions>
}

const noFinality: Situation<Node> = whenever('no finality for four epochs', ({ state }) =>
  Object.values(state.tree.entries).some(({ finalized, checkpoints }) => checkpoints[1].epoch - finalized.epoch > 5),
)

const punishedVotes: Situation<Node> = whenever('a validator lost its stake by its votes', ({ state }) =>
  Object.values(state.tree.entries).some(({ block }) => block.proofs.length > 0),
)

/** The system under test for `synod simulate proof-of-stake`. */
export const proofOfStakeSubject: Subject<Participant<SimulatedValidator, Message, Durable>, Node> = chainSubject({
  name: 'proof-of-stake',
  make: (env, nodes, options: ProofOfStakeOptions, settings) =>
    liarsOf(settings).includes(env.self)
      ? new LyingValidator(env, nodes, options)
      : new SimulatedValidator(env, nodes, options),
  codec: proofOfStakeCodec,
  sizes: [1, 3, 4, 4, 5],
  options: optionsOf,
  settings: drawSettings,
  invariants: proofOfStakeInvariants,
  situations: [reorganization, noFinality, paymentInBlock, punishedVotes, punishedBlocks],
  quorum: (nodes) => Math.ceil((2 * nodes) / 3),
  liars: liarsOf,
})

function optionsOf(settings: Json, nodes: readonly NodeId[]): ProofOfStakeOptions {
  const all = (amount: number): Record<NodeId, number> => Object.fromEntries(nodes.map((id) => [id, amount]))
  const genesis = { ...defaultProofOfStakeOptions.genesis, balances: all(100), stakes: all(32_000_000_000) }
  const { proofOfStake = {} } = (settings ?? {}) as Partial<ProofOfStakeSettings>
  return { ...defaultProofOfStakeOptions, genesis, blockInterval: 2000, slotsPerEpoch: 4, ...proofOfStake }
}

function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const proofOfStake = {
    slotsPerEpoch: pick(stream, [2, 3, 4]),
    leakQuotient: pick(stream, [10_000, 2 ** 24]),
    maturity: pick(stream, [0, 3, 100]),
    paymentsMax: pick(stream, [1, 5, 1000]),
    orphansMax: pick(stream, [1, 100]),
    poolMax: pick(stream, [3, 10_000]),
  }
  // Two of four validators can finalize conflicting branches. Their votes must then be slashable.
  const count = nodes.length < 4 ? 0 : pick(stream, [0, 0, 1, 1, 2])
  return { proofOfStake, liars: nodes.slice(0, count) }
}
