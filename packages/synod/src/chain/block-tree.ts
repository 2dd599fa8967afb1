import { present, Subprotocol } from '../core/index.ts'

// Two producers can extend the same block, so the blocks that a node knows form a tree, whose root is the genesis
// block. Blocks can be received in any order. Each block that the node has received is in one of three places:
//
// - It is an orphan while its parent is missing.
// - It has an entry once it is connected, which means that it was found valid on top of a parent that has an entry.
// - It is marked invalid if it or one of its ancestors breaks a rule.
//
// The connected blocks are numbered in the order in which they were connected. A block's number is its `arrival`.
// For example, with the chain genesis ← a ← b, suppose that b is received first. It is an orphan until a is received.
// Then a gets the arrival 1, and b the arrival 2. A parent always has a lower number than its children, and a block's
// descendants can be found by looking only at higher numbers, without a list of children.

/** A block's hash, in hexadecimal. */
export type BlockId = string

/** The block fields that the tree uses. */
export interface TreeBlock {
  readonly id: BlockId
  readonly parent: BlockId
}

/**
 * A valid block whose ancestors are all known and valid. `Derived` is the data that a protocol computes for the branch
 * ending in this block, such as its cumulative work.
 */
export type TreeEntry<Block, Derived = unknown> = Derived & {
  readonly block: Block
  /** The distance from the genesis block. */
  readonly height: number
  /** 0 for the genesis block, 1 for the first block that was connected to it, and so on. */
  readonly arrival: number
}

export interface BlockTreeState<Block, Derived> {
  /** The connected blocks. */
  entries: Record<BlockId, TreeEntry<Block, Derived>>
  /** The total number of blocks ever connected. The next one gets this number as its `arrival`. */
  arrivals: number
  /** Maps an `arrival` to the ID of that block. It omits the genesis block, and is created with the first other one. */
  order?: Record<number, BlockId>
  /** Blocks whose parent is missing, oldest first. */
  orphans: readonly Block[]
  /** Blocks that break a rule, and their descendants. */
  invalid: Record<BlockId, true>
}

export interface BlockTreeRules<Block, Derived> {
  /** The maximum number of orphans. Any node can create them, so their memory must be bounded. */
  readonly orphansMax: number
  /** Computes the block's derived data from its own branch alone. Returns undefined if the block is invalid. */
  readonly derive: (block: Block, parent: TreeEntry<Block, Derived>) => Derived | undefined
}

/** A tree with only the genesis block, whose derived data is given. */
export function initialTree<Block extends TreeBlock, Derived>(
  root: Block,
  derived: Derived,
): BlockTreeState<Block, Derived> {
  const entry = { ...derived, block: root, height: 0, arrival: 0 }
  return { entries: { [root.id]: entry }, arrivals: 1, orphans: [], invalid: {} }
}

/** All blocks that a node knows, linked to their parents. The protocol's fork choice rule selects the head. */
export class BlockTree<Block extends TreeBlock, Derived> extends Subprotocol<BlockTreeState<Block, Derived>> {
  private readonly rules: BlockTreeRules<Block, Derived>

  constructor(currentState: () => BlockTreeState<Block, Derived>, rules: BlockTreeRules<Block, Derived>) {
    super(currentState)
    this.rules = rules
  }

  get(id: BlockId): TreeEntry<Block, Derived> | undefined {
    return this.state.entries[id]
  }

  /** Whether the block is connected or marked invalid. An invalid block counts, so that it is not requested again. */
  has(id: BlockId): boolean {
    return id in this.state.entries || id in this.state.invalid
  }

  /** @internal Whether the block is waiting for its parent. */
  isOrphan(id: BlockId): boolean {
    return this.state.orphans.some((orphan) => orphan.id === id)
  }

  /**
   * Adds a block. Returns the newly connected blocks, parents first: this block and any orphans that descend from it.
   * Returns none if the block is a duplicate, an orphan or invalid.
   */
  add(block: Block): readonly TreeEntry<Block, Derived>[] {
    const { state } = this
    if (this.has(block.id) || this.isOrphan(block.id)) return []

    if (!this.has(block.parent)) {
      // Keep the block as an orphan. If there are too many, the oldest ones are dropped.
      const excess = state.orphans.length + 1 - this.rules.orphansMax
      state.orphans = [...state.orphans, block].slice(Math.max(0, excess))
      return []
    }

    const entry = this.connect(block)
    const connected = entry === undefined ? [] : [entry]
    // This is needed for an invalid block too, so that the orphans that wait for it are marked invalid in turn.
    if (state.orphans.length > 0) this.connectOrphans(block.id, connected)
    return connected
  }

