import { isInstance } from '../../core/index.ts'
import type { Interval, KeyText } from '../mvcc/key-text.ts'

/** A treap node with the items that share one interval. Nodes are ordered by start, then by end. */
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
 * Finds the items whose intervals contain a key. The time depends on the number of matches, and hardly on the total
 * number of items. Single-key intervals are in a map. The others are in a treap in which each node stores the greatest
 * end in its subtree.
 */
export class IntervalIndex<Item> {
  /** Most keys have one item, which needs no set. */
  private readonly keys = new Map<KeyText, Item | Set<Item>>()
  private root: Node<Item> | undefined = undefined
  private seed = 1
  size = 0

  add(interval: Interval, item: Item): void {
    this.size++
    const { start } = interval
    if (!isOneKey(interval)) {
      this.root = this.insert(this.root, interval, item)
      return
    }
    const items = this.keys.get(start)
    if (items === undefined) this.keys.set(start, item)
    else if (isInstance(items, Set)) items.add(item)
    else this.keys.set(start, new Set([items, item]))
  }

  /** The interval must be the one with which the item was added. */
  remove(interval: Interval, item: Item): void {
    this.size--
    if (!isOneKey(interval)) {
      this.root = removeFrom(this.root, interval, item)
      return
    }
    const items = this.keys.get(interval.start)
    if (isInstance(items, Set)) items.delete(item)
    if (items === item || (isInstance(items, Set) && items.size === 0)) this.keys.delete(interval.start)
  }

  /** `visit` must not change the index. */
  find(key: KeyText, visit: (item: Item) => void): void {
    const items = this.keys.get(key)
    if (isInstance(items, Set)) for (const item of items) visit(item)
    else if (items !== undefined) visit(items)
    findIn(this.root, key, visit)
  }

  private insert(node: Node<Item> | undefined, interval: Interval, item: Item): Node<Item> {
    if (node === undefined) {
      const made = new Node<Item>(interval, this.nextPriority())
      made.items.add(item)
      return made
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
    measure(node)
    return node
  }

  /** Pseudorandom priorities keep the tree balanced. This is Knuth's 32-bit linear congruential generator. */
  private nextPriority(): number {
    this.seed = (Math.imul(this.seed, 1_664_525) + 1_013_904_223) >>> 0
    return this.seed
  }
}

function isOneKey({ start, end }: Interval): boolean {
  return end?.length === start.length + 1 && end.endsWith('\0') && end.startsWith(start)
}

function compare(a: Interval, b: Interval): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1
  if (a.end === b.end) return 0
  return isLater(b.end, a.end) ? -1 : 1
}

function isLater(end: KeyText | undefined, than: KeyText | undefined): boolean {
  return than !== undefined && (end === undefined || end > than)
}

function measure<Item>(node: Node<Item>): void {
  let { end } = node.interval
  for (const child of [node.left, node.right])
    if (child !== undefined && isLater(child.greatestEnd, end)) end = child.greatestEnd
  node.greatestEnd = end
}

/** The child takes its parent's place. */
function rotate<Item>(node: Node<Item>, child: Node<Item>, side: 'left' | 'right'): Node<Item> {
  const other = side === 'left' ? 'right' : 'left'
  node[side] = child[other]
  child[other] = node
  measure(node)
  measure(child)
  return child
}

function removeFrom<Item>(node: Node<Item> | undefined, interval: Interval, item: Item): Node<Item> | undefined {
  if (node === undefined) return undefined
  const order = compare(interval, node.interval)
  if (order === 0) {
    node.items.delete(item)
    return node.items.size > 0 ? node : merge(node.left, node.right)
  }
  const side = order < 0 ? 'left' : 'right'
  node[side] = removeFrom(node[side], interval, item)
  measure(node)
  return node
}

/** All of `left` comes before all of `right`. */
function merge<Item>(left: Node<Item> | undefined, right: Node<Item> | undefined): Node<Item> | undefined {
  if (left === undefined || right === undefined) return left ?? right
  if (left.priority >= right.priority) {
    left.right = merge(left.right, right)
    measure(left)
    return left
  }
  right.left = merge(left, right.left)
  measure(right)
  return right
}

function findIn<Item>(node: Node<Item> | undefined, key: KeyText, visit: (item: Item) => void): void {
  if (node === undefined || !(node.greatestEnd === undefined || node.greatestEnd > key)) return
  findIn(node.left, key, visit)
  const { start, end } = node.interval
  if (start > key) return
  if (end === undefined || end > key) for (const item of node.items) visit(item)
  findIn(node.right, key, visit)
}
