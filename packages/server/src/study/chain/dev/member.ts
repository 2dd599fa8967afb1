import { present } from 'synod/internal/core'
import type { NodeId } from 'synod/internal/core'
import { paymentId } from 'synod/internal/chain'
import type { BlockId, ChainBlock, Payment } from 'synod/internal/chain'
import { DelegatedProofOfStake } from 'synod/internal/protocols/delegated-proof-of-stake'
import { ProofOfStake } from 'synod/internal/protocols/proof-of-stake'
import type { RunningParticipant } from 'synod/internal/runtime'
import type { ChainEngine, ChainNode, ChainSettings, MemberSettings } from './engines.ts'

/** A payment expires after this many blocks. */
export const lifetime = 100

/** A member's chain was replaced from some height on. */
export interface Reorganization {
  readonly member: NodeId
  /** Block heights, in the order in which they were undone and applied. */
  readonly undone: readonly number[]
  readonly redone: readonly number[]
}

/** The producers of a DPoS chain. `next` has been elected, and takes over once the election is irreversible. */
export interface Schedule {
  readonly current: readonly NodeId[]
  readonly next: readonly NodeId[] | undefined
}

/** What a node reports to the session, which prints it. */
export interface MemberEvents {
  /** The node has read these blocks from its disk. */
  restored(blocks: readonly BlockId[]): void
  /** The node has added a block to its chain. */
  found(member: NodeId, height: number, block: ChainBlock): void
  reorganized(change: Reorganization): void
}

/**
 * One node of `synod chain dev`. It runs in this process, with its own directory and port. This class watches the
 * node's chain, and reports new blocks and reorganizations to the session.
 */
export class ChainMember {
  readonly id: NodeId
  /** The block IDs of its chain as last reported, from height 1 on. */
  private readonly known: BlockId[] = []
  private readonly events: MemberEvents
  private protocol: ChainNode | undefined
  private participant: RunningParticipant<ChainNode> | undefined
  /** The height up to which its chain is final. */
  decided = 0
  /** The height of its chain at the start of this process. */
  restored = 0
  /** The chain may have changed above this height since the last report. `Infinity` means that it has not changed. */
  private changedAfter = Infinity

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
      begin: (protocol: ChainNode, records: readonly unknown[]) => {
        this.protocol = protocol
        // A new node may get its first blocks as it starts, from peers that were admitted earlier.
        if (records.length === 0) return

        // Some protocols select their chain when they start, just after this call. Restored blocks are not reported.
        queueMicrotask(() => {
          this.known.push(...protocol.state.applied.map(({ id }) => id))
          this.restored = this.known.length
          this.events.restored(this.known)
        })
      },
      adopts: (kept: number) => this.noteChange(kept),
      decides: (height: number) => {
        this.decided = Math.max(this.decided, height)
      },
    }

    this.participant = await engine.start(chain, { ...settings, node: this.id, observer })
  }

  get hasStarted(): boolean {
    return this.protocol !== undefined
  }

  /** Whether the node is connected. A payment submitted earlier would stay on this node until it produces a block. */
  get runs(): boolean {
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
    return branch && { current: branch.schedule, next: branch.next?.schedule }
  }

  /** Whether this node adds blocks to its own chain: as a validator, as a scheduled producer, or as any miner does. */
  get produces(): boolean {
    const { node } = this
    if (node instanceof ProofOfStake) return Object.hasOwn(node.options.genesis.stakes, this.id)
    return this.schedule()?.current.includes(this.id) ?? true
  }

  /** Votes with this node's stake. Returns false if the vote is rejected. */
  elect(producers: readonly NodeId[]): boolean {
    return this.participant?.call((node) => node instanceof DelegatedProofOfStake && node.elect(producers)) === true
  }

  /**
   * Finds the pending or confirmed payment with the same sender and sequence number, which may be a rival of this one.
   */
  paymentOf({ from, sequence }: Payment): Payment | undefined {
    const { state, chain } = this.node
    const matches = (payment: Payment): boolean => payment.from === from && payment.sequence === sequence

    const isConfirmed = chain.ledger.account(from).sequence >= sequence
    if (!isConfirmed) return state.pool.payments.find(matches)

    // After a long partition, the payment may be far below the head.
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

  /** Notes that the chain has changed above this height. The changes caused by one message get one report. */
  private noteChange(kept: number): void {
    if (this.changedAfter === Infinity) queueMicrotask(() => this.reportChanges())
    this.changedAfter = Math.min(this.changedAfter, kept)
  }

  private reportChanges(): void {
    const { applied } = this.node.state

    // Find the height up to which the chain is unchanged. At startup a node reports its whole chain as changed.
    let kept = Math.min(this.changedAfter, this.known.length)
    this.changedAfter = Infinity
    while (kept < applied.length && applied[kept]?.id === this.known[kept]) kept++

    const undone = this.known.splice(kept).map((_, i) => kept + 1 + i)
    const redone = applied.slice(kept).map(({ id }, i) => ({ id, height: kept + 1 + i, block: this.block(id) }))
    for (const { id } of redone) this.known.push(id)

    if (undone.length > 0)
      this.events.reorganized({
        member: this.id,
        undone: undone.toReversed(),
        redone: redone.map(({ height }) => height),
      })

    for (const { height, block } of redone) {
      if (block !== undefined) this.events.found(this.id, height, block)
    }
  }

  async close(): Promise<void> {
    const { participant } = this
    this.participant = undefined
    await participant?.close()
  }
}
