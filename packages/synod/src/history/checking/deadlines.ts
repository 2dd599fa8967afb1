import { present } from '../../core/index.ts'
import { CallSet } from './call-set.ts'
import type { Problem } from './problem.ts'

const inBounds = 'the index must be within bounds'

/**
 * A linearizability search builds an order of the calls, by _placing_ one after the other. An _unknown_ call has no
 * known outcome, so the search may also leave it out. This class tracks which unknown calls can still be placed.
 *
 * A call that timed out can take effect at any time after its invocation. But `explain`, which looks for the causes of
 * a violation, also turns completed calls into unknown ones. Such a call can take effect only before its return, which
 * is its _deadline_.
 *
 * Times are _ranks_: positions in the order of all invocations and returns. For example, an unknown write has the
 * deadline 5. Placing a read that was invoked at rank 7 _passes_ that deadline. The write has then _expired_, and
 * cannot be placed until the search backtracks.
 *
 * In all methods, `call` is an index into `problem.calls`, and `depth` is the number of placed calls.
 */
export class Deadlines {
  private readonly problem: Problem<unknown, unknown>
  /** The search's own set of placed unknown calls. Like `problem.deadline`, it counts the unknown calls from 0. */
  private readonly placedUnknown: CallSet
  /** The result of `placedAndUnexpired`, which is reused. */
  private readonly unexpired: CallSet
  /** For each depth, the highest invocation rank of a placed call. A deadline before that rank has passed. */
  private readonly latestInvocation: Int32Array

  constructor(problem: Problem<unknown, unknown>, placedUnknown: CallSet) {
    this.problem = problem
    this.placedUnknown = placedUnknown
    this.unexpired = new CallSet(problem.calls.length - problem.completedCount)
    this.latestInvocation = new Int32Array(problem.calls.length + 1).fill(-1)
  }

  /** Notes that `call` was placed. `depth` includes it. Backtracking needs no notice, since each depth has an entry. */
  notePlaced(call: number, depth: number): void {
    this.latestInvocation[depth] = Math.max(this.latestInvocationAt(depth - 1), this.invokedRankOf(call))
  }

  isExpired(unknownIndex: number, depth: number): boolean {
    return present(this.problem.deadline[unknownIndex], inBounds) < this.latestInvocationAt(depth)
  }

  /** Whether placing this call next would make an unplaced unknown call expire. */
  wouldPassAny(call: number, depth: number): boolean {
    const latestInvocation = this.latestInvocationAt(depth)
    const invoked = this.invokedRankOf(call)
    // Look for a deadline that has not passed yet, but lies before this call's invocation.
    return this.problem.deadline.some(
      (deadline, i) => deadline >= latestInvocation && deadline < invoked && !this.placedUnknown.has(i),
    )
  }

  /**
   * Returns the placed unknown calls that have not expired. Only these affect the rest of the search, because an
   * expired call is unavailable whether it was placed or not.
   */
  placedAndUnexpired(depth: number): CallSet {
    const latestInvocation = this.latestInvocationAt(depth)
    for (const [i, deadline] of this.problem.deadline.entries()) {
      if (this.placedUnknown.has(i) && deadline >= latestInvocation) this.unexpired.add(i)
      else this.unexpired.delete(i)
    }
    return this.unexpired
  }

  private latestInvocationAt(depth: number): number {
    return present(this.latestInvocation[depth], inBounds)
  }

  private invokedRankOf(call: number): number {
    return present(this.problem.invokedRank[call], inBounds)
  }
}
