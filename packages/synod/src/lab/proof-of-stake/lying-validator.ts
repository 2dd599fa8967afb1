import { tellOthers } from '../../chain/index.ts'
import type { TimerName } from '../../core/index.ts'
import { branchIn, epochOf, proofOfStakeBlocks, signVote, type Block } from '../../protocols/proof-of-stake/index.ts'
import { SimulatedValidator } from './simulated-validator.ts'

/**
 * A Byzantine validator that tries to finalize two branches. It proposes two blocks in each of its slots, and votes for
 * the tip of every branch. It has only its own key.
 */
export class LyingValidator extends SimulatedValidator {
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
