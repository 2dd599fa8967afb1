import {
  Chain,
  isEquivocation,
  isMadeByProducer,
  isSound,
  onExchange,
  onPayment,
  placeBlock,
  reportDecided,
  resendPayments,
  tellOthers,
  type Checkpoint,
  type Exchanges,
  type Payment,
  type TreeEntry,
} from '../../chain/index.ts'
import { present, type NodeId, type Protocol, type TimerName } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchAfter, type Branch } from './branch.ts'
import { narrowCandidates } from './candidates.ts'
import { confirmBySignatures, confirmByTimer, noteBlockTime } from './clock.ts'
import { beginningOf, epochOf, leaderAt, slotAt } from './duties.ts'
import { dropDeadBranches, dropFutureBlocks, updateHead } from './head.ts'
import type { Durable, Message } from './messages.ts'
import { checkProofOfStakeOptions, type ProofOfStakeOptions } from './options.ts'
import { produce, recordProduced } from './producing.ts'
import { initialState, type ProofOfStakeState } from './state.ts'
import { isTrustworthy, resumeFromCheckpoint, wasAwayTooLong } from './trust.ts'
import { hasFinalizedBlock, type ProofOfStakeEnvironment, type Validator } from './validator.ts'
import { isSigned } from './vote.ts'
import { acceptVote, forgetOldVotes, isKnown, onVote, recordVote } from './received-votes.ts'
import { restoreSigned, vote } from './voting.ts'

/** A slot has three parts: the leader's block, the votes, and time for both to arrive. */
const partsPerSlot = 3

/**
 * A node of a proof-of-stake blockchain. It acts as a validator if its name has a stake in the genesis.
 *
 * Time is divided into slots, and slots are grouped into epochs. In each slot, one validator produces a block
 * (`producing.ts`). Each validator votes once per epoch (`voting.ts`). The votes select the head (`head.ts`), and
 * finalize checkpoints (`branch.ts`). A block is reported as decided once it is final.
 *
 * The head is the last block of the branch that the node follows. A checkpoint is the block at which an epoch begins.
 * `this.chain` manages the tree of all known blocks, whereas `state.ledger.chain` is an ID: that of the genesis block.
 *
 * A node that was offline for long cannot tell the true chain from a forged one. It then does nothing but wait
 * (`state.awaitsCheckpoint`) until its operator passes a recent checkpoint to `trust`.
 */
