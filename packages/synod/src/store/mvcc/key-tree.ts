import { assert, present } from '../../core/index.ts'
import { Leaf, leafCapacity, LeafPool } from './key-leaves.ts'
import type { KeyTable } from './key-table.ts'
import type { KeyText } from './key-text.ts'
import type { KeyId } from '../key.ts'

/** A branch with more children than this is split. */
const fanOut = 64
/**
 * The number of keys or children per node in a rebuilt tree. It leaves some room, because full nodes would all split
 * within a few puts.
 */
const builtSize = 48
/** How many leaves `rebuild` fills before it yields. */
const leavesPerStep = 1024

/**
 * An inner node. `bounds[i]` separates two children: the keys in `children[i]` are less than it, and the keys in
 * `children[i + 1]` are greater or equal.
 */
class Branch {
  readonly bounds: KeyText[]
  readonly children: Node[]
  /** The number of existing (not deleted) keys in this subtree. */
  count: number

  constructor(bounds: KeyText[], children: Node[]) {
    this.bounds = bounds
    this.children = children
    this.count = 0
    for (const child of children) this.count += child.count
  }
}

type Node = Leaf | Branch

/** A node that still needs a parent, such as the right half of a split. `bound` is the lower bound of its keys. */
interface Subtree {
  readonly bound: KeyText
  readonly node: Node
}

/**
 * A B+ tree that keeps the store's keys in order, for range requests. Leaves hold key IDs, whose bytes are in the
 * `KeyTable`. Branches hold their bounds as strings.
 *
 * Deleting a key and removing it are two separate steps. A _deleted_ key stays in the tree for reads at past revisions,
 * and only stops being counted (`recount`). It is _removed_ (`remove`) once a compaction has freed all its changes.
 *
 * Every node counts its existing (not deleted) keys, so an interval can be counted without visiting them. In this
 * tree, b is deleted:
 *
 *                 Branch: bounds ["d"], count 4
 *                   /                       \
 *     Leaf: a (b) c, length 3, count 2     Leaf: d e, length 2, count 2
 *
 * The number of existing keys below "e" is the left leaf's `count`, plus one for d. Nodes split and merge by the space
 * that they use, which includes deleted keys, and not by their `count`.
 */
export class KeyTree {
  private readonly table: KeyTable
  private leaves = new LeafPool()
  private root: Node = this.leaves.take()

  constructor(table: KeyTable) {
    this.table = table
  }

  /** How many keys exist. */
  get count(): number {
    return this.root.count
  }

  /** Returns 0 if the key is not in the tree. */
  find(text: KeyText): KeyId {
    return leafFor(this.root, text).find(this.table, text)
  }

  /** Adds a key that exists and is not in the tree yet. */
  insert(key: KeyId, text: KeyText): void {
    const split = this.insertInto(this.root, key, text)
    if (split !== undefined) this.root = new Branch([split.bound], [this.root, split.node])
  }

  /** Replaces the tree's contents with these sorted keys, building it bottom-up in short steps. */
  *rebuild(keys: Uint32Array): Generator<void, void> {
    this.leaves = new LeafPool()
    // Fill the leaves, and then add levels of branches until a single root remains.
    let level: Subtree[] = []
    for (let at = 0; at < keys.length; at += builtSize) {
      const leaf = this.leaves.take()
      leaf.fill(keys.subarray(at, at + builtSize), this.table)
      level.push({ bound: this.table.text(leaf.at(0)), node: leaf })
      if (level.length % leavesPerStep === 0) yield
    }

    while (level.length > 1) level = parentsOf(level)
    // Without any keys, the root is an empty leaf.
    this.root = level[0]?.node ?? this.leaves.take()
  }

  /** Updates the counts on the path to a key that was deleted (-1) or created again (1). */
  recount(text: KeyText, change: 1 | -1): void {
    let node = this.root
    while (node instanceof Branch) {
      node.count += change
      node = childFor(node, text)
    }
    node.count += change
  }

  /** Removes a deleted key. Call this before its record is freed. */
  remove(text: KeyText): void {
    this.removeFrom(this.root, text)

    // Merging may have left the root with a single child, which then becomes the root.
    while (this.root instanceof Branch && this.root.children.length === 1) {
      this.root = present(this.root.children[0], 'a branch has a child')
    }
  }

