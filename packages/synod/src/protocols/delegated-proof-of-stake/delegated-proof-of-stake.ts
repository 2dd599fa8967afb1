import {
  above,
  Chain,
  confirmableFrom,
  finalize,
  followBest,
  isEquivocation,
  isMadeByProducer,
  isSound,
  longestAboveIrreversible,
  onExchange,
  onPayment,
  placeBlock,
  reportDecided,
  resendPayments,
  tellOthers,
  type BlockId,
  type Exchanges,
  type Payment,
  type TreeEntry,
} from '../../chain/index.ts'
import {
  present,
  type Dated,
  type Decides,
  type Environment,
  type NodeId,
  type Protocol,
  type Reorganizes,
  type Signs,
  type TimerName,
} from '../../core/index.ts'
import { delegatedProofOfStakeBlocks, type Block } from './block.ts'
import { branchAfter, producerOf, type Branch } from './branch.ts'
import { isPossible, isSigned, signChoice, type Choice } from './choice.ts'
import type { Durable, Message } from './messages.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'
import { initialState, lockedHeight, type DelegatedProofOfStakeState } from './state.ts'

/** The effects that `DelegatedProofOfStake` needs from its host. It must sign with the key for the node's name. */
export type DelegatedProofOfStakeEnvironment = Environment<Message, Durable> & Decides & Reorganizes & Dated & Signs

