// The Byzantine validators of simulated proof-of-stake runs. Each extends the honest class, and overrides two methods:
// - `take` gets every block, including the validator's own, and returns whether it was added to the tree.
// - `timeout` gets the timer `slot`, which begins a slot, and the timer `vote`, at which an honest validator votes.
//
// In a validator's state, `open` lists the blocks that are not final yet, and `signed` its own votes. A validator loses
// its stake (is "slashed") if a block includes evidence against it: two conflicting votes (`proofs`), or two blocks for
// one slot (`equivocations`).

import { tellOthers, type BlockId } from '../../chain/index.ts'
import { present, type TimerName } from '../../core/index.ts'
import {
  branchIn,
  epochOf,
  leaderAt,
  proofOfStakeBlocks,
  signVote,
  type Block,
  type Vote,
} from '../../protocols/proof-of-stake/index.ts'
import { paymentOf } from '../chains/account-owner.ts'
import { SimulatedValidator } from './simulated-validator.ts'

/** No real signature has this length, so the checks can recognize a forgery. */
export const forgedSignature: Uint8Array = new Uint8Array(3)

/** The ID of the genesis block. Each signature covers it, and so is valid only on this blockchain. */
function genesisIdOf({ state }: SimulatedValidator): BlockId {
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

      // As in an honest vote, link the branch's latest justified checkpoint to the checkpoint of the current epoch.
      // The branch has two `checkpoints`: that of the previous epoch, and that of the current one.
      const { checkpoints, justified, finalized } = branchIn(epoch, entry, head, options)
      const [, target] = checkpoints
      const source = justified.at(-1) ?? finalized
      if (source.epoch >= target.epoch || target.epoch !== epoch) continue

      const vote = signVote(genesisIdOf(this), { validator: env.self, source, target, head }, env)
      tellOthers(this, { type: 'vote', vote })
    }
  }
}

/**
 * A Byzantine validator that tests whether the others enforce the rules. It replaces three in four of its blocks by one
 * that breaks a single rule. Now and then it also forges a vote, and produces blocks in another leader's slot.
 */
export class ForgingValidator extends SimulatedValidator {
  override take(block: Block): boolean {
    const { env, state, chain } = this
    const isJustProduced = block.producer === env.self && block.slot === state.slot && block.parent === chain.head
    const isReplaced = isJustProduced && env.choose(4) !== 0
    if (!isReplaced) return super.take(block)

    // The valid block is dropped, and the others get a forgery in its place.
    const forgeries = this.forgeriesOf(block)
    this.publish(present(forgeries[env.choose(forgeries.length)], 'there is a forgery'))
    return false
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)
    const last = this.state.signed.at(-1)
    if (timer !== 'vote' || last === undefined || this.env.choose(4) !== 0) return