export class ProofOfStake
  implements Protocol<ProofOfStakeState, Message, Durable>, Validator, Exchanges<Block, Branch>
{
  state: ProofOfStakeState
  readonly env: ProofOfStakeEnvironment
  readonly nodes: readonly NodeId[]
  readonly options: ProofOfStakeOptions
  readonly chain: Chain<Block, Branch>
  /** Nodes may join while the chain runs (see `join` in `RunParticipantOptions`). */
  readonly admitsJoiners: boolean = true
  private abstains = false

  /** `nodes` lists this node's peers, and may include the node itself. Throws `TypeError` for invalid options. */
  constructor(env: ProofOfStakeEnvironment, nodes: readonly NodeId[], options: ProofOfStakeOptions) {
    checkProofOfStakeOptions(options)
    this.env = env
    this.nodes = nodes
    this.options = options
    this.state = initialState(options)

    // The tree calls this for each new block, to compute the state of its branch. Undefined marks it as invalid.
    const derive = (block: Block, parent: TreeEntry<Block, Branch>): Branch | undefined =>
      this.isValid(block, parent) ? branchAfter(parent, block, options) : undefined
    this.chain = new Chain(() => this.state, { ...options, derive })
  }

  /** Whether the block's signatures are valid and it can still join the chain. The ledger checks its payments later. */
  private isValid({ payments, votes, proofs, equivocations }: Block, parent: TreeEntry<Block, Branch>): boolean {
    const { state, options, env } = this
    // Signatures cover the chain's ID, so that they are valid on no other chain.
    const { chain: chainId } = state.ledger
    return (
      // A block that forks off below the last decided one can never be part of the chain.
      parent.height >= state.decided.length &&
      payments.length <= options.paymentsMax &&
      payments.every((payment) => isSound(payment, env)) &&
      // A proof is a pair of conflicting votes, which gets their validator slashed. All votes need a valid signature,
      // but one that the node already knows has been verified before.
      [...votes, ...proofs.flat()].every((cast) => isKnown(this, cast) || isSigned(chainId, cast, env)) &&
      // An equivocation is evidence that a producer has signed two blocks for one slot.
      equivocations.every((equivocation) => isEquivocation(chainId, equivocation, env))
    )
  }

  restore(record: Durable): void {
    const { state } = this
    switch (record.type) {
      case 'block':
        this.restoreBlock(record.block)
        return
      case 'decided':
        state.decided.push(record.id)
        return
      // This node has cast a vote.
      case 'signed':
        restoreSigned(this, record.vote)
        return
      case 'produced':
        recordProduced(this, record.slot)
        return
      case 'trusted':
        state.finalized = record.checkpoint
        return
      // This node has found evidence that a producer signed two blocks for one slot.
      case 'caught':
        state.equivocations[record.equivocation.producer] = record.equivocation
    }
  }

  private restoreBlock(block: Block): void {
    const { state, chain, options } = this
    // The journal can have a block twice: if the ledger rejects its payments, the node may forget the block, and store
    // it again when it arrives a second time.
    if (chain.tree.has(block.id)) return

    // The signatures were verified before the block was stored, so only the state of its branch is computed.
    chain.tree.restore(block, (parent) => present(branchAfter(parent, block, options), 'a stored block is valid'))
    // `open` lists the blocks that are not final yet. If this one turns out to be final, `start` takes it out again.
    state.open.push(block.id)
    noteBlockTime(this, block)
    for (const included of block.votes) recordVote(this, included)
  }

  start(): void {
    const { state, env, options } = this
    state.slot = slotAt(env.date(), options)
    dropDeadBranches(this)
    // Resume from the stored checkpoint, or from the last decided block if that is later.
    resumeFromCheckpoint(this, state.finalized)

    state.awaitsCheckpoint = wasAwayTooLong(this)
    if (state.awaitsCheckpoint) this.setSlotTimer()
    else this.takePart()
  }

  /** Begins normal operation, at startup or once the node has a trusted checkpoint. */
  private takePart(): void {
    const decidedBefore = this.state.decided.length
    this.state.awaitsCheckpoint = false

    this.checkClock()

    // The host has forgotten the decisions from before a restart, so report them again. `updateHead` may decide further
    // blocks. Those are reported only later, once they are durable, so the host still gets all decisions in order.
    updateHead(this)
    for (let height = 1; height <= decidedBefore; height++) reportDecided(this, height)

    this.onSlot()
  }

  /**
   * Supplies a finalized checkpoint that the operator trusts. A node that was offline for more than `absenceMax` epochs
   * needs one, and then follows only branches that contain it. Take `state.finalized` from a node that kept running. If
   * all nodes were stopped, take the latest among theirs.
   *
   * Until the checkpoint's block has arrived, another call replaces it, so a typing error can be corrected. Returns
   * false if the node needs no checkpoint, or if this one is malformed, in the future, or conflicts with a final block.
   */
  trust(checkpoint: Checkpoint): boolean {
    const { state, env } = this
    if (this.hasCurrentChain || !isTrustworthy(this, checkpoint)) return false

    resumeFromCheckpoint(this, checkpoint)
    env.persist({ type: 'trusted', checkpoint })

    // If the node is no longer waiting, this call corrects an earlier checkpoint whose block has not arrived.
    if (state.awaitsCheckpoint) this.takePart()
    else updateHead(this)
    return true
  }

  /** Makes this node follow the chain without signing blocks or votes. Call it before `start`. */
  abstain(): void {
    this.abstains = true
  }

  /** Submits a payment. Returns false if it is a duplicate, is invalid, or cannot be added to the pool now. */
  pay(payment: Payment): boolean {
    return this.hasCurrentChain && onPayment(this, payment)
  }

  /** The timer `slot` fires when a slot begins. The only other timer, `vote`, fires a third of a slot later. */
  timeout(timer: TimerName): void {
    if (timer !== 'slot') this.onVotingTime()
    else if (this.state.awaitsCheckpoint) this.onSlotWhileWaiting()
    else this.onSlot()
  }

  private onVotingTime(): void {
    if (this.hasCurrentChain && !this.abstains) vote(this)

    // Messages may be lost, so every node repeats its head and its pending payments once per slot.
    tellOthers(this, { type: 'head', id: this.chain.head })
    resendPayments(this)
  }

  /** False while the node waits for a trusted checkpoint, or for the block that the checkpoint names. */
  private get hasCurrentChain(): boolean {
    return !this.state.awaitsCheckpoint && hasFinalizedBlock(this)
  }

  /**
   * Runs in each slot while the node awaits a checkpoint. If the node's clock was ahead when it started, the node only
   * seemed to have been offline for long. So whenever the clock has been set back, check again.
   */
  private onSlotWhileWaiting(): void {
    const { state, env, options } = this
    const previousSlot = state.slot
    state.slot = slotAt(env.date(), options)

    if (state.slot < previousSlot && !wasAwayTooLong(this)) this.takePart()
    else this.setSlotTimer()
  }

  /** Runs at the start of each slot, or earlier if the clock was set back. */
  private onSlot(): void {
    const { state, env, options } = this
    const previousSlot = state.slot
    const slot = slotAt(env.date(), options)
    state.slot = slot

    // A slot's worth of time has passed on our timer, which is evidence that the clock is right to have advanced.
    if (slot > previousSlot) confirmByTimer(this)
    this.checkClock()
    updateHead(this)

    // When an epoch begins, discard the votes and the old blocks that the node no longer needs to look at.
    if (epochOf(slot, options) > epochOf(previousSlot, options)) {
      forgetOldVotes(this)
      narrowCandidates(this)
    }

    if (this.hasCurrentChain && !this.abstains) produce(this)

    // A busy node may get here after the time for its vote. The timer must still fire, so the wait is at least 1 ms.
    const untilVote = Math.max(1, beginningOf(slot, options) + options.blockInterval / partsPerSlot - env.date())
    env.setTimer('vote', untilVote, untilVote)
    this.setSlotTimer()
  }

  /**
   * The wall clock may be wrong, so the node tracks which slot has certainly begun (`clock.ts`). This updates that
   * slot, and undoes whatever the node accepted while its clock was ahead.
   */
  private checkClock(): void {
    confirmBySignatures(this)
    dropFutureBlocks(this)

    // `timely` is the block that has extra weight for arriving on time, and loses it if its slot is now in the future.
    // A block may arrive slightly before its slot, so the next slot does not count as the future.
    const { state } = this
    if (state.timely !== undefined && state.timely.slot > state.slot + 1) state.timely = undefined
  }

  private setSlotTimer(): void {
    const { state, env, options } = this
    const untilNext = beginningOf(state.slot + 1, options) - env.date()
    // Wait no longer than one slot. A clock that shows a time long before the genesis may be corrected at any moment.
    const delay = Math.max(1, Math.min(untilNext, options.blockInterval))
    env.setTimer('slot', delay, delay)
  }

  receive(message: Message, from: NodeId): void {
    if (this.state.awaitsCheckpoint) return

    if (message.type === 'vote') onVote(this, message.vote, from)
    else onExchange(this, message, from)
  }

  /** Called for each block that arrives. Returns true if the block was added to the tree. */
  take(block: Block): boolean {
    const { state, env, options, chain } = this
    // Clocks differ, so accept a block up to a third of a slot early. An even earlier block is dropped without being
    // marked invalid, because it may become valid later.
    const isDue = slotAt(env.date() + options.blockInterval / partsPerSlot, options) >= block.slot
    if (!isDue || chain.tree.has(block.id)) return false

    const { chain: chainId } = state.ledger
    if (leaderAt(block.slot, chainId, options) !== block.producer || !isMadeByProducer(chainId, block, env))
      return false

    // The block is authentic, so its slot is evidence of the current time. Its votes count too, even if `placeBlock`
    // then cannot add it to the tree.
    noteBlockTime(this, block)
    for (const included of block.votes) acceptVote(this, included)
    if (!placeBlock(this, block)) return false

    this.boostIfTimely(block)
    updateHead(this)
    return true
  }

  /**
   * A block that arrives before the validators of its slot vote gets the "proposer boost": extra weight in the choice
   * of the head. `state.timely` records that block. Only the first such block of a slot is boosted.
   */
  private boostIfTimely({ slot, id }: Block): void {
    const { state, env, options } = this
    const isTimely = env.date() < beginningOf(slot, options) + options.blockInterval / partsPerSlot
    const isFirstOfSlot = (state.timely?.slot ?? 0) < slot
    if (isTimely && isFirstOfSlot) state.timely = { slot, root: id }
  }
}
