import { present } from 'synod/internal/core'
import type { NodeId } from 'synod/internal/core'
import { paymentId } from 'synod/internal/chain'
import type { BlockId, ChainBlock, Payment } from 'synod/internal/chain'
import { DelegatedProofOfStake } from 'synod/internal/protocols/delegated-proof-of-stake'
import { ProofOfStake } from 'synod/internal/protocols/proof-of-stake'
import type { RunningParticipant } from 'synod/internal/runtime'
import { ChainChanges } from './chain-changes.ts'
import type { ChainEngine, ChainNode, ChainSettings, MemberSettings } from './engines.ts'

/** A node has switched to another branch: it has undone its latest blocks, and applied others in their place. */
export interface Reorganization {
  readonly member: NodeId
  /** The heights of the blocks that were undone, from the top down. */
  readonly undone: readonly number[]
  /** The heights of the blocks that were applied in their place, from the bottom up. */
  readonly redone: readonly number[]
}

/** The producers under delegated proof of stake (DPoS), who take turns in making blocks. */
export interface Schedule {
  readonly current: readonly NodeId[]
  /** The winners of the vote, who are elected once they have shown that they run. */
  readonly nominated: readonly NodeId[] | undefined
  /** Producers who have been elected, and who take over once that election is irreversible. */
  readonly next: readonly NodeId[] | undefined
}

/** What a node reports, so that it can be printed. */
export interface MemberEvents {
  /** The node has read these blocks from its disk. */
  restored(blocks: readonly BlockId[]): void
  /** The node has added a block to its chain. */
  found(member: NodeId, height: number, block: ChainBlock): void
  reorganized(change: Reorganization): void
}

/**
 * One node of `synod chain dev`. It runs in this process, with its own directory and port, and reports new blocks and
 * reorganizations to `events`. In the protocol's state, `applied` is the node's chain from height 1 on.
 */
export class ChainMember {
  readonly id: NodeId
  private readonly changes = new ChainChanges()
  private readonly events: MemberEvents
  /** The protocol's instance, which `node` returns for reading its state. Undefined until the node starts. */
  private protocol: ChainNode | undefined
  /** The runtime around the protocol. Anything that changes the protocol's state must go through its `call`. */
  private participant: RunningParticipant<ChainNode> | undefined
  /** The height up to which its chain is final. */
  decidedHeight = 0
  /** The height of the chain that it has read from its disk. */
  restoredHeight = 0

  constructor(id: NodeId, events: MemberEvents) {
    this.id = id
    this.events = events
  }

  async start(
    engine: ChainEngine,
    chain: ChainSettings,
    settings: Omit<MemberSettings, 'node' | 'observer'>,
  ): Promise<void> {
    const observer = {
      // The protocol has been created, and has restored these records from its disk.
      begin: (protocol: ChainNode, records: readonly unknown[]) => {
        this.protocol = protocol
        // A new node has no records. It may get blocks from its peers at once, and those must not count as restored.
        const hasStoredChain = records.length > 0
        // Some protocols select their chain only when they start, just after this call, so look in a microtask.
        if (hasStoredChain) queueMicrotask(() => this.noteRestoredChain(protocol))
      },
      // The chain has changed above the height `kept`.
      adopts: (kept: number) => {
        // One message may cause several changes, so the report is put off to a microtask, and covers all of them.
        if (!this.changes.hasPending) queueMicrotask(() => this.reportChanges())
        this.changes.noteChangeAbove(kept)
      },
      // The block at this height has become final.
      decides: (height: number) => {
        this.decidedHeight = Math.max(this.decidedHeight, height)
      },
    }

    this.participant = await engine.start(chain, { ...settings, node: this.id, observer })
  }

  private noteRestoredChain(protocol: ChainNode): void {
    const blocks = this.changes.restore(protocol.state.applied)
    this.restoredHeight = blocks.length
    this.events.restored(blocks)
  }

  private reportChanges(): void {
    const { undone, added } = this.changes.takeDifference(this.node.state.applied)
    if (undone.length > 0)
      this.events.reorganized({ member: this.id, undone, redone: added.map(({ height }) => height) })

    for (const { id, height } of added) {
      const block = this.block(id)
      if (block !== undefined) this.events.found(this.id, height, block)
    }
  }

  get hasStarted(): boolean {
    return this.protocol !== undefined
  }

  /**
   * Until this is true, a submitted payment would not reach the peers, and would wait for this node's own next block.
   */
  get isConnected(): boolean {
    return this.hasStarted && this.participant?.isConnected === true
  }

  get node(): ChainNode {
    return present(this.protocol, `${this.id} has started`)
  }

  get height(): number {
    return this.node.state.applied.length
  }

  /** Returns false if the payment is already known, is invalid, or cannot be accepted now. */
  pay(payment: Payment): boolean {
    return this.participant?.call((node) => node.pay(payment)) === true
  }

  /** The schedule after a block, by default after the head. Returns undefined unless the chain is DPoS. */
  schedule(block?: BlockId): Schedule | undefined {
    const { node } = this
    if (!(node instanceof DelegatedProofOfStake)) return undefined

    const branch = node.chain.tree.get(block ?? node.chain.head)
    return branch && { current: branch.schedule, nominated: branch.nominated, next: branch.next?.schedule }
  }

  /** Whether this node makes blocks itself. */
  get produces(): boolean {
    const { node } = this
    // Under proof of stake, only those with stake do.
    if (node instanceof ProofOfStake) return Object.hasOwn(node.options.genesis.stakes, this.id)

    // Under DPoS, the scheduled producers do. Proof of work has no schedule, and every node mines.
    const schedule = this.schedule()
    return schedule === undefined || schedule.current.includes(this.id)
  }

  /** Votes with this node's stake. Returns false if the vote is rejected. */
  elect(producers: readonly NodeId[]): boolean {
    return this.participant?.call((node) => node instanceof DelegatedProofOfStake && node.elect(producers)) === true
  }

  /**
   * Each account numbers its payments, and a chain accepts only one payment with each number. This finds the pending or
   * confirmed payment with the given one's sender and number. It is the same payment, or a rival in a double spend.
   */
  paymentOf({ from, sequence }: Payment): Payment | undefined {
    const { state, chain } = this.node
    const matches = (payment: Payment): boolean => payment.from === from && payment.sequence === sequence

    const isConfirmed = chain.ledger.account(from).sequence >= sequence
    if (!isConfirmed) return state.pool.payments.find(matches)

    // Search the whole chain, from the newest block. After a long partition, the payment may be far down.
    const found = state.applied.findLast(({ id }) => this.block(id)?.payments.some(matches) === true)
    return found && this.block(found.id)?.payments.find(matches)
  }

  /** Whether this very payment is pending or confirmed at the node. */
  has(payment: Payment): boolean {
    const found = this.paymentOf(payment)
    return found !== undefined && paymentId(found) === paymentId(payment)
  }

  /** Returns undefined if the block is final and the node has dropped it. */
  private block(id: BlockId): ChainBlock | undefined {
    return this.node.state.tree.entries[id]?.block
  }

  async close(): Promise<void> {
    const { participant } = this
    this.participant = undefined
    await participant?.close()
  }
}
