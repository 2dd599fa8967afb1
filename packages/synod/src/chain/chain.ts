import { assert, present, Subprotocol } from '../core/index.ts'
import {
  BlockTree,
  initialTree,
  type BlockId,
  type BlockTreeRules,
  type BlockTreeState,
  type TreeBlock,
} from './block-tree.ts'
import { initialLedger, Ledger, type LedgerBlock, type LedgerRules, type LedgerState, type Undo } from './ledger.ts'
import type { Payment } from './payment.ts'
import { emptyPool, Pool, type PoolState } from './pool.ts'

// A node knows a tree of blocks, and follows one branch of it: the main chain, whose last block is the head. The ledger
// holds the account balances that result from applying the main chain's blocks in order. The pool holds the payments
// that wait for a block. This file keeps the three consistent when the head, or "tip" of the chain, moves.
//
// `Derived` is the data that a protocol computes for each block from its branch, such as the cumulative work.

/** The fields common to all blocks. Each protocol adds proof that the producer was entitled to create the block. */
export interface ChainBlock extends TreeBlock, LedgerBlock {
  readonly payments: readonly Payment[]
}

/** A block that has been applied to the ledger, with its undo data. */
export interface AppliedBlock {
  readonly id: BlockId
  readonly undo: Undo
}

export interface ChainState<Block, Derived> {
  tree: BlockTreeState<Block, Derived>
  ledger: LedgerState
  pool: PoolState
  /** The chain from the first block after genesis to the head. */
  applied: AppliedBlock[]
}

/** The size limits of a response to a node that is catching up. Each node may use its own values. */
export interface ResponseLimits {
  /** Maximum number of blocks in one response to a peer. Default: 100. */
  readonly responseBlocksMax?: number
  /** Maximum number of payments in one response. A single block is sent even if it has more. Default: 2,000. */
  readonly responsePaymentsMax?: number
}

export interface ChainRules<Block, Derived> extends LedgerRules, ResponseLimits, BlockTreeRules<Block, Derived> {
  /** The maximum number of pending payments. */
  readonly poolMax: number
}

/** The result of changing the head. */
export interface Reorganization<Block> {
  /** The height of the common ancestor of the old and new heads. */
  readonly kept: number
  /** The blocks that were undone, newest first. */
  readonly undone: readonly Block[]
  /** The blocks of the new branch that were applied in their place, oldest first. */
  readonly redone: readonly Block[]
  /** Reverted or pending payments that the pool no longer accepts. */
  readonly refused: readonly Payment[]
}

/** The state with only the genesis block. `derived` is the protocol's data for that block. */
export function initialChain<Block extends TreeBlock, Derived>(
  genesis: Block,
  derived: Derived,
  balances: Readonly<Record<string, number>>,
): ChainState<Block, Derived> {
  const tree = initialTree(genesis, derived)
  return { tree, ledger: initialLedger(genesis.id, balances), pool: emptyPool(), applied: [] }
}

/** The block tree, the ledger at the current head, and the pending payments. The protocol chooses the head. */
export class Chain<Block extends ChainBlock, Derived> extends Subprotocol<ChainState<Block, Derived>> {
  readonly tree: BlockTree<Block, Derived>
  readonly ledger: Ledger
  readonly pool: Pool
  /** @internal */
  readonly responseLimits: Required<ResponseLimits>
  /** @internal The last block that arrived and was not kept. It only serves to explain a wait, so it is not state. */
  lastDropped: Block | undefined

  constructor(currentState: () => ChainState<Block, Derived>, rules: ChainRules<Block, Derived>) {
    super(currentState)
    this.tree = new BlockTree(() => this.state.tree, rules)
    this.ledger = new Ledger(() => this.state.ledger, rules)
    this.pool = new Pool(() => this.state.pool, this.ledger, rules.poolMax)

    const { responseBlocksMax = 100, responsePaymentsMax = 2000 } = rules
    this.responseLimits = { responseBlocksMax, responsePaymentsMax }
  }

  /** The ID of the main chain's last block. */
  get head(): BlockId {
    return this.state.applied.at(-1)?.id ?? this.genesisId
  }

  /** A chain is named after its genesis block, so the ledger stores that block's ID as `chain`. */
  private get genesisId(): BlockId {
    return this.state.ledger.chain
  }

  /** The ID of the main chain's block at this height, or undefined if the chain is not that long. */
  at(height: number): BlockId | undefined {
    return height === 0 ? this.genesisId : this.state.applied[height - 1]?.id
  }

  /**
   * Makes a block the head: undoes blocks from the tip down to the common ancestor, then applies the new branch. If the
   * ledger rejects one of its blocks, marks that block invalid, restores the old head, and returns undefined.
   */
  moveTo(head: BlockId): Reorganization<Block> | undefined {
    const { applied } = this.state
    const { kept, branch } = this.branchTo(head)

    const undone: Block[] = []
    while (applied.length > kept) undone.push(this.undoTip())

    const rejected = this.applyUntilRejected(branch)
    if (rejected !== undefined) {
      this.tree.invalidate(rejected.id)

      // Go back to the old head: undo the part of the new branch that was applied, and apply the old branch again.
      while (applied.length > kept) this.undoTip()
      for (const block of undone.toReversed()) assert(this.apply(block), 'a previously applied block can be reapplied')
      return undefined
    }

    // In the usual case, one block extends the chain, and the pool can be updated without a rebuild.
    const tip = applied.at(-1)
    if (tip !== undefined && undone.length === 0 && branch.length === 1)
      return { kept, undone, redone: branch, refused: this.pool.advance(tip.undo) }

    // Otherwise rebuild the pool, and offer it the payments of the undone blocks. The new branch is in the ledger by
    // now, so the pool refuses the payments that are in both branches.
    const reverted = undone.toReversed().flatMap(({ payments }) => payments)
    return { kept, undone, redone: branch, refused: this.pool.renew(reverted) }
  }

  /**
   * Walks back from `head` until it meets the main chain. `kept` is the height at which the two meet, and `branch` has
   * the blocks above that height, oldest first.
   */
  private branchTo(head: BlockId): { readonly kept: number; readonly branch: Block[] } {
    const branch: Block[] = []
    let kept = 0
    for (const { block, height } of this.tree.ancestry(head)) {
      kept = height
      if (this.at(height) === block.id) break
      branch.push(block)
    }

    branch.reverse()
    return { kept, branch }
  }

  /** Applies the blocks in order. Stops at the first one that the ledger rejects, and returns it. */
  private applyUntilRejected(blocks: readonly Block[]): Block | undefined {
    for (const block of blocks) {
      if (!this.apply(block)) return block
    }
    return undefined
  }

  /** Applies the block to the ledger. Returns false, having changed nothing, if the ledger rejects it. */
  private apply(block: Block): boolean {
    const undo = this.ledger.apply(block)
    // Instead of undo data, the ledger may return its reason for rejecting the block.
    if (typeof undo === 'string') return false

    this.state.applied.push({ id: block.id, undo })
    return true
  }

  /** Takes the main chain's last block out of the ledger, and returns it. The block stays in the tree. */
  private undoTip(): Block {
    const { id, undo } = present(this.state.applied.pop(), 'the chain has a block to undo')
    this.ledger.undo(undo)
    return present(this.tree.get(id), 'the tree has all blocks of the chain').block
  }
}
