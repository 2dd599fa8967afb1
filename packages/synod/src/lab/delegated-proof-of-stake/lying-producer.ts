import { tellOthers } from '../../chain/index.ts'
import { present, type TimerName } from '../../core/index.ts'
import type { Block } from '../../protocols/delegated-proof-of-stake/index.ts'
import { emptyBlock, forgedBlocks, forgedVotes, signedBy } from './forgeries.ts'
import { SimulatedProducer } from './simulated-producer.ts'

// In delegated proof of stake, time is divided into slots, and the producers take turns, one slot each. With a block,
// its producer confirms earlier blocks of that branch. A _choice_ is a stakeholder's vote for producers. To
// _equivocate_ is to sign two blocks for one slot.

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
    const forgeries = [...forgedBlocks(this, head), ...forgedVotes(this, head).map((choice) => ({ choice }))]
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
      const rival = signedBy(this, emptyBlock(this, parent, block.producer, block.slot))
      if (super.take(rival)) this.announce(rival)
    }

    // The honest code has now collected evidence against this very producer. Keep it out of the producer's own blocks.
    delete state.equivocations[this.env.self]
  }
}
