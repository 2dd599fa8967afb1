import { tellOthers } from '../../chain/index.ts'
import type { NodeId, RandomState, TimerName } from '../../core/index.ts'
import {
  defaultProofOfStakeOptions,
  proofOfStakeCodec,
  proofOfStakeInvariants,
  branchIn,
  epochOf,
  proofOfStakeBlocks,
  signVote,
  type Durable,
  type Message,
  type ProofOfStakeOptions,
  type ProofOfStakeState,
  type Block,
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

/**
 * A Byzantine validator that tries to finalize two branches. It proposes two blocks in each of its slots, and votes for
 * the tip of every branch. It has only its own key.
 */
class LyingValidator extends SimulatedValidator {
  override take(block: Block): boolean {
    const isNew = !this.chain.tree.has(block.id)
    const isTaken = super.take(block)
    if (isNew && isTaken && block.producer === this.env.self) this.equivocate(block)
    return isTaken
  }

  /** Publishes a second, empty block for the same slot. */
  private equivocate(block: Block): void {
    const empty = { ...block, payments: [], votes: [], proofs: [], equivocations: [] }
    const other = proofOfStakeBlocks.sign(this.state.ledger.chain, empty, this.env)
    if (other.id === block.id || !super.take(other)) return
    tellOthers(this, { type: 'blocks', blocks: [other], wanted: other.id })
  }

  override timeout(timer: TimerName): void {
    this.dropOwnEvidence()
    super.timeout(timer)
    if (timer === 'vote' && !this.state.awaitsCheckpoint) this.voteForAll()
  }

  /** Keeps the evidence against this validator out of its own blocks. */
  private dropOwnEvidence(): void {
    const { state, env } = this
    delete state.proofs[env.self]
    delete state.equivocations[env.self]
  }

  private voteForAll(): void {
    const { state, chain, options, env } = this
    const epoch = epochOf(state.slot, options)
    const parents = new Set(state.open.map((id) => chain.tree.get(id)?.block.parent))
    for (const head of state.open) {
      const entry = chain.tree.get(head)
      if (entry === undefined || parents.has(head)) continue
      const { checkpoints, justified, finalized } = branchIn(epoch, entry, head, options)
      const [, target] = checkpoints
      const source = justified.at(-1) ?? finalized
      if (source.epoch >= target.epoch || target.epoch !== epoch) continue
      const vote = signVote(state.ledger.chain, { validator: env.self, source, target, head }, env)
      tellOthers(this, { type: 'vote', vote })
    }
  }
}