    tellOthers(this, { type: 'vote', vote: this.inAnotherName(last) })
    this.produceOutOfTurn()
  }

  /** In another leader's slot, sends one block in its own name, and one in the leader's with a forged signature. */
  private produceOutOfTurn(): void {
    const { state, chain, options, env } = this
    const leader = leaderAt(state.slot, genesisIdOf(this), options)
    if (leader === undefined || leader === env.self) return

    const empty = { parent: chain.head, slot: state.slot, payments: [], votes: [], proofs: [], equivocations: [] }
    // The blocks either extend the head or compete with it.
    const parent = env.choose(2) === 0 ? chain.head : (chain.at(chain.ledger.height - 1) ?? chain.head)
    this.publish(this.signBlock({ ...empty, parent, producer: env.self }))
    this.publish({ ...this.signBlock({ ...empty, parent, producer: leader }), signature: forgedSignature })
  }

  /**
   * Variants of a valid block that each have a forged signature, false evidence, or an invalid vote. A variant with
   * evidence has no votes, so that only the evidence can make it invalid.
   */
  private forgeriesOf(block: Block): Block[] {
    const { state, env } = this
    const payment = paymentOf(this, env, { to: 0, amount: 1 })

    // A seal is a block's ID and signature. Evidence of equivocation needs two different, genuine seals.
    const seal = { id: block.id, signature: block.signature }
    const forgedSeal = { id: block.parent, signature: forgedSignature }
    const offender = { producer: env.self, slot: block.slot }

    const changes: Partial<Block>[] = [
      // The only payment has a forged signature.
      { payments: [{ ...payment, signature: forgedSignature }] },
      // The evidence shows the same block twice, or a second block that was never signed.
      { equivocations: [{ ...offender, blocks: [seal, seal] }], votes: [] },
      { equivocations: [{ ...offender, blocks: [seal, forgedSeal] }], votes: [] },
    ]

    const vote = block.votes.at(-1) ?? state.signed.at(-1)
    if (vote !== undefined) {
      const otherHead = genesisIdOf(this)
      changes.push(
        // The block has a vote twice, a vote with a forged signature, or a vote for the wrong checkpoints.
        { votes: [vote, vote] },
        { votes: [{ ...vote, signature: forgedSignature }] },
        ...this.misdirectedVotes(vote).map((misdirected) => ({ votes: [misdirected] })),
        // The evidence shows the same vote twice, or a second vote that was never signed.
        { proofs: [[vote, vote]], votes: [] },
        { proofs: [[vote, { ...vote, head: otherHead, signature: forgedSignature }]], votes: [] },
      )
    }
    return changes.map((change) => this.signBlock({ ...block, ...change }))
  }

  /**
   * Returns correctly signed votes that the branch must not contain: one with a wrong target, and one with a wrong
   * source. Each is also a second vote in its epoch, for which this validator can be slashed.
   */
  protected misdirectedVotes(vote: Vote): Vote[] {
    const genesisId = genesisIdOf(this)
    const ownVote = { ...vote, validator: this.env.self }
    return [
      signVote(genesisId, { ...ownVote, target: { epoch: vote.target.epoch, root: genesisId } }, this.env),
      signVote(genesisId, { ...ownVote, source: { epoch: vote.target.epoch - 1, root: vote.head } }, this.env),
    ]
  }

  /** Returns the vote in the name of a random validator, with a forged signature. */
  private inAnotherName(vote: Vote): Vote {
    const validator = this.nodes[this.env.choose(this.nodes.length)] ?? vote.validator
    return { ...vote, validator, signature: forgedSignature }
  }

  private signBlock(content: Omit<Block, 'id' | 'signature'>): Block {
    return proofOfStakeBlocks.sign(genesisIdOf(this), content, this.env)
  }

  private publish(block: Block): void {
    tellOthers(this, { type: 'blocks', blocks: [block], wanted: block.id })
  }
}

/** The first epoch with a surround vote. It is late, because the validator is then slashed, and can forge no more. */
const surroundEpoch = 20

/**
 * A forger that casts surround votes. Such a vote links the genesis block to the current epoch, and so encloses the
 * validator's earlier links, which is a slashable offense.
 */
export class SurroundingValidator extends ForgingValidator {
  override timeout(timer: TimerName): void {
    const last = this.state.signed.at(-1)
    const epoch = epochOf(this.state.slot, this.options)
    const isDue = timer === 'vote' && last !== undefined && epoch >= surroundEpoch && epoch > last.target.epoch

    if (isDue) this.surround(last, epoch)
    else super.timeout(timer)
  }

  /** Casts none, because they would get this validator slashed before its first surround vote. */
  protected override misdirectedVotes(): Vote[] {
    return []
  }

  private surround({ validator, head }: Vote, epoch: number): void {
    const genesisId = genesisIdOf(this)
    const content = { validator, source: { epoch: 0, root: genesisId }, target: { epoch, root: head }, head }
    tellOthers(this, { type: 'vote', vote: signVote(genesisId, content, this.env) })
  }
}
