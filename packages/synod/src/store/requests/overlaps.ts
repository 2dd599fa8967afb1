import { present } from '../../core/index.ts'
import { interval, keyText } from '../mvcc/key-text.ts'
import type { KeyText } from '../mvcc/key-text.ts'
import type { PutRequest, RequestOp, TxnRequest } from '../../wire/requests.ts'

/** One branch of a transaction. */
class Branch {
  readonly operations: readonly RequestOp[]
  /** For a branch of a nested transaction, the enclosing branch and the transaction's position in it. */
  readonly parent: Branch | undefined
  readonly place: number
  /** The bounded deletions that cover the sweep's current key, not counting those in nested transactions. */
  directDeletions = 0
  /**
   * How many changes of each kind touch the current key, by operation and including those nested in it. It is a Fenwick
   * tree, so that a long branch is summed in logarithmic time.
   */
  private touching: number[] | undefined

  constructor(operations: readonly RequestOp[], parent?: Branch, place = 0) {
    this.operations = operations
    this.parent = parent
    this.place = place
  }

  /** The changes of this kind in the operations before `place`. */
  before(place: number, kind: number): number {
    let sum = 0
    for (let node = place; node > 0; node -= node & -node) sum += this.touching?.[kinds.count * (node - 1) + kind] ?? 0
    return sum
  }

  after(place: number, kind: number): number {
    return this.before(this.operations.length, kind) - this.before(place + 1, kind)
  }

  /** Counts a change in this branch and in the enclosing ones. */
  count(place: number, kind: number, by: 1 | -1): void {
    const { length } = this.operations
    const touching = (this.touching ??= Array.from({ length: kinds.count * length }, () => 0))
    for (let node = place + 1; node <= length; node += node & -node) {
      const at = kinds.count * (node - 1) + kind
      touching[at] = (touching[at] ?? 0) + by
    }
    if (kind === kinds.deletion && this.operations[place]?.type !== 'txn') this.directDeletions += by
    this.parent?.count(this.place, kind, by)
  }
}

/** `endless` is a deletion with no upper bound (`range_end` is `\0`). */
const kinds = { put: 0, deletion: 1, endless: 2, count: 3 } as const

/** A point at which the sweep meets a change. Intervals are half-open, so a deletion does not touch its end key. */
interface Step {
  readonly at: KeyText
  readonly kind: number
  readonly by: 1 | -1
  readonly branch: Branch
  readonly place: number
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
  const steps: Step[] = []
  collectTxn(txn, undefined, 0, steps)
  steps.sort((a, b) => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0))
  /** The number of deletions that cover the current key. */
  let deletions = 0
  for (let from = 0; from < steps.length;) {
    const first = present(steps[from], 'the sweep stays within its steps')
    // First count everything that starts or ends at this key.
    let through = from + 1
    while (steps[through]?.at === first.at) through++
    const here = steps.slice(from, through)
    from = through
    // Most puts are the only change to their key.
    if (deletions === 0 && here.length === 1 && first.put !== undefined) continue
    for (const step of here) {
      step.branch.count(step.place, step.kind, step.by)
      if (step.put === undefined) deletions += step.by
    }
    if (here.some((step) => step.put !== undefined && isExcluded(step, step.put))) return true
    for (const step of here) if (step.put !== undefined) step.branch.count(step.place, step.kind, -1)
  }
  return false
}

/** Whether another change conflicts with this put. Mutually exclusive changes never share a branch. */
function isExcluded({ branch, place }: Step, { ignoreValue, ignoreLease }: PutRequest): boolean {
  let own = place
  for (let around: Branch | undefined = branch; around !== undefined; own = around.place, around = around.parent) {
    if (around.before(own, kinds.put) + around.after(own, kinds.put) > 0) return true
    const later = around === branch ? around.after(own, kinds.deletion) : around.directDeletions
    if (around.before(own, kinds.deletion) + later > 0) return true
    if ((ignoreValue || ignoreLease) && around.before(own, kinds.endless) > 0) return true
  }
  return false
}

function collectTxn(txn: TxnRequest, parent: Branch | undefined, place: number, steps: Step[]): void {
  for (const operations of [txn.success, txn.failure]) {
    const branch = new Branch(operations, parent, place)
    for (const [at, op] of operations.entries()) collectOp(op, branch, at, steps)
  }
}

function collectOp(op: RequestOp, branch: Branch, place: number, steps: Step[]): void {
  if (op?.type === 'put') {
    steps.push({ at: keyText(op.key), kind: kinds.put, by: 1, branch, place, put: op })
  } else if (op?.type === 'deleteRange') {
    const { start, end } = interval(op.key, op.rangeEnd)
    if (end !== undefined && end <= start) return
    const deletion = {
      kind: end === undefined ? kinds.endless : kinds.deletion,
      branch,
      place,
      put: undefined,
    } as const
    steps.push({ ...deletion, at: start, by: 1 })
    if (end !== undefined) steps.push({ ...deletion, at: end, by: -1 })
  } else if (op?.type === 'txn') {
    collectTxn(op, branch, place, steps)
  }
}
