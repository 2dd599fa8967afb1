import {
  Chain,
  onExchange,
  onPayment,
  placeBlock,
  reportDecided,
  resendPayments,
  sharedRulesOf,
  slotTimeProblem,
  tellOthers,
  type Checkpoint,
  type Exchanges,
  type Payment,
  type TreeEntry,
} from '../../chain/index.ts'
import type { NodeId, Protocol, SharedRules, TimerName, Wait } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchAfter, type Branch } from './branch.ts'
import { narrowCandidates } from './candidates.ts'
import { confirmBySignatures, confirmByTimer, noteBlockTime } from './clock.ts'
import { beginningOf, epochOf, slotAt } from './duties.ts'
import { dropDeadBranches, dropFutureBlocks, updateHead } from './head.ts'
import type { Durable, Message } from './messages.ts'
import { checkProofOfStakeOptions, type ProofOfStakeOptions } from './options.ts'
import { produce } from './producing.ts'
import { acceptVote, forgetOldVotes, onVote } from './received-votes.ts'
import { restoreRecord } from './restore.ts'
import { initialState, type ProofOfStakeState } from './state.ts'
import { isTrustworthy, resumeFromCheckpoint, wasAwayTooLong } from './trust.ts'
import { isFromSlotLeader, isValidBlock } from './validation.ts'
import { hasFinalizedBlock, type ProofOfStakeEnvironment, type Validator } from './validator.ts'
import { vote } from './voting.ts'
import { waitsOf } from './waits.ts'

/**
 * A slot is divided into thirds. With slots of 12 seconds:
 *
 *     0 s    The timer `slot` fires, and the slot's leader produces a block.
 *     4 s    The timer `vote` fires, and the validators whose turn it is vote. A block that came earlier is "timely".
 *     8 s    From now on, the next slot's block is accepted, in case its producer's clock is ahead of ours.
 */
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
      isValidBlock(this, block, parent) ? branchAfter(parent, block, options) : undefined
    this.chain = new Chain(() => this.state, { ...options, derive })
  }

  restore(record: Durable): void {
    restoreRecord(this, record)
  }

  start(): void {
    const { state, env, options } = this
    state.slot = slotAt(env.date(), options)
    // A restart has restored all stored blocks, including the branches that conflict with the decided blocks.
    dropDeadBranches(this)
    // Set the finalized checkpoint: keep the stored one, or take the last decided block if that is later.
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

  /** @internal The options that the host must store, and compare with those of its peers. */
  sharedRules(): SharedRules<Durable> {
    const { genesis, slotsPerEpoch, leakQuotient } = this.options
    return sharedRulesOf(this, {
      options: { 'genesis.stakes': genesis.stakes, slotsPerEpoch, leakQuotient },
      readByRestore: '`slotsPerEpoch` or `leakQuotient`',
      problem: () => slotTimeProblem(this),
    })
  }

  /** @internal What the node is waiting for. The host logs a wait that lasts. */
  currentWaits(): Wait[] {
    return waitsOf(this, this.abstains)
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

    // Our timer has run for a slot, so the confirmed slot may advance too (see `checkClock`).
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
   * `state.slot` comes from the wall clock, which may be wrong. So the node also tracks a "confirmed" slot, one that
   * has certainly begun (`clock.ts`). This advances it as far as the node's own last vote or the signatures of two
   * thirds of the stake show, and undoes whatever the node accepted while its clock was ahead.
   */
  private checkClock(): void {
    confirmBySignatures(this)
    dropFutureBlocks(this)

    // `timely` is the block that `boostIfTimely` has given extra weight. It loses that if its slot is in the future.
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
    // All of Synod's blockchains share the other messages, which spread blocks and payments.
    else onExchange(this, message, from)
  }

  /** `onExchange` calls this for each block that arrives. Returns true if the block was added to the tree. */
  take(block: Block): boolean {
    const { env, options, chain } = this
    // Clocks differ, so accept a block up to a third of a slot early. An even earlier block is dropped without being
    // marked invalid, because it may become valid later.
    const isDue = slotAt(env.date() + options.blockInterval / partsPerSlot, options) >= block.slot
    if (!isDue || chain.tree.has(block.id) || !isFromSlotLeader(this, block)) return false

    // The block is authentic, so its slot is evidence of the current time. Its votes count too, even if `placeBlock`
    // then cannot add it to the tree, because it is invalid or its parent has not arrived.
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