/** A node of a delegated proof-of-stake blockchain. It produces blocks if the stakeholders elect its name. */
export class DelegatedProofOfStake
  implements Protocol<DelegatedProofOfStakeState, Message, Durable>, Exchanges<Block, Branch>
{
  state: DelegatedProofOfStakeState
  readonly env: DelegatedProofOfStakeEnvironment
  readonly nodes: readonly NodeId[]
  readonly options: DelegatedProofOfStakeOptions
  readonly chain: Chain<Block, Branch>
  /** Nodes may join while the chain runs (see `join` in `RunParticipantOptions`). */
  readonly admitsJoiners: boolean = true
  private abstains = false

  /** `nodes` lists this node's peers, and may include the node itself. */
  constructor(env: DelegatedProofOfStakeEnvironment, nodes: readonly NodeId[], options: DelegatedProofOfStakeOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options
    this.state = initialState(options)
    const derive = (block: Block, parent: TreeEntry<Block, Branch>): Branch | undefined =>
      this.isValid(block, parent) ? branchAfter(parent, block, options) : undefined
    this.chain = new Chain(() => this.state, { ...options, derive })
  }

  /** Whether the block's signatures are valid and it can still join the chain. The ledger checks its payments later. */
  private isValid({ payments, choices, equivocations }: Block, parent: TreeEntry<Block, Branch>): boolean {
    const { state, chain, options, env } = this
    return (
      parent.height >= (chain.tree.get(state.irreversible)?.height ?? 0) &&
      payments.length <= options.paymentsMax &&
      payments.every((payment) => isSound(payment, env)) &&
      choices.every((choice) => isSigned(state.ledger.chain, choice, env)) &&
      equivocations.every((one) => isEquivocation(state.ledger.chain, one, env))
    )
  }

  restore(record: Durable): void {
    const { state } = this
    switch (record.type) {
      case 'block':
        return this.restoreBlock(record.block)
      case 'decided':
        state.decided.push(record.id)
        state.irreversible = record.id
        return undefined
      case 'produced':
        return this.restoreProduced(record.block)
      case 'caught':
        state.equivocations[record.equivocation.producer] = record.equivocation
    }
  }

  private restoreBlock(block: Block): void {
    const { state, chain, options } = this
    if (chain.tree.has(block.id)) return
    chain.tree.restore(block, (parent) => present(branchAfter(parent, block, options), 'a stored block is valid'))
    state.open.push(block.id)
  }

  /**
   * Restores a block that this node produced. It may have been sent just before a power failure lost its `block`
   * record. The `produced` record is written before validation, so an invalid block only counts as signed, as it did
   * before the restart.
   */
  private restoreProduced(block: Block): void {
    this.remember(block)
    const parent = this.chain.tree.get(block.parent)
    if (parent !== undefined && branchAfter(parent, block, this.options) !== undefined) this.restoreBlock(block)
  }

  /** Records that this node signed the block. Its parent must be in the tree. */
  private remember(block: Block): void {
    const { state, chain, options } = this
    const parent = present(chain.tree.get(block.parent), 'a producer builds on a block that it knows')
    state.produced = { block, height: Math.max(state.produced.height, parent.height + 1) }
    state.locked = Math.max(lockedHeight(state), branchAfter(parent, block, options)?.proposed ?? 0)
  }

  start(): void {
    const decided = this.state.decided.length
    this.follow()
    for (let height = 1; height <= decided; height++) reportDecided(this, height)
    this.onTurn()
  }

  /** Switches to the best branch, and updates the last irreversible block. */
  private follow(): void {
    const { state, chain } = this
    followBest(this, () => this.longest())
    const { irreversible } = present(chain.tree.get(chain.head), 'the head is in the tree')
    const last = present(chain.at(irreversible), 'the chain has a block at each height')
    if (irreversible > (chain.tree.get(state.irreversible)?.height ?? 0)) state.irreversible = last
    finalize(this, state.irreversible)
  }

  private longest(): BlockId {
    const { state } = this
    const blocks = above(this, state.irreversible).map((entry) => {
      const { block, height, arrival, proposed, electedAt = 0 } = entry
      // The old producers may have shut down, so a branch that is merely longer must not undo their handover.
      const irreversible = Math.max(entry.irreversible, electedAt)
      return { id: block.id, parent: block.parent, height, arrival, proposed, irreversible }
    })
    return longestAboveIrreversible(blocks, state.irreversible)
  }

  /** Makes this node follow the chain without signing blocks, even if it is elected. Call it before `start`. */
  abstain(): void {
    this.abstains = true
  }

  /** Submits a payment. Returns false if it is a duplicate, is invalid, or cannot be added to the pool now. */
  pay(payment: Payment): boolean {
    return onPayment(this, payment)
  }

  /** Votes for producers with this node's stake. Returns false if the node has no stake or names too many. */
  elect(producers: readonly NodeId[]): boolean {
    const { state, env } = this
    const sequence = (state.choices[env.self]?.sequence ?? this.chosen(env.self)) + 1
    return this.choose(signChoice(state.ledger.chain, { holder: env.self, producers, sequence }, env), env.self)
  }

  /** The sequence number of the holder's last vote in the chain. */
  private chosen(holder: NodeId): number {
    return this.chain.tree.get(this.chain.head)?.choices[holder]?.sequence ?? 0
  }

  private choose(choice: Choice, from: NodeId): boolean {
    const { state, env, options } = this
    const { holder, sequence } = choice
    if (!((options.genesis.stakes[holder] ?? 0) > 0) || !isPossible(choice, options.producers)) return false
    const known = Math.max(state.choices[holder]?.sequence ?? 0, this.chosen(holder))
    if (sequence !== known + 1 || !isSigned(state.ledger.chain, choice, env)) return false
    state.choices[holder] = choice
    tellOthers(this, { type: 'choice', choice }, from)
    return true
  }

  timeout(_timer: TimerName): void {
    this.onTurn()
  }

  /** Runs at the start of each turn, or earlier if the clock was set back. */
  private onTurn(): void {
    const { env, options, chain } = this
    const begun = options.genesis.time * 1000
    const slot = Math.max(0, Math.floor((env.date() - begun) / options.blockInterval))
    tellOthers(this, { type: 'head', id: chain.head })
    resendPayments(this)
    if (!this.abstains) this.produce(slot)
    const next = Math.max(1, begun + (slot + 1) * options.blockInterval - env.date())
    env.setTimer('turn', next, next)
  }

  /** Produces the slot's block if it is this producer's turn, unless it already did so before a restart. */
  private produce(slot: number): void {
    const { state, env, options, chain } = this
    const parent = present(chain.tree.get(chain.head), 'the head is in the tree')
    const last = Math.max(state.produced.block.slot, parent.block.slot)
    if (slot <= last || producerOf(slot, parent) !== env.self) return
    // The fork choice has not seen our last block if it waits for the disk, or arrived after the clock was set back.
    if (parent.proposed < lockedHeight(state)) return this.publish(state.produced.block)
    // The branch may contain a block with our signature that the journal lacks, for example after a disk was replaced.
    const confirmsFrom = confirmableFrom(Math.max(state.produced.height, parent.last[env.self]?.height ?? 0))
    const payments = state.pool.payments.slice(0, options.paymentsMax)
    const choices = Object.values(state.choices).filter(({ holder, sequence }) => sequence === this.chosen(holder) + 1)
    const equivocations = Object.values(state.equivocations).filter((one) => !parent.barred.includes(one.producer))
    const own = { confirmsFrom, choices, equivocations }
    const content = { parent: chain.head, producer: env.self, slot, payments, ...own }
    const block = delegatedProofOfStakeBlocks.sign(state.ledger.chain, content, env)
    this.remember(block)
    env.persist({ type: 'produced', block })
    this.publish(block)
  }

  /** Sends the block to this node itself, so that it is broadcast only after its record is durable. */
  private publish(block: Block): void {
    const { env } = this
    env.send(env.self, { type: 'blocks', blocks: [block], wanted: block.id })
  }

  receive(message: Message, from: NodeId): void {
    if (message.type === 'choice') this.choose(message.choice, from)
    else onExchange(this, message, from)
  }

  take(block: Block): boolean {
    const { state, env, options, chain } = this
    // Clocks differ, so a block may arrive slightly before its slot. A block from the future may become valid later.
    const isDue =
      env.date() + options.blockInterval / 3 >= options.genesis.time * 1000 + block.slot * options.blockInterval
    if (!isDue || chain.tree.has(block.id) || !isMadeByProducer(state.ledger.chain, block, env)) return false
    const placed = placeBlock(this, block)
    if (placed) this.follow()
    return placed
  }
}
