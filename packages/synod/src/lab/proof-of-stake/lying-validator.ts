// The Byzantine validators of simulated proof-of-stake runs. Each extends the honest class: `take` sees every block
// before it is added, including the validator's own, and `timeout` sees the timers that begin a slot and trigger a
// vote.

import { tellOthers } from '../../chain/index.ts'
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

  /** Votes for the tip of every branch that is not final yet. */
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

/**
 * A Byzantine validator that sends a block which breaks one rule, in place of most of its blocks and in other slots. It
 * also forges votes.
 */
export class ForgingValidator extends SimulatedValidator {
  override take(block: Block): boolean {
    const isOwnAndNew = block.producer === this.env.self && block.slot === this.state.slot
    if (!isOwnAndNew || block.parent !== this.chain.head || this.env.choose(4) === 0) return super.take(block)

    const forgeries = this.forgeriesOf(block)
    this.publish(present(forgeries[this.env.choose(forgeries.length)], 'there is a forgery'))
    return false
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)
    const last = this.state.signed.at(-1)
    if (timer !== 'vote' || last === undefined || this.env.choose(4) !== 0) return

    tellOthers(this, { type: 'vote', vote: this.inAnotherName(last) })
    this.produceOutOfTurn()
  }

  /** Sends a block in its own name, and one in the leader's. */
  private produceOutOfTurn(): void {
    const { state, chain, options, env } = this
    const leader = leaderAt(state.slot, state.ledger.chain, options)
    if (leader === undefined || leader === env.self) return

    const empty = { parent: chain.head, slot: state.slot, payments: [], votes: [], proofs: [], equivocations: [] }
    const parent = env.choose(2) === 0 ? chain.head : (chain.at(chain.ledger.height - 1) ?? chain.head)
    this.publish(this.signBlock({ ...empty, parent, producer: env.self }))
    this.publish({ ...this.signBlock({ ...empty, parent, producer: leader }), signature: forgedSignature })
  }

  /** Variants of a valid block that each have a forged signature, false evidence, or an invalid vote. */
  private forgeriesOf(block: Block): Block[] {
    const { state, env } = this
    const payment = paymentOf(this, env, { to: 0, amount: 1 })
    const seal = { id: block.id, signature: block.signature }
    const forgedSeal = { id: block.parent, signature: forgedSignature }
    const offender = { producer: env.self, slot: block.slot }

    const changes: Partial<Block>[] = [
      { payments: [...block.payments, { ...payment, signature: forgedSignature }].slice(-1) },
      { equivocations: [{ ...offender, blocks: [seal, seal] }], votes: [] },
      { equivocations: [{ ...offender, blocks: [seal, forgedSeal] }], votes: [] },
    ]

    const vote = block.votes.at(-1) ?? state.signed.at(-1)
    if (vote !== undefined) {
      const elsewhere = state.ledger.chain
      changes.push(
        { votes: [vote, vote] },
        { votes: [{ ...vote, signature: forgedSignature }] },
        ...this.misdirectedVotes(vote).map((misdirected) => ({ votes: [misdirected] })),
        { proofs: [[vote, vote]], votes: [] },
        { proofs: [[vote, { ...vote, head: elsewhere, signature: forgedSignature }]], votes: [] },
      )
    }
    return changes.map((change) => this.signBlock({ ...block, ...change }))
  }

  /** Genuine votes that the branch must not contain. They are also double votes. */
  protected misdirectedVotes(vote: Vote): Vote[] {
    const { chain } = this.state.ledger
    const ownVote = { ...vote, validator: this.env.self }
    return [
      signVote(chain, { ...ownVote, target: { epoch: vote.target.epoch, root: chain } }, this.env),
      signVote(chain, { ...ownVote, source: { epoch: vote.target.epoch - 1, root: vote.head } }, this.env),
    ]
  }

  private inAnotherName(vote: Vote): Vote {
    const validator = this.nodes[this.env.choose(this.nodes.length)] ?? vote.validator
    return { ...vote, validator, signature: forgedSignature }
  }

  private signBlock(content: Omit<Block, 'id' | 'signature'>): Block {
    return proofOfStakeBlocks.sign(this.state.ledger.chain, content, this.env)
  }

  private publish(block: Block): void {
    tellOthers(this, { type: 'blocks', blocks: [block], wanted: block.id })
  }
}

/** A surround vote gets its signer slashed, which ends its forgeries. So it comes late. */
const surroundEpoch = 20

/** A forger whose only slashable votes surround its earlier ones. */
export class SurroundingValidator extends ForgingValidator {
  override timeout(timer: TimerName): void {
    const last = this.state.signed.at(-1)
    const epoch = epochOf(this.state.slot, this.options)
    const isDue = timer === 'vote' && last !== undefined && epoch >= surroundEpoch && epoch > last.target.epoch

    if (isDue) this.surround(last, epoch)
    else super.timeout(timer)
  }

  protected override misdirectedVotes(): Vote[] {
    return []
  }

  private surround({ validator, head }: Vote, epoch: number): void {
    const { chain } = this.state.ledger
    const content = { validator, source: { epoch: 0, root: chain }, target: { epoch, root: head }, head }
    tellOthers(this, { type: 'vote', vote: signVote(chain, content, this.env) })
  }
}
