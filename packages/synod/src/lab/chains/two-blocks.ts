// A double-spending attack on the two chains whose blocks are signed: proof of stake and delegated proof of stake. Time
// is divided into slots, and each slot has one producer. Whenever it is the attacker's turn, it signs two conflicting
// blocks. The result shows how many payments a merchant loses if it trusts a block that is not final yet.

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
const attacker = 'd'
const merchant = 'c'
/** The remaining nodes. They produce the blocks that follow the attacker's, and so choose which of its two survives. */
const bystanders = ['a', 'b'] as const
/** With a `maturity` of 0, a block's reward can be spent at once, so that the attacker never runs out of money. */
const rules = { maturity: 0 }
/** After the attack, this many slots pass. That is enough for all nodes to settle on one branch. */
const slotsAfterwards = 8

export interface TwoBlocksOptions {
  /** How many slots the attack lasts. */
  readonly slots: number
  /** Whether blocks may include evidence of the double signing, for which the protocol punishes the attacker. */
  readonly punishment: boolean
}

/** The result of an attack. */
export interface TwoBlocks {
  /** How many payments the merchant has seen in a new block. */
  readonly paid: number
  /** The number of those payments that are not in the final chain. */
  readonly takenBack: number
}

/** The protocol-specific parts of the attack. */
interface AttackSupport<Block> {
  readonly isAttackersSlotNext: () => boolean
  /** Signs a block as the attacker. */
  readonly sign: (content: Block) => Block
}

/**
 * Runs the attack. In each of its slots, the attacker pays the merchant in one block. It also signs a second block for
 * the same slot, in which it pays the same money to itself. The merchant sees the first, and the bystanders the second.
 *
 * `world.pass(n)` lets n slots go by, in which the nodes produce their blocks and exchange messages.
 */
function spendInTwoBlocks<
  Node extends Protocol<unknown, Message, Durable> & Exchanges<Block, Branch> & SignedChainNode<Block, Branch>,
  Message,
  Durable,
  Block extends SignedBlock,
  Branch,
>(
  world: ChainWorld<Node, Message, Durable, Block, Branch> & { pass(slots: number): void },
  { isAttackersSlotNext, sign }: AttackSupport<Block>,
  { slots, punishment }: TwoBlocksOptions,
): TwoBlocks {
  const { chain: merchantChain, state: merchantState } = world.node(merchant)
  const blocksWithPayment: BlockId[] = []

  /**
   * Signs the attacker's next payment. Two calls in the same slot use the same sequence number, so a chain can include
   * only one of the two payments.
   */
  function signNextPayment(to: NodeId): Payment {
    const { ledger } = merchantChain
    const sequence = ledger.account(attacker).sequence + 1
    // `expiry` is the last height at which a block may include the payment.
    const order = { chain: ledger.chain, from: attacker, to, amount: 1, sequence, expiry: ledger.height + 2 }
    return signPayment(order, world.signatures.port(attacker))
  }

  function attackInNextSlot(): void {
    const toMerchant = signNextPayment(merchant)
    const toSelf = signNextPayment(attacker)

    // The attacker produces a block that pays the merchant, while only the merchant can hear it.
    world.partition([merchant, attacker], bystanders)
    world.ask(attacker, (node) => void onPayment(node, toMerchant))
    world.deliverAll()
    world.pass(1)

    // If the merchant has accepted that block, hand a conflicting one to a bystander, as a message from the attacker.
    const merchantsHead = present(merchantChain.tree.get(merchantChain.head), 'the head is in the tree').block
    if (merchantsHead.producer === attacker && merchantsHead.payments.length > 0) {
      blocksWithPayment.push(merchantsHead.id)
      const rival = sign({ ...merchantsHead, payments: [toSelf] })
      world.ask(bystanders[0], (node) =>
        onBlocks(node, { type: 'blocks', blocks: [rival], wanted: rival.id }, attacker),
      )
    }

    world.deliverAll()
    world.heal()
  }

  /** Deletes the nodes' evidence of double signing before a block can include it. */
  function discardEvidence(): void {
    for (const { state } of world.nodes) {
      for (const id in state.equivocations) delete state.equivocations[id]
    }
  }

  for (let slot = 0; slot < slots; slot++) {
    if (!punishment) discardEvidence()

    if (isAttackersSlotNext()) attackInNextSlot()
    else world.pass(1)
  }
  world.pass(slotsAfterwards)

  // `applied` is the merchant's chain as it is now, at the end.
  const finalChain = new Set(merchantState.applied.map(({ id }) => id))
  const discarded = blocksWithPayment.filter((id) => !finalChain.has(id))
  return { paid: blocksWithPayment.length, takenBack: discarded.length }
}

/** The attack on proof of stake. */
export function spendAsValidator(options: TwoBlocksOptions): TwoBlocks {
  const world = new StakeWorld(nodes, { rules })
  const chainId = world.node(attacker).state.ledger.chain
  const signer = world.signatures.port(attacker)

  return spendInTwoBlocks<SimulatedValidator, Stake.Message, Stake.Durable, Stake.Block, Stake.Branch>(
    world,
    {
      isAttackersSlotNext: () => leaderAt(world.slot + 1, chainId, world.rules) === attacker,
      sign: (content) => proofOfStakeBlocks.sign(chainId, content, signer),
    },
    options,
  )
}

/** The attack on delegated proof of stake. */
export function spendAsProducer(options: TwoBlocksOptions): TwoBlocks {
  const world = new ProducerWorld(nodes, { rules })
  const { state, chain } = world.node(attacker)
  const signer = world.signatures.port(attacker)
  const isAttackersSlotNext = (): boolean => {
    // The elected producers take turns in the order of the `schedule`.
    const { schedule } = present(chain.tree.get(chain.head), 'the head is in the tree')
    return schedule[(world.slot + 1) % schedule.length] === attacker
  }

  return spendInTwoBlocks<SimulatedProducer, Delegated.Message, Delegated.Durable, Delegated.Block, Delegated.Branch>(
    world,
    { isAttackersSlotNext, sign: (content) => delegatedProofOfStakeBlocks.sign(state.ledger.chain, content, signer) },
    options,
  )
}
