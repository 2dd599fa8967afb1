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
import { beginningOf, epochOf, leaderAt, slotAt } from './duties.ts'
import { follow } from './head.ts'
import type { Durable, Message } from './messages.ts'
import type { ProofOfStakeOptions } from './options.ts'
import { produce } from './producing.ts'
import { initialState, type ProofOfStakeState } from './state.ts'
import type { ProofOfStakeEnvironment, Validator } from './validator.ts'
import { isSigned } from './vote.ts'
import { forgetOldVotes, acceptVote, isKnown, onVote, recordVote, vote } from './voting.ts'

/** A slot has three parts: the leader's block, the votes, and time for both to arrive. */
const parts = 3

/** A node of a proof-of-stake blockchain. It acts as a validator if its name has a stake in the genesis. */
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

  /** `nodes` lists this node's peers, and may include the node itself. */
  constructor(env: ProofOfStakeEnvironment, nodes: readonly NodeId[], options: ProofOfStakeOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options
    this.state = initialState(options)
    const derive = (block: Block, parent: TreeEntry<Block, Branch>): Branch | undefined =>
      this.isValid(block, parent) ? branchAfter(parent, block, options) : undefined
    this.chain = new Chain(() => this.state, { ...options, derive })
  }

  /** Whether the block's signatures are valid and it can still join the chain. The ledger checks its payments later. */
  private isValid({ payments, votes, proofs, equivocations }: Block, parent: TreeEntry<Block, Branch>): boolean {
    const { state, chain, options, env } = this
    const { chain: name } = state.ledger
    const finalized = chain.tree.get(state.finalized.root)
    return (
      (finalized === undefined || parent.height >= finalized.height) &&
      payments.length <= options.paymentsMax &&
      payments.every((payment) => isSound(payment, env)) &&
      [...votes, ...proofs.flat()].every((one) => isKnown(this, one) || isSigned(name, one, env)) &&
      equivocations.every((one) => isEquivocation(name, one, env))
    )
  }

  restore(record: Durable): void {
    const { state, chain, options } = this
    switch (record.type) {
      case 'block': {
        // Only validated blocks are stored. One that the ledger rejected can be forgotten, and stored a second time.
        const { block } = record
        if (chain.tree.has(block.id)) return undefined
        chain.tree.restore(block, (parent) => present(branchAfter(parent, block, options), 'a stored block is valid'))
        state.open.push(block.id)
        for (const one of block.votes) recordVote(this, one)
        return undefined
      }
      case 'decided':
        return void state.decided.push(record.id)
      case 'signed':
        recordVote(this, record.vote)
        return void state.signed.push(record.vote)
      case 'produced':
        state.produced = record.slot
        return undefined
      case 'trusted':
        state.finalized = record.checkpoint
        return undefined
      case 'caught':
        state.equivocations[record.equivocation.producer] = record.equivocation
    }
  }

  start(): void {
    const { state, env, options, chain } = this
    state.slot = slotAt(env.date(), options)
    const newest = Math.max(...state.open.map((id) => chain.tree.get(id)?.block.slot ?? 0), 0)
    const known = Math.max(epochOf(newest, options), state.finalized.epoch)
    state.awaitsCheckpoint = epochOf(state.slot, options) - known > options.absenceMax
    if (!state.awaitsCheckpoint) this.takePart()
  }

  private takePart(): void {
    const decided = this.state.decided.length
    follow(this)
    for (let height = 1; height <= decided; height++) reportDecided(this, height)
    this.onSlot()
  }

  /**
   * Supplies a finalized checkpoint that the operator trusts. A node that was offline for more than `absenceMax` epochs
   * needs one, and then follows only branches that contain it. Returns false if the node is not waiting for a
   * checkpoint, or if this one is itself more than `absenceMax` epochs old.
   */
  trust(checkpoint: Checkpoint): boolean {
    const { state, env, options } = this
    const isRecent = epochOf(state.slot, options) - checkpoint.epoch <= options.absenceMax
    if (!state.awaitsCheckpoint || !isRecent) return false
    state.finalized = checkpoint
    env.persist({ type: 'trusted', checkpoint })
    state.awaitsCheckpoint = false
    this.takePart()
    return true
  }

  /** Makes this node follow the chain without signing blocks or votes. Call it before `start`. */
  abstain(): void {
    this.abstains = true
  }

  /** Submits a payment. Returns false if it is a duplicate, is invalid, or cannot be added to the pool now. */
  pay(payment: Payment): boolean {
    return onPayment(this, payment)
  }

  timeout(timer: TimerName): void {
    if (timer === 'slot') return this.onSlot()
    if (this.hasChoice && !this.abstains) vote(this)
    tellOthers(this, { type: 'head', id: this.chain.head })
    resendPayments(this)
  }

  /** The trusted checkpoint's block may not have arrived yet. Until it does, the head is outdated. */
  private get hasChoice(): boolean {
    return this.chain.tree.has(this.state.finalized.root)
  }

  /** Runs at the start of each slot, or earlier if the clock was set back. */
  private onSlot(): void {
    const { state, env, options } = this
    const slot = slotAt(env.date(), options)
    if (slot > state.slot) {
      if (epochOf(slot, options) > epochOf(state.slot, options)) forgetOldVotes(this)
      state.slot = slot
      follow(this)
    }
    if (this.hasChoice && !this.abstains) produce(this)
    const votes = beginningOf(slot, options) + options.blockInterval / parts - env.date()
    if (votes > 0) env.setTimer('vote', votes, votes)
    const next = Math.max(1, beginningOf(slot + 1, options) - env.date())
    env.setTimer('slot', next, next)
  }

  receive(message: Message, from: NodeId): void {
    if (this.state.awaitsCheckpoint) return undefined
    return message.type === 'vote' ? onVote(this, message.vote, from) : onExchange(this, message, from)
  }

  take(block: Block): boolean {
    const { state, env, options, chain } = this
    // Clocks differ, so a block may arrive slightly before its slot. A block from the future may become valid later.
    const isDue = slotAt(env.date() + options.blockInterval / parts, options) >= block.slot
    if (!isDue || chain.tree.has(block.id)) return false
    const { chain: name } = state.ledger
    if (leaderAt(block.slot, name, options) !== block.producer || !isMadeByProducer(name, block, env)) return false
    for (const one of block.votes) acceptVote(this, one)
    if (!placeBlock(this, block)) return false
    this.boost(block)
    follow(this)
    return true
  }

  /** The first block of the current slot gets the proposer boost if it arrives before the validators vote. */
  private boost({ slot, id }: Block): void {
    const { state, env, options } = this
    const isTimely = env.date() < beginningOf(slot, options) + options.blockInterval / parts
    if (isTimely && (state.timely?.slot ?? 0) < slot) state.timely = { slot, root: id }
  }
}
