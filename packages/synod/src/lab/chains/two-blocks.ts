import {
  onBlocks,
  onPayment,
  signPayment,
  type BlockId,
  type Exchanges,
  type Payment,
  type SignedBlock,
  type SignedChainNode,
} from '../../chain/index.ts'
import { present, type NodeId, type Protocol } from '../../core/index.ts'
import type * as Delegated from '../../protocols/delegated-proof-of-stake/index.ts'
import { delegatedProofOfStakeBlocks } from '../../protocols/delegated-proof-of-stake/index.ts'
import type * as Stake from '../../protocols/proof-of-stake/index.ts'
import { leaderAt, proofOfStakeBlocks } from '../../protocols/proof-of-stake/index.ts'
import { ProducerWorld } from '../delegated-proof-of-stake/producer-world.ts'
import type { SimulatedProducer } from '../delegated-proof-of-stake/simulated-producer.ts'
import type { SimulatedValidator } from '../proof-of-stake/simulated-validator.ts'
import { StakeWorld } from '../proof-of-stake/stake-world.ts'
import type { ChainWorld } from './chain-world.ts'

const nodes: readonly NodeId[] = ['a', 'b', 'c', 'd']
/** The attacker, the merchant that it pays, and the nodes that produce the next blocks. */
const [attacker, merchant, others] = ['d', 'c', ['a', 'b']] as const
/** Rewards can be spent immediately, so that the attacker never runs out of money. */
const rules = { maturity: 0 }
/** Any reorganization happens within this many slots. */
const slotsAfterwards = 8

export interface TwoBlocksOptions {
  readonly slots: number
  /** Whether blocks may include evidence of the double signing. */
  readonly punishment: boolean
}

export interface TwoBlocks {
  /** How many payments the merchant has seen in a new block. */
  readonly paid: number
  /** The number of those payments that are not in the final chain. */
  readonly takenBack: number
}

/** The protocol-specific parts of the attack. */
interface Chain<Block> {
  /** Whether the next slot is the attacker's. */
  readonly isNext: () => boolean
  readonly sign: (content: Block) => Block
}

/**
 * The attacker pays the merchant in a block. For the same slot it signs another block, in which it pays itself with the
 * same money. The merchant sees the first one, and the others see the second.
 */
function spendInTwoBlocks<
  P extends Protocol<unknown, M, D> & Exchanges<Block, V> & SignedChainNode<Block, V>,
  M,
  D,
  Block extends SignedBlock,
  V,
>(
  world: ChainWorld<P, M, D, Block, V> & { pass(slots: number): void },
  { isNext, sign }: Chain<Block>,
  { slots, punishment }: TwoBlocksOptions,
): TwoBlocks {
  const { signatures } = world
  const { chain, state } = world.node(merchant)
  const paid: BlockId[] = []
  const pay = (to: NodeId): Payment => {
    const sequence = chain.ledger.account(attacker).sequence + 1
    const order = {
      chain: chain.ledger.chain,
      from: attacker,
      to,
      amount: 1,
      sequence,
      expiry: chain.ledger.height + 2,
    }
    return signPayment(order, signatures.port(attacker))
  }
  for (let slot = 0; slot < slots; slot++) {
    if (!punishment)
      for (const { state: each } of world.nodes) for (const id in each.equivocations) delete each.equivocations[id]
    if (isNext()) {
      world.partition([merchant, attacker], others)
      const [payment, instead] = [pay(merchant), pay(attacker)]
      world.ask(attacker, (node) => void onPayment(node, payment))
      world.deliverAll()
      world.pass(1)
      const first = present(chain.tree.get(chain.head), 'the head is in the tree').block
      if (first.producer === attacker && first.payments.length > 0) {
        paid.push(first.id)
        const second = sign({ ...first, payments: [instead] })
        world.ask(others[0], (node) =>
          onBlocks(node, { type: 'blocks', blocks: [second], wanted: second.id }, attacker),
        )
      }
      world.deliverAll()
      world.heal()
    } else world.pass(1)
  }
  world.pass(slotsAfterwards)
  const kept = new Set(state.applied.map(({ id }) => id))
  return { paid: paid.length, takenBack: paid.filter((id) => !kept.has(id)).length }
}

/** The attack on proof of stake. */
export function spendAsValidator(options: TwoBlocksOptions): TwoBlocks {
  const world = new StakeWorld(nodes, { rules })
  const { chain } = world.node(attacker).state.ledger
  const signer = world.signatures.port(attacker)
  return spendInTwoBlocks<SimulatedValidator, Stake.Message, Stake.Durable, Stake.Block, Stake.Branch>(
    world,
    {
      isNext: () => leaderAt(world.slot + 1, chain, world.rules) === attacker,
      sign: (content) => proofOfStakeBlocks.sign(chain, content, signer),
    },
    options,
  )
}

/** The attack on delegated proof of stake. */
export function spendAsProducer(options: TwoBlocksOptions): TwoBlocks {
  const world = new ProducerWorld(nodes, { rules })
  const { state, chain } = world.node(attacker)
  const signer = world.signatures.port(attacker)
  const isNext = (): boolean => {
    const { schedule } = present(chain.tree.get(chain.head), 'the head is in the tree')
    return schedule[(world.slot + 1) % schedule.length] === attacker
  }
  return spendInTwoBlocks<SimulatedProducer, Delegated.Message, Delegated.Durable, Delegated.Block, Delegated.Branch>(
    world,
    { isNext, sign: (content) => delegatedProofOfStakeBlocks.sign(state.ledger.chain, content, signer) },
    options,
  )
}
