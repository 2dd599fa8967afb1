import { tellOthers } from '../../chain/index.ts'
import { present, type TimerName } from '../../core/index.ts'
import {
  epochOf,
  leaderAt,
  proofOfStakeBlocks,
  signVote,
  type Block,
  type Vote,
} from '../../protocols/proof-of-stake/index.ts'
import { paymentOf } from '../chains/account-owner.ts'
import { genesisIdOf } from './lying-validator.ts'
import { SimulatedValidator } from './simulated-validator.ts'

// Byzantine validators that send invalid blocks and votes. They override two methods of the honest class:
// - `take` gets every block, including the validator's own, and returns whether it was added to the tree.
// - `timeout` gets the timer `slot`, which begins a slot, and the timer `vote`, at which an honest validator votes.
//
// Time is divided into slots, each with one leader that may produce a block, and slots are grouped into epochs. A vote
// names the voter's `head`, and links two checkpoints, its `source` and its `target`. A checkpoint is an epoch and a
// block's ID (`root`).
//
// `state.signed` lists a validator's own votes. A validator loses its stake (is "slashed") if a block includes evidence
// against it: two conflicting votes (`proofs`), or two blocks for one slot (`equivocations`).

/** No real signature has this length, so the checks can recognize a forgery. */
export const forgedSignature: Uint8Array = new Uint8Array(3)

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
    // A correctly signed payment from this validator to the node with index 0.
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

  /** Sends the block to all others. `wanted` makes a receiver that cannot connect it ask for its ancestors. */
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
