import { tellOthers, type BlockId } from '../../chain/index.ts'
import type { TimerName } from '../../core/index.ts'
import { branchIn, epochOf, proofOfStakeBlocks, signVote, type Block } from '../../protocols/proof-of-stake/index.ts'
import { SimulatedValidator } from './simulated-validator.ts'

// A Byzantine validator of simulated proof-of-stake runs. It overrides two methods of the honest class:
// - `take` gets every block, including the validator's own, and returns whether it was added to the tree.
// - `timeout` gets the timer `slot`, which begins a slot, and the timer `vote`, at which an honest validator votes.
//
// In a validator's state, `open` lists the blocks that are not final yet. A validator loses its stake (is "slashed") if
// a block includes evidence against it: two conflicting votes (`proofs`), or two blocks for one slot (`equivocations`).

/** The ID of the genesis block. Each signature covers it, and so is valid only on this blockchain. */
export function genesisIdOf({ state }: SimulatedValidator): BlockId {
  return state.ledger.chain
}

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
    const other = proofOfStakeBlocks.sign(genesisIdOf(this), empty, this.env)

    // If the first block was empty too, the two are identical.
    if (other.id === block.id || !super.take(other)) return
    tellOthers(this, { type: 'blocks', blocks: [other], wanted: other.id })
  }

  override timeout(timer: TimerName): void {
    this.dropOwnEvidence()
    super.timeout(timer)
    // `awaitsCheckpoint` means that the validator was offline for too long to know which chain is the true one.
    if (timer === 'vote' && !this.state.awaitsCheckpoint) this.voteForAll()
  }

  /** Keeps the evidence against this validator out of its own blocks. */
  private dropOwnEvidence(): void {
    const { state, env } = this
    delete state.proofs[env.self]
    delete state.equivocations[env.self]
  }

  /** Votes for the tip of every branch that is not final yet. */
  private voteForAll(): void {
    const { state, chain, options, env } = this
    const epoch = epochOf(state.slot, options)
    const parents = new Set(state.open.map((id) => chain.tree.get(id)?.block.parent))

    for (const head of state.open) {
      // A tip is a block that is not the parent of another.
      const entry = chain.tree.get(head)
      if (entry === undefined || parents.has(head)) continue

      // Slots are grouped into epochs, and an epoch's checkpoint is the block at which it begins. A vote links two
      // checkpoints. As in an honest vote, the `source` is the latest one that is "justified" (has the votes of two
      // thirds of the stake), and the `target` is that of the current epoch.
      //
      // `branchIn` advances the branch to this epoch. Its `checkpoints` are those of the previous epoch and this one.
      const { checkpoints, justified, finalized } = branchIn(epoch, entry, head, options)
      const [, target] = checkpoints
      const source = justified.at(-1) ?? finalized
      const leadsToCurrentEpoch = source.epoch < target.epoch && target.epoch === epoch
      if (!leadsToCurrentEpoch) continue

      const vote = signVote(genesisIdOf(this), { validator: env.self, source, target, head }, env)
      tellOthers(this, { type: 'vote', vote })
    }
  }
}
