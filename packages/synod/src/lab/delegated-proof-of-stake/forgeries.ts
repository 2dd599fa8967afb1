// The invalid blocks and votes that a Byzantine producer of delegated proof of stake sends. Each breaks one rule.
//
// Time is divided into slots, and the producers in the `schedule` take turns, one slot each. With a block, its producer
// confirms the heights from `confirmsFrom` up to the block's own. A `Choice` is a stakeholder's vote for producers. An
// _equivocation_ is evidence that a producer has signed two blocks for one slot.

import type { BlockId } from '../../chain/index.ts'
import type { NodeId, Signs } from '../../core/index.ts'
import {
  delegatedProofOfStakeBlocks,
  signChoice,
  signReadiness,
  type Block,
  type Choice,
  type Entry,
  type Readiness,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { paymentOf } from '../chains/account-owner.ts'
import type { SimulatedProducer } from './simulated-producer.ts'

/** A block before it is signed. */
type Content = Omit<Block, 'id' | 'signature'>

/** Signs in the name of other nodes. A Byzantine node has only its own key, so these signatures are empty. */
const forger: Signs = { sign: () => new Uint8Array(), verify: () => true }

/** Returns blocks on top of the liar's head that no honest node may accept. */
export function forgedBlocks(liar: SimulatedProducer, head: Entry): readonly Block[] {
  const { env, options, state } = liar
  const victim = victimOf(liar)
  const currentSlot = Math.floor((env.date() - options.genesis.time * 1000) / options.blockInterval)
  const slotOwner = head.schedule[currentSlot % head.schedule.length] ?? victim

  const ownBlock = emptyBlock(liar, head.block.id, env.self, currentSlot)

  // Evidence that the victim has signed two blocks for this slot, with both signatures missing.
  const unsigned = { id: head.block.id, signature: new Uint8Array() }
  const falseEvidence = {
    producer: victim,
    slot: currentSlot,
    blocks: [unsigned, { ...unsigned, id: head.block.parent }],
  } as const

  // A payment from the victim's account to the first node.
  const theft = paymentOf(liar, forger, { to: 0, amount: 1 }, victim)

  const broken: Content[] = [
    // Out of turn. If the current slot happens to be this producer's own, use the one before it.
    { ...ownBlock, slot: slotOwner === env.self ? currentSlot - 1 : currentSlot },
    // Not later than its parent.
    { ...ownBlock, slot: head.block.slot },
    // From the distant future.
    { ...ownBlock, slot: currentSlot + 1_000_000 * head.schedule.length },
    // Confirms a height twice.
    { ...ownBlock, confirmsFrom: ownBlock.confirmsFrom - 1 },
    // Spends another node's money.
    { ...ownBlock, payments: [theft] },
    // Accuses an innocent producer.
    { ...ownBlock, equivocations: [falseEvidence] },
  ]
  // Includes an invalid vote.
  for (const choice of forgedVotes(liar, head)) broken.push({ ...ownBlock, choices: [choice] })

  // Claims that the newcomers run.
  const readiness = forgedReadiness(liar, head)
  if (readiness.length > 0) broken.push({ ...ownBlock, readiness })

  // A block in the name of the slot's rightful producer.
  const impersonation = emptyBlock(liar, head.block.id, slotOwner, currentSlot)
  return [
    ...broken.map((content) => signedBy(liar, content)),
    delegatedProofOfStakeBlocks.sign(state.ledger.chain, impersonation, forger),
  ]
}

/** Returns votes that must not enter the chain. `choices` holds each stakeholder's latest vote in the chain so far. */
export function forgedVotes(liar: SimulatedProducer, { choices }: Entry): readonly Choice[] {
  const { env, options, state } = liar
  const vote = (holder: NodeId, producers: readonly NodeId[], signer: Signs): Choice => {
    const sequence = (choices[holder]?.sequence ?? 0) + 1
    return signChoice(state.ledger.chain, { holder, producers, sequence }, signer)
  }

  const tooMany = Array.from({ length: options.producers + 1 }, (_, i) => `stranger ${i}`)
  return [
    // In another holder's name.
    vote(victimOf(liar), [env.self], forger),
    // For more producers than there are seats.
    vote(env.self, tooMany, env),
    // A vote that the chain already includes, if there is one.
    ...Object.values(choices).slice(0, 1),
  ]
}

/** Returns a proof in the name of each winner of the vote that has no seat yet. */
function forgedReadiness({ state }: SimulatedProducer, { nominated = [], schedule, block }: Entry): Readiness[] {
  const newcomers = nominated.filter((id) => !schedule.includes(id))
  return newcomers.map((id) => signReadiness(state.ledger.chain, id, block.id, forger))
}

/** Returns the last node, which is honest because the Byzantine nodes are the first in the list. */
function victimOf({ nodes, env }: SimulatedProducer): NodeId {
  return nodes.at(-1) ?? env.self
}

/**
 * Returns an unsigned block. It confirms everything above the producer's last block on this branch, whatever the
 * producer has confirmed on other branches.
 */
export function emptyBlock(liar: SimulatedProducer, parent: BlockId, producer: NodeId, slot: number): Content {
  const lastOwnBlock = liar.chain.tree.get(parent)?.last[producer]
  const confirmsFrom = (lastOwnBlock?.height ?? 0) + 1
  return { parent, producer, slot, confirmsFrom, payments: [], choices: [], equivocations: [] }
}

export function signedBy({ state, env }: SimulatedProducer, content: Content): Block {
  return delegatedProofOfStakeBlocks.sign(state.ledger.chain, content, env)
}
