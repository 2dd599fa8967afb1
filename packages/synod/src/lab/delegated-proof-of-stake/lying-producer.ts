import { tellOthers, type BlockId } from '../../chain/index.ts'
import { delegatedProofOfStakeBlocks, type Block } from '../../protocols/delegated-proof-of-stake/index.ts'
import { SimulatedProducer } from './simulated-producer.ts'

/**
 * A Byzantine producer that tries to make two branches irreversible. In each turn it produces a block on every branch,
 * and confirms as much as it can with each.
 */
export class LyingProducer extends SimulatedProducer {
  override take(block: Block): boolean {
    const isNew = !this.chain.tree.has(block.id)
    const isTaken = super.take(block)
    if (isNew && isTaken && block.producer === this.env.self) this.equivocate(block)
    return isTaken
  }

  private equivocate(block: Block): void {
    const { state, chain } = this
    const parents = new Set(state.open.map((id) => chain.tree.get(id)?.block.parent))
    const tips = state.open.filter((id) => id !== block.id && !parents.has(id))
    for (const parent of [block.parent, ...tips]) this.buildOn(parent, block)
    // Keep the evidence against this producer out of its own blocks.
    delete state.equivocations[this.env.self]
  }

  private buildOn(parent: BlockId, { producer, slot }: Block): void {
    const { state, chain, env } = this
    const confirmsFrom = (chain.tree.get(parent)?.last[producer]?.height ?? 0) + 1
    const content = { parent, producer, slot, confirmsFrom, payments: [], choices: [], equivocations: [] }
    const other = delegatedProofOfStakeBlocks.sign(state.ledger.chain, content, env)
    if (super.take(other)) tellOthers(this, { type: 'blocks', blocks: [other], wanted: other.id })
  }
}
