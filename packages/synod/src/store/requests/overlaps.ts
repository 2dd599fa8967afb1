import { present } from '../../core/index.ts'
import { interval, keyText } from '../mvcc/key-text.ts'
import type { KeyText } from '../mvcc/key-text.ts'
import type { PutRequest, RequestOp, TxnRequest } from '../../wire/requests.ts'

// Finds transactions that change the same key twice, which etcd rejects. The entry point is `overlaps`.
//
// Comparing every pair of operations would take quadratic time. Instead, the algorithm sweeps over the keys in
// ascending order. A put touches one key, and a deletion touches an interval of keys. Each branch of the transaction
// keeps count of which of its operations touch the current key. At a put, those counts show whether another change
// conflicts with it. For the branch "delete from a up to c, put d, put b", the points in key order are:
//
//     key   point                    deletions that touch the key
//     a     the deletion starts      1
//     b     put                      1, so the put conflicts, and the sweep goes no further
//     c     the deletion ends        0
//     d     put                      0

/** The kinds of changes that are counted. A deletion is unbounded if its range has no end key. */
const kinds = { put: 0, boundedDeletion: 1, unboundedDeletion: 2 } as const
const kindCount = 3

/** The success or failure branch of a transaction, with its counts of the changes that touch the current key. */
class Branch {
  readonly operations: readonly RequestOp[]
  /** If the transaction is nested, the branch that contains it. */
  readonly parent: Branch | undefined
  /** If the transaction is nested, its index among the operations of `parent`. */
  readonly positionInParent: number
  /** How many bounded deletions touch the current key, not counting those inside nested transactions. */
  directDeletions = 0
  /**
   * For each operation and kind, how many changes touch the current key. A nested transaction counts all changes in it.
   *
   * The counts are stored as a Fenwick tree, which gives the sum over the first operations in logarithmic time. Its
   * nodes are numbered from 1. Node n holds the sum over the `n & -n` (the lowest set bit of n) operations that end
   * with the nth. For example, node 4 covers the operations 1 to 4, and node 6 the operations 5 and 6. So the sum over
   * the first six is node 6 plus node 4.
   */
  private touching: number[] | undefined

  constructor(operations: readonly RequestOp[], parent: Branch | undefined, positionInParent: number) {
    this.operations = operations
    this.parent = parent
    this.positionInParent = positionInParent
  }

  /** How many changes of this kind touch the current key, in the operations before `position`. */
  countBefore(position: number, kind: number): number {
    let sum = 0
    for (let node = position; node > 0; node -= node & -node) sum += this.touching?.[counterIndex(node, kind)] ?? 0
    return sum
  }

  /** Like `countBefore`, for the operations after `position`. */
  countAfter(position: number, kind: number): number {
    return this.countBefore(this.operations.length, kind) - this.countBefore(position + 1, kind)
  }

  /** Adds `by` to the count of this kind for the operation at `position`, here and in the enclosing branches. */
  addToCount(position: number, kind: number, by: 1 | -1): void {
    const { length } = this.operations
    this.touching ??= Array.from({ length: kindCount * length }, () => 0)
    const { touching } = this
    for (let node = position + 1; node <= length; node += node & -node) {
      const at = counterIndex(node, kind)
      touching[at] = (touching[at] ?? 0) + by
    }

    if (kind === kinds.boundedDeletion && this.operations[position]?.type !== 'txn') this.directDeletions += by
    this.parent?.addToCount(this.positionInParent, kind, by)
  }
}

/** The index in `touching` of a node's counter for one kind. */
function counterIndex(node: number, kind: number): number {
  return kindCount * (node - 1) + kind
}

/** A point at which the sweep meets a change. Intervals are half-open, so a deletion does not touch its end key. */
interface SweepPoint {
  readonly key: KeyText
  readonly kind: number
  /** 1 where a change starts, and -1 where a deletion ends. */
  readonly by: 1 | -1
  /** The branch that has the change. */
  readonly branch: Branch
  /** The change's index among the operations of that branch. */
  readonly position: number
  /** Undefined for a deletion. */
  readonly put: PutRequest | undefined
}

