import { tellOthers, type BlockId } from '../../chain/index.ts'
import { present, type NodeId, type Signs, type TimerName } from '../../core/index.ts'
import {
  delegatedProofOfStakeBlocks,
  signChoice,
  type Block,
  type Choice,
  type Entry,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { paymentOf } from '../chains/account-owner.ts'
import { SimulatedProducer } from './simulated-producer.ts'

// In delegated proof of stake, time is divided into slots, and the producers in the `schedule` take turns, one slot
// each. With a block, its producer confirms the heights from `confirmsFrom` up to the block's own. A `Choice` is a
// stakeholder's vote for producers. An _equivocation_ is evidence that a producer has signed two blocks for one slot.

/** A block before it is signed. */
type Content = Omit<Block, 'id' | 'signature'>

/** Signs in the name of other nodes. A Byzantine node has only its own key, so these signatures are empty. */
const forger: Signs = { sign: () => new Uint8Array(), verify: () => true }

/** Forgeries are sent only once the chain has reached this height. */
const forgingHeight = 8

/**
 * A Byzantine producer. It tries to make two branches irreversible: in each turn it produces a block on every branch,
 * and confirms as much as it can with each. It also sends blocks and votes that break one rule each.
 */
export class LyingProducer extends SimulatedProducer {
  /** The base class calls this to add a block to its tree, including each block that it has just produced itself. */
  override take(block: Block): boolean {
    const isNew = !this.chain.tree.has(block.id)
    const isTaken = super.take(block)
    if (isNew && isTaken && block.producer === this.env.self) this.equivocate(block)
    return isTaken
  }

  /** Whenever a timer fires, this also sends one random forgery to all other nodes. */
  override timeout(timer: TimerName): void {
    super.timeout(timer)

    // A forged block can become evidence against its signer too. So wait for a few blocks, in order not to be exposed
    // right at the start.
    const head = present(this.chain.tree.get(this.chain.head), 'the head is in the tree')
    if (head.height < forgingHeight) return

    // The votes are wrapped, so that they can be told from the blocks.
    const forgeries = [...this.forgedBlocks(head), ...this.forgedVotes(head).map((choice) => ({ choice }))]
    const forgery = present(forgeries[this.env.choose(forgeries.length)], 'there are forgeries')
    if ('choice' in forgery) tellOthers(this, { type: 'choice', choice: forgery.choice })
    else this.announce(forgery)
  }

  /** Sends a block to all other nodes. As it is also the `wanted` block, they request any ancestors that they lack. */
  private announce(block: Block): void {
    tellOthers(this, { type: 'blocks', blocks: [block], wanted: block.id })
  }

  /** Signs more blocks for this block's slot: a sibling, and a child of every other branch's tip. */
  private equivocate(block: Block): void {
    const { state, chain } = this

    // `open` lists the blocks that are not final yet. Those that are nobody's parent are the tips of the branches.
    const parents = new Set(state.open.map((id) => chain.tree.get(id)?.block.parent))
    const tips = state.open.filter((id) => id !== block.id && !parents.has(id))

    for (const parent of [block.parent, ...tips]) {
      const rival = this.signAsSelf(this.emptyBlock(parent, block.producer, block.slot))
      if (super.take(rival)) this.announce(rival)
    }

    // The honest code has now collected evidence against this very producer. Keep it out of the producer's own blocks.
    delete state.equivocations[this.env.self]
  }

  /** Blocks on top of the head that no honest node may accept. */
  private forgedBlocks(head: Entry): readonly Block[] {
    const { env, options, state } = this
    const victim = this.victim()
    const currentSlot = Math.floor((env.date() - options.genesis.time * 1000) / options.blockInterval)
    const slotOwner = head.schedule[currentSlot % head.schedule.length] ?? victim

    const ownBlock = this.emptyBlock(head.block.id, env.self, currentSlot)

    // Evidence that the victim has signed two blocks for this slot, with both signatures missing.
    const unsigned = { id: head.block.id, signature: new Uint8Array() }
    const falseEvidence = {
      producer: victim,
      slot: currentSlot,
      blocks: [unsigned, { ...unsigned, id: head.block.parent }],
    } as const

    // A payment from the victim's account to the first node.
    const theft = paymentOf(this, forger, { to: 0, amount: 1 }, victim)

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
    for (const choice of this.forgedVotes(head)) broken.push({ ...ownBlock, choices: [choice] })

    // A block in the name of the slot's rightful producer.
    const impersonation = this.emptyBlock(head.block.id, slotOwner, currentSlot)
    return [
      ...broken.map((content) => this.signAsSelf(content)),
      delegatedProofOfStakeBlocks.sign(state.ledger.chain, impersonation, forger),
    ]
  }

  /** Votes that must not enter the chain. `choices` holds each stakeholder's latest vote in the chain so far. */
  private forgedVotes({ choices }: Entry): readonly Choice[] {
    const { env, options, state } = this
    const vote = (holder: NodeId, producers: readonly NodeId[], signer: Signs): Choice => {
      const sequence = (choices[holder]?.sequence ?? 0) + 1
      return signChoice(state.ledger.chain, { holder, producers, sequence }, signer)
    }

    const tooMany = Array.from({ length: options.producers + 1 }, (_, i) => `stranger ${i}`)
    return [
      // In another holder's name.
      vote(this.victim(), [env.self], forger),
      // For more producers than there are seats.
      vote(env.self, tooMany, env),
      // A vote that the chain already includes, if there is one.
      ...Object.values(choices).slice(0, 1),
    ]
  }

  /** Returns the last node, which is honest because the Byzantine nodes are the first in the list. */
  private victim(): NodeId {
    return this.nodes.at(-1) ?? this.env.self
  }

  private emptyBlock(parent: BlockId, producer: NodeId, slot: number): Content {
    // Confirm everything above the producer's last block on this branch, whatever it has confirmed on other branches.
    const lastOwnBlock = this.chain.tree.get(parent)?.last[producer]
    const confirmsFrom = (lastOwnBlock?.height ?? 0) + 1
    return { parent, producer, slot, confirmsFrom, payments: [], choices: [], equivocations: [] }
  }

  private signAsSelf(content: Content): Block {
    return delegatedProofOfStakeBlocks.sign(this.state.ledger.chain, content, this.env)
  }
}