  /** Counts the existing keys from `start` (inclusive) to `end` (exclusive, or undefined for no bound). */
  countBetween(start: KeyText, end: KeyText | undefined): number {
    if (end === undefined) return this.count - this.countBelow(start)
    return end <= start ? 0 : this.countBelow(end) - this.countBelow(start)
  }

  /** Counts the existing keys that are less than `text`. */
  private countBelow(text: KeyText): number {
    // Descend to the leaf, and add up the subtrees to the left of the path.
    let below = 0
    let node = this.root
    while (node instanceof Branch) {
      const index = childIndexFor(node.bounds, text)
      for (let i = 0; i < index; i++) below += node.children[i]?.count ?? 0
      node = childAt(node, index)
    }

    // Add the smaller keys in the leaf. Its `length` includes deleted keys, and its `count` does not.
    const index = node.indexFor(this.table, text)
    const hasNoDeletedKeys = node.count === node.length
    if (hasNoDeletedKeys) return below + index
    for (let i = 0; i < index; i++) if (this.table.exists(node.at(i))) below++
    return below
  }

  /**
   * Visits the keys in order, including deleted ones, until `visit` returns false. The tree must not change during the
   * scan.
   */
  scan(start: KeyText, end: KeyText | undefined, visit: (key: KeyId) => boolean): void {
    const skipsDeleted = false
    this.scanNode(this.root, start, end, visit, skipsDeleted)
  }

  /**
   * Like `scan`, but visits only existing keys, and skips whole subtrees of deleted ones. That matters for a queue,
   * whose first key comes after all the keys that were already taken and deleted.
   */
  scanExisting(start: KeyText, end: KeyText | undefined, visit: (key: KeyId) => boolean): void {
    const { table } = this
    const skipsDeleted = true
    this.scanNode(this.root, start, end, (key) => !table.exists(key) || visit(key), skipsDeleted)
  }

  /**
   * Inserts the key below `node`. If the node has to split, returns its right half, for the caller to add to the
   * parent.
   */
  private insertInto(node: Node, key: KeyId, text: KeyText): Subtree | undefined {
    if (node instanceof Leaf) {
      const index = node.indexFor(this.table, text)
      node.insert(index, key)
      return node.length === leafCapacity ? this.splitLeaf(node, index) : undefined
    }

    node.count++
    const index = childIndexFor(node.bounds, text)
    const split = this.insertInto(childAt(node, index), key, text)
    if (split === undefined) return undefined

    node.bounds.splice(index, 0, split.bound)
    node.children.splice(index + 1, 0, split.node)
    return node.children.length > fanOut ? splitBranch(node, index + 1) : undefined
  }

  /** Splits a full leaf, and returns its right half. `grownAt` is the index of the key that was just inserted. */
  private splitLeaf(leaf: Leaf, grownAt: number): Subtree {
    const right = this.leaves.take()
    leaf.moveTo(right, splitPoint(leaf.length, grownAt), this.table)
    return { bound: this.table.text(right.at(0)), node: right }
  }

  private removeFrom(node: Node, text: KeyText): void {
    if (node instanceof Leaf) {
      const index = node.indexFor(this.table, text)
      const key = index < node.length ? node.at(index) : 0
      assert(key !== 0 && this.table.compare(key, text) === 0, 'a removed key is in the tree')
      assert(!this.table.exists(key), 'only deleted keys are removed from the tree')
      node.remove(index)
      return
    }

    const index = childIndexFor(node.bounds, text)
    this.removeFrom(childAt(node, index), text)
    this.mergeIfSmall(node, index)
  }

  /**
   * If the child at `index` is at most a quarter full, tries to merge it with its left neighbor, and then with its
   * right one. `leafCapacity` serves as the capacity of branches too, because it equals `fanOut`.
   */
  private mergeIfSmall(branch: Branch, index: number): void {
    if (size(childAt(branch, index)) > leafCapacity / 4) return

    if (index > 0 && this.tryMerge(branch, index - 1)) return
    if (index + 1 < branch.children.length) this.tryMerge(branch, index)
  }

