import { present } from '../../core/index.ts'
import { interval, keyText } from '../mvcc/key-text.ts'
import type { KeyText } from '../mvcc/key-text.ts'
import type { PutRequest, RequestOp, TxnRequest } from '../../wire/requests.ts'

// Finds transactions that change the same key twice, which etcd rejects. `checkTxn` calls `overlaps`, below, before a
// transaction is proposed. It sweeps over the keys in order, and keeps count, for each branch, of the operations that
// touch the current key. A put conflicts if those counts show another change in its branch or an enclosing one.

/** One branch of a transaction. */
class Branch {
  readonly operations: readonly RequestOp[]
  /** For a branch of a nested transaction, the enclosing branch and the transaction's position in it. */
  readonly parent: Branch | undefined
  readonly position: number
  /** The bounded deletions that cover the sweep's current key, not counting those in nested transactions. */
  directDeletions = 0
  /**
   * How many changes of each kind touch the current key, by operation and including those nested in it. It is a Fenwick
   * tree, so that a long branch is summed in logarithmic time. Its nodes are numbered from 1, and each has a counter
   * for every kind. Node n sums the `n & -n` (its lowest set bit) operations that end with the nth.
   */
  private touching: number[] | undefined

  constructor(operations: readonly RequestOp[], parent?: Branch, position = 0) {
    this.operations = operations
    this.parent = parent
    this.position = position
  }

  /** The changes of this kind in the operations before `position`. */
  before(position: number, kind: number): number {
    let sum = 0
    for (let node = position; node > 0; node -= node & -node)
      sum += this.touching?.[kinds.count * (node - 1) + kind] ?? 0
    return sum
  }

  /** The changes of this kind in the operations after `position`. */
  after(position: number, kind: number): number {
    return this.before(this.operations.length, kind) - this.before(position + 1, kind)
  }

  /** Adds `by` to the count of this kind for the operation at `position`, here and in the enclosing branches. */
  count(position: number, kind: number, by: 1 | -1): void {
    const { length } = this.operations
    this.touching ??= Array.from({ length: kinds.count * length }, () => 0)
    const { touching } = this
    for (let node = position + 1; node <= length; node += node & -node) {
      const at = kinds.count * (node - 1) + kind
      touching[at] = (touching[at] ?? 0) + by
    }

    if (kind === kinds.deletion && this.operations[position]?.type !== 'txn') this.directDeletions += by
    this.parent?.count(this.position, kind, by)
  }
}

/** The kinds of changes, and their number. `endless` is a deletion with no upper bound (`range_end` is `\0`). */
const kinds = { put: 0, deletion: 1, endless: 2, count: 3 } as const

/** A point at which the sweep meets a change. Intervals are half-open, so a deletion does not touch its end key. */
interface SweepPoint {
  /** The key. */
  readonly at: KeyText
  readonly kind: number
  /** 1 where a change starts, and -1 where a deletion ends. */
  readonly by: 1 | -1
  readonly branch: Branch
  readonly position: number
  /** Undefined for a deletion. */
  readonly put: PutRequest | undefined
}

/**
 * Whether etcd would reject the transaction for changing a key twice.
 *
 * A put conflicts with every other change to its key that can run in the same transaction. Clients may rely on two
 * exceptions: a deletion in a nested transaction that follows the nested transaction with the put, and a deletion with
 * no upper bound. Deletions never conflict with each other.
 *
 * Unlike etcd, Synod also rejects a put with `ignore_value` or `ignore_lease` after a deletion with no upper bound. If
 * both run, etcd's members panic, because the put needs the key that was just deleted.
 *
 * The algorithm sweeps over the keys in order. It takes n log n steps for each level of nesting.
 */
export function overlaps(txn: TxnRequest): boolean {
  const points: SweepPoint[] = []
  collectTxn(txn, undefined, 0, points)
  points.sort(byKey)

  /** The number of deletions that cover the current key. */
  let deletions = 0
  for (let from = 0; from < points.length;) {
    const first = present(points[from], 'the sweep stays within its steps')

    // First count everything that starts or ends at this key.
    let through = from + 1
    while (points[through]?.at === first.at) through++
    const here = points.slice(from, through)
    from = through

    // Most puts are the only change to their key.
    const isLonePut = deletions === 0 && here.length === 1 && first.put !== undefined
    if (isLonePut) continue

    for (const point of here) {
      point.branch.count(point.position, point.kind, point.by)
      if (point.put === undefined) deletions += point.by
    }
    if (here.some((point) => point.put !== undefined && hasConflict(point, point.put))) return true

    // A put touches only this key, so take it out of the counts before the sweep moves on.
    for (const point of here) if (point.put !== undefined) point.branch.count(point.position, point.kind, -1)
  }
  return false
}

function byKey(a: SweepPoint, b: SweepPoint): number {
  if (a.at === b.at) return 0
  return a.at < b.at ? -1 : 1
}

/**
 * Whether another change conflicts with this put. A transaction's success and failure branches are separate `Branch`
 * objects, and neither encloses the other, so changes that cannot both run are never counted against each other.
 */
function hasConflict(point: SweepPoint, { ignoreValue, ignoreLease }: PutRequest): boolean {
  // Walk outward. In each branch, `position` is that of the put, or of the nested transaction that contains it.
  let { position } = point
  for (let branch: Branch | undefined = point.branch; branch !== undefined; branch = branch.parent) {
    const otherPuts = branch.before(position, kinds.put) + branch.after(position, kinds.put)
    if (otherPuts > 0) return true

    // In an enclosing branch, the deletions of later nested transactions are allowed.
    const laterDeletions = branch === point.branch ? branch.after(position, kinds.deletion) : branch.directDeletions
    if (branch.before(position, kinds.deletion) + laterDeletions > 0) return true

    const needsExistingKey = ignoreValue || ignoreLease
    if (needsExistingKey && branch.before(position, kinds.endless) > 0) return true

    position = branch.position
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
    points.push({ at: keyText(op.key), kind: kinds.put, by: 1, branch, position, put: op })
  } else if (op?.type === 'deleteRange') {
    const { start, end } = interval(op.key, op.rangeEnd)
    // An empty interval deletes nothing.
    if (end !== undefined && end <= start) return

    const deletion = {
      kind: end === undefined ? kinds.endless : kinds.deletion,
      branch,
      position,
      put: undefined,
    } as const
    points.push({ ...deletion, at: start, by: 1 })
    if (end !== undefined) points.push({ ...deletion, at: end, by: -1 })
  } else if (op?.type === 'txn') {
    collectTxn(op, branch, position, points)
  }
}
