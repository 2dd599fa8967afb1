import { isInstance } from '../../core/index.ts'
import type { Interval, KeyText } from '../mvcc/key-text.ts'

/** A node of the tree, with all items that have the same interval. Nodes are ordered by start, and then by end. */
class Node<Item> {
  readonly interval: Interval
  readonly items: Set<Item> = new Set()
  readonly priority: number
  left: Node<Item> | undefined = undefined
  right: Node<Item> | undefined = undefined
  /** The greatest end in this subtree, or undefined if an interval in it is unbounded. */
  greatestEnd: KeyText | undefined

  constructor(interval: Interval, priority: number) {
    this.interval = interval
    this.priority = priority
    this.greatestEnd = interval.end
  }
}

/**
 * Finds the items whose intervals contain a key. `Watches` uses it to find the watches for each change. The time
 * depends on the number of matches, and hardly on the total number of items.
 *
 * Single-key intervals are in a map. The others are in a treap: a binary search tree that stays balanced because each
 * node has a random priority, and is rotated above any parent with a lower one. Each node also stores the greatest end
 * in its subtree, so that a search can skip the subtrees that end before the key.
 */
export class IntervalIndex<Item> {
  /** The items for single keys. Most keys have one item, which is stored without a set. */
  private readonly singleKeys = new Map<KeyText, Item | Set<Item>>()
  private root: Node<Item> | undefined = undefined
  /** The state of the generator of priorities. */
  private seed = 1
  /** The number of items. */
  size = 0

  add(interval: Interval, item: Item): void {
    this.size++
    const { start } = interval
    if (!isOneKey(interval)) {
      this.root = this.insert(this.root, interval, item)
      return
    }

    const items = this.singleKeys.get(start)
    if (items === undefined) this.singleKeys.set(start, item)
    else if (isInstance(items, Set)) items.add(item)
    else this.singleKeys.set(start, new Set([items, item]))
  }

  /** The interval must be the one with which the item was added. */
  remove(interval: Interval, item: Item): void {
    this.size--
    if (!isOneKey(interval)) {
      this.root = removeFrom(this.root, interval, item)
      return
    }

    const items = this.singleKeys.get(interval.start)
    if (isInstance(items, Set)) items.delete(item)

    const wasLastItem = items === item || (isInstance(items, Set) && items.size === 0)
    if (wasLastItem) this.singleKeys.delete(interval.start)
  }

  /** Calls `visit` for each item whose interval contains the key. `visit` must not change the index. */
  find(key: KeyText, visit: (item: Item) => void): void {
    const items = this.singleKeys.get(key)
    if (isInstance(items, Set)) for (const item of items) visit(item)
    else if (items !== undefined) visit(items)

    findIn(this.root, key, visit)
  }

  /** Inserts the item into the subtree at `node`, and returns the new root of that subtree. */
  private insert(node: Node<Item> | undefined, interval: Interval, item: Item): Node<Item> {
    if (node === undefined) {
      const created = new Node<Item>(interval, this.nextPriority())
      created.items.add(item)
      return created
    }

    const order = compare(interval, node.interval)
    if (order === 0) {
      node.items.add(item)
      return node
    }

    const side = order < 0 ? 'left' : 'right'
    const child = this.insert(node[side], interval, item)
    node[side] = child
    if (child.priority > node.priority) return rotate(node, child, side)

    updateGreatestEnd(node)
    return node
  }

  /** Pseudorandom priorities keep the tree balanced. This is Knuth's 32-bit linear congruential generator. */
  private nextPriority(): number {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0
    return this.seed
  }
}

/** The interval of a single key ends at the next possible key, which is the same key followed by a zero byte. */
function isOneKey({ start, end }: Interval): boolean {
  return end?.length === start.length + 1 && end.endsWith('\0') && end.startsWith(start)
}

function compare(a: Interval, b: Interval): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1
  if (a.end === b.end) return 0
  return isLater(b.end, a.end) ? -1 : 1
}

/** Compares the ends of two intervals. An undefined end is unbounded, and so later than any other. */
function isLater(end: KeyText | undefined, than: KeyText | undefined): boolean {
  return than !== undefined && (end === undefined || end > than)
}

function updateGreatestEnd<Item>(node: Node<Item>): void {
  let { end } = node.interval
  for (const child of [node.left, node.right])
    if (child !== undefined && isLater(child.greatestEnd, end)) end = child.greatestEnd
  node.greatestEnd = end
}

/**
 * Makes `child`, which is on this `side` of `node`, the parent of `node`. The order stays the same. Returns `child`.
 */
function rotate<Item>(node: Node<Item>, child: Node<Item>, side: 'left' | 'right'): Node<Item> {
  const other = side === 'left' ? 'right' : 'left'
  node[side] = child[other]
  child[other] = node
  updateGreatestEnd(node)
  updateGreatestEnd(child)
  return child
}

/** Removes the item from the subtree at `node`, and returns the new root of that subtree. */
function removeFrom<Item>(node: Node<Item> | undefined, interval: Interval, item: Item): Node<Item> | undefined {
  if (node === undefined) return undefined

  const order = compare(interval, node.interval)
  if (order === 0) {
    node.items.delete(item)
    return node.items.size > 0 ? node : merge(node.left, node.right)
  }

  const side = order < 0 ? 'left' : 'right'
  node[side] = removeFrom(node[side], interval, item)
  updateGreatestEnd(node)
  return node
}

/**
 * Joins two subtrees, and returns the root, which has the highest priority. All of `left` sorts before all of `right`.
 */
function merge<Item>(left: Node<Item> | undefined, right: Node<Item> | undefined): Node<Item> | undefined {
  if (left === undefined || right === undefined) return left ?? right

  if (left.priority >= right.priority) {
    left.right = merge(left.right, right)
    updateGreatestEnd(left)
    return left
  }

  right.left = merge(left, right.left)
  updateGreatestEnd(right)
  return right
}

function findIn<Item>(node: Node<Item> | undefined, key: KeyText, visit: (item: Item) => void): void {
  if (node === undefined) return

  // Skip a subtree in which every interval ends at or before the key.
  const endsAfterKey = node.greatestEnd === undefined || node.greatestEnd > key
  if (!endsAfterKey) return

  findIn(node.left, key, visit)

  // If this interval starts after the key, then so do all those to its right.
  const { start, end } = node.interval
  if (start > key) return

  if (end === undefined || end > key) for (const item of node.items) visit(item)
  findIn(node.right, key, visit)
}