  /**
   * Merges the child at index `left` with the next one. Returns false, and does nothing, if the result would be so full
   * that it might soon split again. An empty child is always merged.
   */
  private tryMerge(branch: Branch, left: number): boolean {
    const into = present(branch.children[left], 'a neighbor on the left')
    const from = present(branch.children[left + 1], 'a neighbor on the right')
    const isEitherEmpty = size(into) === 0 || size(from) === 0
    const wouldBeNearlyFull = size(into) + size(from) > (leafCapacity * 3) / 4
    if (!isEitherEmpty && wouldBeNearlyFull) return false

    const bound = present(branch.bounds[left], 'a bound between neighbors')
    if (into instanceof Leaf && from instanceof Leaf) {
      from.moveTo(into, 0, this.table)
      this.leaves.free(from)
    } else if (into instanceof Branch && from instanceof Branch) {
      into.bounds.push(bound, ...from.bounds)
      into.children.push(...from.children)
      into.count += from.count
    } else {
      assert(false, 'all leaves are equally far from the root')
    }

    branch.bounds.splice(left, 1)
    branch.children.splice(left + 1, 1)
    return true
  }

  /**
   * Returns true if the scan should go on with the next node, and false if `visit` has stopped it or it has reached
   * `end`. With `skipsDeleted`, subtrees without any existing key are not visited.
   */
  private scanNode(
    node: Node,
    start: KeyText,
    end: KeyText | undefined,
    visit: (key: KeyId) => boolean,
    skipsDeleted: boolean,
  ): boolean {
    if (skipsDeleted && node.count === 0) return true

    if (node instanceof Leaf) {
      const endIndex = end === undefined ? node.length : node.indexFor(this.table, end)
      for (let i = node.indexFor(this.table, start); i < endIndex; i++) if (!visit(node.at(i))) return false
      return endIndex === node.length
    }

    for (let i = childIndexFor(node.bounds, start); i < node.children.length; i++) {
      const child = childAt(node, i)
      if (!this.scanNode(child, start, end, visit, skipsDeleted)) return false
    }
    return true
  }
}

/** Builds the next higher level of a rebuilt tree, by giving each run of `builtSize` nodes a parent. */
function parentsOf(level: readonly Subtree[]): Subtree[] {
  const parents: Subtree[] = []
  for (let at = 0; at < level.length; at += builtSize) {
    const children = level.slice(at, at + builtSize)
    // The first child's lower bound becomes that of the parent. The other bounds separate the children.
    const { bound } = present(children[0], 'a branch has a child')
    const bounds = children.slice(1).map((child) => child.bound)
    const nodes = children.map((child) => child.node)
    parents.push({ bound, node: new Branch(bounds, nodes) })
  }
  return parents
}

function leafFor(root: Node, text: KeyText): Leaf {
  let node = root
  while (node instanceof Branch) node = childFor(node, text)
  return node
}

function childFor(branch: Branch, text: KeyText): Node {
  return childAt(branch, childIndexFor(branch.bounds, text))
}

function childAt(branch: Branch, index: number): Node {
  return present(branch.children[index], 'every place of a branch has a child')
}

/** The index of the child for `text`, which is the number of bounds less than or equal to it. */
function childIndexFor(bounds: readonly KeyText[], text: KeyText): number {
  let low = 0
  let high = bounds.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (text < present(bounds[middle], 'a bound within its branch')) high = middle
    else low = middle + 1
  }
  return low
}

/**
 * The index at which a full node is split: normally the middle. If the node grew at its end, only the new entry is
 * split off, so that inserting keys in ascending order leaves full nodes instead of half-empty ones.
 */
function splitPoint(length: number, grownAt: number): number {
  return grownAt === length - 1 ? length - 1 : length >>> 1
}

/** Splits a full branch, and returns its right half. `grownAt` is the index of the child that was just added. */
function splitBranch(branch: Branch, grownAt: number): Subtree {
  const point = splitPoint(branch.children.length, grownAt)
  const children = branch.children.splice(point)
  const bounds = branch.bounds.splice(point)
  const right = new Branch(bounds, children)
  branch.count -= right.count

  // The bound between the two halves belongs to neither, and moves up to the parent.
  const bound = present(branch.bounds.pop(), 'a split leaves a bound between its sides')
  return { bound, node: right }
}

/** The number of keys in a leaf, including deleted ones, or of children in a branch. */
function size(node: Node): number {
  return node instanceof Leaf ? node.length : node.children.length
}
