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
  sharedRulesOf,
  slotTimeProblem,
  tellOthers,
  type Exchanges,
  type Payment,
} from '../../chain/index.ts'
import type { Milliseconds, NodeId, Protocol, SharedRules, TimerName, Wait } from '../../core/index.ts'
import { activate, checkActivationSlots, extendBranch } from './activation.ts'
import { onReadyRules, onRules, reportRules } from './rule-reports.ts'
import type { Block } from './block.ts'
import type { Branch } from './branch-state.ts'
import { isSigned } from './choice.ts'
import { followAddedBlocks, followBestBranch } from './head.ts'
import type { Durable, Message } from './messages.ts'
import { entryOf, type DelegatedProofOfStakeEnvironment, type Entry } from './node.ts'
import { announceReadiness, onReadiness } from './nominees.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'
import { produce } from './producing.ts'
import { isSignedReadiness } from './readiness.ts'
import { restore } from './restore.ts'
import { initialState, type DelegatedProofOfStakeState } from './state.ts'
import { castVote, onChoice, onChoicesInBlocks, resendChoices } from './voting.ts'
import { waitsOf } from './waits.ts'

/**
 * A node of a delegated proof-of-stake blockchain. It produces blocks if the stakeholders elect its name.
 *
 * Time is divided into slots, and the elected producers take turns to fill them (`producing.ts`). Each block also
 * confirms earlier ones, and a block is reported as decided once it is irreversible (`head.ts`). A stakeholder's vote
 * for producers is called a "choice" (`voting.ts`).
 */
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
    checkActivationSlots(options)
    this.env = env
    this.nodes = nodes
    this.options = options
    this.state = initialState(options)

    // The tree of blocks calls this for each new block. It returns the state of the block's branch, or undefined if the
    // block is invalid.
    const derive = (block: Block, parent: Entry): Branch | undefined =>
      this.isValid(block, parent) ? extendBranch(this, parent, block) : undefined
    this.chain = new Chain(() => this.state, { ...options, derive })
  }

  /** Whether the block's signatures are valid and it can still join the chain. The ledger checks its payments later. */
  private isValid({ payments, choices, equivocations, readiness = [] }: Block, parent: Entry): boolean {
    const { state, options, env } = this
    return (
      // A block that forks off below the last irreversible one can never be part of the chain.
      parent.height >= entryOf(this, state.irreversible).height &&
      payments.length <= options.paymentsMax &&
      payments.every((payment) => isSound(payment, env)) &&
      // Signatures cover `ledger.chain`, the ID of the genesis block, so that they are valid only on this chain.
      choices.every((choice) => isSigned(state.ledger.chain, choice, env)) &&
      readiness.every((proof) => isSignedReadiness(state.ledger.chain, proof, env)) &&
      // An equivocation is evidence that a producer has signed two blocks for one slot.
      equivocations.every((equivocation) => isEquivocation(state.ledger.chain, equivocation, env))
    )
  }

  restore(record: Durable): void {
    restore(this, record)
  }

  start(): void {
    // A chain that an earlier release has started switches to the current election rules at agreed slots. Determine
    // those slots (`activation.ts`).
    activate(this)

    // The host has forgotten the decisions from before a restart, so report them again. `followBestBranch` chooses the
    // head, and may decide further blocks. Those are reported only later, once they are durable, so the host still gets
    // all decisions in order.
    const decidedBefore = this.state.decided.length
    followBestBranch(this)
    for (let height = 1; height <= decidedBefore; height++) reportDecided(this, height)

    this.onTurn()
  }

  /** Makes this node follow the chain without signing blocks, even if it is elected. Call it before `start`. */
  abstain(): void {
    this.abstains = true
  }

  /** @internal The options that the host must store, and compare with those of its peers. */
  sharedRules(): SharedRules<Durable> {
    // The slots at which the chain switches to newer rules are left out, because a rolling restart changes them.
    // `activation.ts` stores those, and `rule-reports.ts` compares them.
    const { genesis, producers } = this.options
    const rules: SharedRules<Durable> = sharedRulesOf(this, {
      options: { 'genesis.stakes': genesis.stakes, 'genesis.schedule': genesis.schedule, producers },
      readByRestore: '`producers`',
      problem: () => slotTimeProblem(this),
    })

    // A vote can be cast before the first block. It is valid only with this `genesis` and number of `producers`. Under
    // others, the node would put it into each of its blocks, and so make them all invalid.
    return { ...rules, isBinding: (record) => record.type === 'voted' || rules.isBinding(record) }
  }

  /** @internal What the node is waiting for. The host logs a wait that lasts. */
  currentWaits(): Wait[] {
    return waitsOf(this, this.abstains)
  }

  /** Submits a payment. Returns false if it is a duplicate, is invalid, or cannot be added to the pool now. */
  pay(payment: Payment): boolean {
    return onPayment(this, payment)
  }

  /**
   * Votes for producers with this node's stake, in place of its previous vote. The vote is stored, and sent until it is
   * in the chain. Returns false if the node has no stake, names more than `options.producers`, or already has 100 votes
   * that the chain lacks.
   *
   * The winners take over only after they have shown that they run. If one of the new names is absent or misspelled,
   * the current producers stay until that node starts or the votes change. A chain that release 0.2.0 began has this
   * protection only from the slot `readyProducersFrom`.
   */
  elect(producers: readonly NodeId[]): boolean {
    return castVote(this, producers)
  }

  /** The only timer is `turn`, which fires once per slot. */
  timeout(_timer: TimerName): void {
    this.onTurn()
  }

  /** Runs at the start of each slot, or earlier if the clock was set back. */
  private onTurn(): void {
    const { env, options, chain } = this
    const elapsed = env.date() - this.startOf(0)
    const slot = Math.max(0, Math.floor(elapsed / options.blockInterval))

    // Messages may be lost, so in each slot we repeat our head, the election rules that we follow, and the payments and
    // votes that the chain lacks.
    tellOthers(this, { type: 'head', id: chain.head })
    reportRules(this)
    resendPayments(this)
    resendChoices(this)

    // A node that abstains would miss its turns, so it does not claim to be ready for them.
    if (!this.abstains) {
      announceReadiness(this)
      produce(this, slot)
    }

    // A clock that shows a time before the genesis may be corrected at any moment, so no wait is longer than a slot.
    const untilNextSlot = this.startOf(slot + 1) - env.date()
    const wait = Math.max(1, Math.min(untilNextSlot, options.blockInterval))
    env.setTimer('turn', wait, wait)
  }

  /** The wall-clock time at which the slot begins. `genesis.time` is in seconds. */
  private startOf(slot: number): Milliseconds {
    const { genesis, blockInterval } = this.options
    return genesis.time * 1000 + slot * blockInterval
  }

  receive(message: Message, from: NodeId): void {
    if (message.type === 'choice') onChoice(this, message.choice, from)
    else if (message.type === 'ready') onReadiness(this, message.readiness, from)
    else if (message.type === 'rules') onRules(this, message, from)
    else if (message.type === 'readyRules') onReadyRules(this, message, from)
    else onExchange(this, message, from)
  }

  /** Called for each block that arrives. Returns true if the block was added to the tree. */
  take(block: Block): boolean {
    const { state, env, options, chain } = this

    // Clocks differ, so accept a block up to a third of a slot early. An even earlier block is dropped without being
    // marked invalid, because it may become valid later.
    const clockTolerance = options.blockInterval / 3
    const isDue = env.date() + clockTolerance >= this.startOf(block.slot)
    if (!isDue || chain.tree.has(block.id) || !isMadeByProducer(state.ledger.chain, block, env)) return false

    // `open` lists the blocks that are not irreversible yet, and `placeBlock` appends to it.
    const openBefore = state.open.length
    if (!placeBlock(this, block)) return false

    // Blocks that arrived before this one, and were waiting for it as their parent, have been added with it.
    const added = state.open.slice(openBefore).map((id) => entryOf(this, id))
    const choices = added.flatMap((entry) => entry.block.choices)
    onChoicesInBlocks(this, choices)
    followAddedBlocks(this, added)
    return true
  }
}