  /** Connects the orphans that descend from this block, depth first, and appends their entries to `connected`. */
  private connectOrphans(parent: BlockId, connected: TreeEntry<Block, Derived>[]): void {
    // A stack, reversed so that the oldest sibling is popped first.
    const waiting = this.takeOrphans(parent).toReversed()

    for (let block = waiting.pop(); block !== undefined; block = waiting.pop()) {
      const entry = this.connect(block)
      if (entry !== undefined) connected.push(entry)

      for (const child of this.takeOrphans(block.id).toReversed()) waiting.push(child)
    }
  }

  /** Removes and returns the orphans that wait for this block. */
  private takeOrphans(parent: BlockId): readonly Block[] {
    const { state } = this
    const children = state.orphans.filter((orphan) => orphan.parent === parent)
    state.orphans = state.orphans.filter((orphan) => orphan.parent !== parent)
    return children
  }

  /**
   * Validates a block whose parent is connected or invalid. Returns the block's entry, or marks the block as invalid
   * and returns undefined.
   */
  private connect(block: Block): TreeEntry<Block, Derived> | undefined {
    const { state, rules } = this

    // A parent without an entry is invalid, and so is this block.
    const parent = state.entries[block.parent]
    const derived = parent && rules.derive(block, parent)
    if (parent !== undefined && derived !== undefined) return this.addEntry(block, parent.height + 1, derived)

    state.invalid[block.id] = true
    return undefined
  }

  /** Restores a block that was in the tree before a restart, without validating it again. */
  restore(block: Block, derive: (parent: TreeEntry<Block, Derived>) => Derived): TreeEntry<Block, Derived> {
    const parent = present(this.get(block.parent), 'a block is restored after its parent')
    return this.addEntry(block, parent.height + 1, derive(parent))
  }

  private addEntry(block: Block, height: number, derived: Derived): TreeEntry<Block, Derived> {
    const entry = { ...derived, block, height, arrival: this.state.arrivals }
    this.state.arrivals++
    this.state.entries[block.id] = entry

    this.state.order ??= {}
    this.state.order[entry.arrival] = block.id
    return entry
  }

  /** Marks a connected block and all its descendants as invalid. */
  invalidate(id: BlockId): void {
    const { entries, invalid } = this.state
    invalid[id] = true

    // Visit the block and all that were connected after it, which include its descendants. Parents come first, so the
    // mark spreads down each branch.
    const entry = entries[id]
    if (entry === undefined) return
    for (const { block } of this.arrivedSince(entry.arrival)) {
      if (block.parent in invalid) invalid[block.id] = true
      if (block.id in invalid) delete entries[block.id]
    }
  }

  /**
   * @internal Yields the entries whose `arrival` is at least `first`, parents before their children. The genesis block
   * is never included.
   */
  *arrivedSince(first: number): Generator<TreeEntry<Block, Derived>> {
    const { order = {}, arrivals } = this.state

    for (let arrival = first; arrival < arrivals; arrival++) {
      const id = order[arrival]
      const entry = id === undefined ? undefined : this.get(id)
      // `invalidate` leaves its blocks in `order`. If `forget` later clears the marks, such a block can be connected
      // again, and is then listed twice. Yield it only at its current arrival.
      if (entry?.arrival === arrival) yield entry
    }
  }

  /** Yields the block and then its ancestors, down to the oldest in the tree. */
  *ancestry(id: BlockId): Generator<TreeEntry<Block, Derived>> {
    for (let entry = this.get(id); entry !== undefined; entry = this.get(entry.block.parent)) yield entry
  }

  /** Removes all blocks except `root`, which must be final, and its descendants. */
  prune(root: BlockId): void {
    const kept = new Set([root])
    for (const { block } of this.byArrival()) if (kept.has(block.parent)) kept.add(block.id)

    this.forget(Object.keys(this.state.entries).filter((id) => !kept.has(id)))
  }

  /**
   * Removes these blocks, as if they had never been received. It also forgets which blocks are invalid, so those are
   * validated anew if they are received again.
   */
  forget(ids: Iterable<BlockId>): void {
    const { state } = this
    for (const id of ids) {
      const entry = state.entries[id]
      if (entry !== undefined) delete state.order?.[entry.arrival]
      delete state.entries[id]
    }
    state.invalid = {}
  }

  /** All entries in the order in which they were connected, so parents precede their children. */
  byArrival(): TreeEntry<Block, Derived>[] {
    return Object.values(this.state.entries).toSorted((a, b) => a.arrival - b.arrival)
  }
}
