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

type Content = Omit<Block, 'id' | 'signature'>

/** A Byzantine node has only its own key. What it claims that others have signed has an empty signature. */
const forger: Signs = { sign: () => new Uint8Array(), verify: () => true }

/** The chain's height from which forgeries are sent. */
const forgingHeight = 8

/**
 * A Byzantine producer. It tries to make two branches irreversible: in each turn it produces a block on every branch,
 * and confirms as much as it can with each. It also sends blocks and votes that break one rule each.
 */
export class LyingProducer extends SimulatedProducer {
  override take(block: Block): boolean {
    const isNew = !this.chain.tree.has(block.id)
    const isTaken = super.take(block)
    if (isNew && isTaken && block.producer === this.env.self) this.equivocate(block)
    return isTaken
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)

    // Invalid blocks are evidence too, so it waits for a few blocks before it gives itself away.
    const head = present(this.chain.tree.get(this.chain.head), 'the head is in the tree')
    if (head.height < forgingHeight) return

    const forgeries = [...this.forgedBlocks(head), ...this.forgedVotes(head).map((choice) => ({ choice }))]
    const forgery = present(forgeries[this.env.choose(forgeries.length)], 'there are forgeries')
    if ('choice' in forgery) tellOthers(this, { type: 'choice', choice: forgery.choice })
    else tellOthers(this, { type: 'blocks', blocks: [forgery], wanted: forgery.id })
  }

  /** Signs more blocks for this block's slot: a sibling, and a child of every other branch's tip. */
  private equivocate(block: Block): void {
    const { state, chain } = this
    const parents = new Set(state.open.map((id) => chain.tree.get(id)?.block.parent))
    const tips = state.open.filter((id) => id !== block.id && !parents.has(id))

    for (const parent of [block.parent, ...tips]) {
      const other = this.sign(this.emptyBlock(parent, block.producer, block.slot))
      if (super.take(other)) tellOthers(this, { type: 'blocks', blocks: [other], wanted: other.id })
    }

    // Keep the evidence against this producer out of its own blocks.
    delete state.equivocations[this.env.self]
  }

  /** Blocks on top of the head that no honest node may accept. */
  private forgedBlocks(head: Entry): readonly Block[] {
    const { env, options, state } = this
    const victim = this.victim()
    const currentSlot = Math.floor((env.date() - options.genesis.time * 1000) / options.blockInterval)
    const slotOwner = head.schedule[currentSlot % head.schedule.length] ?? victim

    const ownBlock = this.emptyBlock(head.block.id, env.self, currentSlot)
    const unsigned = { id: head.block.id, signature: new Uint8Array() }
    const falseEvidence = {
      producer: victim,
      slot: currentSlot,
      blocks: [unsigned, { ...unsigned, id: head.block.parent }],
    } as const
    const theft = paymentOf(this, forger, { to: 0, amount: 1 }, victim)

    const broken: Content[] = [
      // Out of turn.
      { ...ownBlock, slot: slotOwner === env.self ? currentSlot - 1 : currentSlot },
      // Not later than its parent.
      { ...ownBlock, slot: head.block.slot },
      // From the distant future.
      { ...ownBlock, slot: currentSlot + 1_000_000 * head.schedule.length },
      // Confirms a height twice.
      { ...ownBlock, confirmsFrom: ownBlock.confirmsFrom - 1 },
      { ...ownBlock, payments: [theft] },
      { ...ownBlock, equivocations: [falseEvidence] },
    ]
    for (const choice of this.forgedVotes(head)) broken.push({ ...ownBlock, choices: [choice] })

    const impersonation = this.emptyBlock(head.block.id, slotOwner, currentSlot)
    return [
      ...broken.map((content) => this.sign(content)),
      delegatedProofOfStakeBlocks.sign(state.ledger.chain, impersonation, forger),
    ]
  }

  /** Votes that must not enter the chain: in another's name, for too many producers, and repeated. */
  private forgedVotes({ choices }: Entry): readonly Choice[] {
    const { env, options, state } = this
    const vote = (holder: NodeId, producers: readonly NodeId[], signer: Signs): Choice => {
      const sequence = (choices[holder]?.sequence ?? 0) + 1
      return signChoice(state.ledger.chain, { holder, producers, sequence }, signer)
    }

    const tooMany = Array.from({ length: options.producers + 1 }, (_, i) => `stranger ${i}`)
    return [
      vote(this.victim(), [env.self], forger),
      vote(env.self, tooMany, env),
      ...Object.values(choices).slice(0, 1),
    ]
  }

  /** An honest node: the Byzantine ones come first. */
  private victim(): NodeId {
    return this.nodes.at(-1) ?? this.env.self
  }

  private emptyBlock(parent: BlockId, producer: NodeId, slot: number): Content {
    const confirmsFrom = (this.chain.tree.get(parent)?.last[producer]?.height ?? 0) + 1
    return { parent, producer, slot, confirmsFrom, payments: [], choices: [], equivocations: [] }
  }

  private sign(content: Content): Block {
    return delegatedProofOfStakeBlocks.sign(this.state.ledger.chain, content, this.env)
  }
}