/**
 * Whether etcd would reject the transaction for changing a key twice.
 *
 * A put conflicts with every other change to its key that can run in the same transaction. Deletions never conflict
 * with each other. etcd overlooks two conflicts, and clients may rely on that, so they are allowed here too:
 *
 * - The put is in one nested transaction, and the deletion is in a later nested transaction.
 * - The deletion has no upper bound.
 *
 * Unlike etcd, Synod does reject the second case if the put comes after the deletion and has `ignore_value` or
 * `ignore_lease`. Such a put needs the key that was just deleted, and makes etcd's members panic.
 *
 * This takes n log n steps for each level of nesting.
 */
export function overlaps(txn: TxnRequest): boolean {
  const points: SweepPoint[] = []
  // The outermost transaction has no parent branch, and so no position in one.
  collectTxn(txn, undefined, 0, points)
  points.sort(byKey)

  /** The number of deletions, bounded or not, that cover the current key. */
  let deletions = 0
  let next = 0
  while (next < points.length) {
    // Take all points at the next key.
    const first = present(points[next], 'the sweep stays within its steps')
    let end = next + 1
    while (points[end]?.key === first.key) end++
    const here = points.slice(next, end)
    next = end

    // Most puts are the only change to their key, and need no counting.
    const isLonePut = deletions === 0 && here.length === 1 && first.put !== undefined
    if (isLonePut) continue

    // Count everything that starts or ends at this key, and only then check the puts.
    for (const point of here) {
      point.branch.addToCount(point.position, point.kind, point.by)
      if (point.put === undefined) deletions += point.by
    }
    if (here.some((point) => point.put !== undefined && hasConflict(point, point.put))) return true

    // A put touches only this key, so take it out of the counts before the sweep moves on.
    for (const point of here) if (point.put !== undefined) point.branch.addToCount(point.position, point.kind, -1)
  }
  return false
}

function byKey(a: SweepPoint, b: SweepPoint): number {
  if (a.key === b.key) return 0
  return a.key < b.key ? -1 : 1
}

/**
 * Whether another change conflicts with this put. A transaction's success and failure branches are separate `Branch`
 * objects, and neither encloses the other, so changes that cannot both run are never counted against each other.
 */
function hasConflict(point: SweepPoint, { ignoreValue, ignoreLease }: PutRequest): boolean {
  // Walk outward. In each branch, `position` is that of the put, or of the nested transaction that contains it.
  let { position } = point
  for (let branch: Branch | undefined = point.branch; branch !== undefined; branch = branch.parent) {
    const otherPuts = branch.countBefore(position, kinds.put) + branch.countAfter(position, kinds.put)
    if (otherPuts > 0) return true

    // A bounded deletion before the put always conflicts.
    if (branch.countBefore(position, kinds.boundedDeletion) > 0) return true

    // So does one after the put, unless both are in nested transactions. If the put is nested in this branch, only the
    // branch's direct deletions count. Those all come after the put, or the check above would have found them.
    const isPutNested = branch !== point.branch
    const laterDeletions = isPutNested ? branch.directDeletions : branch.countAfter(position, kinds.boundedDeletion)
    if (laterDeletions > 0) return true

    const needsExistingKey = ignoreValue || ignoreLease
    if (needsExistingKey && branch.countBefore(position, kinds.unboundedDeletion) > 0) return true

    position = branch.positionInParent
  }
  return false
}

/** Appends the sweep points of all changes in the transaction, which is at `position` in the branch `parent`. */
function collectTxn(txn: TxnRequest, parent: Branch | undefined, position: number, points: SweepPoint[]): void {
  for (const operations of [txn.success, txn.failure]) {
    const branch = new Branch(operations, parent, position)
    for (const [at, op] of operations.entries()) collectOp(op, branch, at, points)
  }
}

function collectOp(op: RequestOp, branch: Branch, position: number, points: SweepPoint[]): void {
  if (op?.type === 'put') {
    points.push({ key: keyText(op.key), kind: kinds.put, by: 1, branch, position, put: op })
  } else if (op?.type === 'deleteRange') {
    const { start, end } = interval(op.key, op.rangeEnd)
    // An empty interval deletes nothing.
    if (end !== undefined && end <= start) return

    const deletion = {
      kind: end === undefined ? kinds.unboundedDeletion : kinds.boundedDeletion,
      branch,
      position,
      put: undefined,
    } as const
    points.push({ ...deletion, key: start, by: 1 })
    if (end !== undefined) points.push({ ...deletion, key: end, by: -1 })
  } else if (op?.type === 'txn') {
    collectTxn(op, branch, position, points)
  }
}
