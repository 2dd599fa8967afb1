import { present } from '../../core/index.ts'
import type { Problem } from './problem.ts'

const inBounds = 'the index must be within bounds'

/**
 * The completed calls that a linearizability search has not yet put into its order. They are kept as a circular linked
 * list of their invocations and returns, sorted by time (by _rank_).
 *
 * Nodes are integers. Node `call` is the call's invocation, and node `call + completedCount` is its return. Suppose
 * that calls 0 and 1 overlap, and call 2 follows them:
 *
 *     event:  invoke 0   invoke 1   return 0   return 1   invoke 2   return 2   `end`
 *     node:   0          1          3          4          2          5          6
 *
 * The calls that can come next are those before the first return, here 0 and 1.
 */
export class UnplacedCalls {
  /** The extra node between the last event and the first. */
  readonly end: number
  private readonly completedCount: number
  private readonly returnedRank: Int32Array
  private readonly nextNode: Int32Array
  private readonly previousNode: Int32Array

  constructor({ completedCount, invokedRank, returnedRank }: Problem<unknown, unknown>) {
    const end = 2 * completedCount
    this.end = end
    this.completedCount = completedCount
    this.returnedRank = returnedRank

    const rank = (node: number): number =>
      (node < completedCount ? invokedRank[node] : returnedRank[node - completedCount]) ?? 0
    const nodes = Array.from({ length: end }, (_, node) => node).toSorted((a, b) => rank(a) - rank(b))

    this.nextNode = new Int32Array(end + 1)
    this.previousNode = new Int32Array(end + 1)
    for (const [i, node] of nodes.entries()) {
      this.nextNode[node] = nodes[i + 1] ?? end
      this.previousNode[node] = nodes[i - 1] ?? end
    }
    this.nextNode[end] = nodes[0] ?? end
    this.previousNode[end] = nodes.at(-1) ?? end
  }

  /** The earliest node, or `end` if the list is empty. */
  get first(): number {
    return this.after(this.end)
  }

  /** Returns the next node. A removed node still leads to the one that followed it. */
  after(node: number): number {
    return present(this.nextNode[node], inBounds)
  }

  /** Returns the rank of the first return in the list. A call that was invoked later cannot come next. */
  firstReturnRank(): number {
    let node = this.first
    while (node < this.completedCount) node = this.after(node)
    return present(this.returnedRank[node - this.completedCount], inBounds)
  }

  /** Removes a call's invocation and its return. */
  remove(call: number): void {
    this.unlink(call + this.completedCount)
    this.unlink(call)
  }

  /** Undoes `remove`. Calls must be restored in the reverse order of their removal. */
  restore(call: number): void {
    this.relink(call)
    this.relink(call + this.completedCount)
  }

  /** Takes a node out of the list. It keeps its own links, so that `relink` can put it back (Knuth's dancing links). */
  private unlink(node: number): void {
    const next = this.after(node)
    const previous = this.before(node)
    this.nextNode[previous] = next
    this.previousNode[next] = previous
  }

  private relink(node: number): void {
    this.nextNode[this.before(node)] = node
    this.previousNode[this.after(node)] = node
  }

  private before(node: number): number {
    return present(this.previousNode[node], inBounds)
  }
}
