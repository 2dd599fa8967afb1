import { membersOf, type Membership, type MembershipChange, type NodeId } from '../../../core/index.ts'
import { declareCheck, type Answer, type CheckContext } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/**
 * Compares the responses to membership changes with their actual effects. `StoreRun` reports each request to `asked`
 * and each response to `answered`, and calls `judge` at the end of the run. Each ID is added and removed at most once,
 * so the final membership shows which changes took effect.
 *
 * A response is `ok` (the change took effect), `rejected` (it never will) or `unknown` (either is allowed). A `decided`
 * argument is the newest committed membership, or undefined if the run has seen none.
 */
export class MembershipChangesCheck {
  /** The response to each request to add a node. */
  private readonly added = new Map<NodeId, Answer>()
  /** Nodes that were to be added. Without a successful response, a node may never have become a member. */
  private readonly requestedAdditions = new Set<NodeId>()
  /** For each node, the removal requests that may take effect: a request adds one, and its rejection subtracts one. */
  private readonly requestedRemovals = new Map<NodeId, number>()
  /** The nodes whose removal was acknowledged. */
  private readonly removed = new Set<NodeId>()

  asked(changes: readonly MembershipChange[]): void {
    for (const { type, id } of changes) {
      if (type === 'remove') this.countRemoval(id, 1)
      if (type === 'addVoter' || type === 'addLearner') this.requestedAdditions.add(id)
    }
  }

  answered(changes: readonly MembershipChange[], outcome: Answer): void {
    for (const { type, id } of changes) {
      if (type === 'addVoter' || type === 'addLearner') this.added.set(id, outcome)
      if (type === 'remove' && outcome === 'ok') this.removed.add(id)
      if (type === 'remove' && outcome === 'rejected') this.countRemoval(id, -1)
    }
  }

  private countRemoval(id: NodeId, removals: 1 | -1): void {
    this.requestedRemovals.set(id, this.removals(id) + removals)
  }

  private removals(id: NodeId): number {
    return this.requestedRemovals.get(id) ?? 0
  }

  /** Whether the node's removal was requested, and the decided membership no longer lists it. */
  isRemoved(id: NodeId, decided: Membership | undefined): boolean {
    return this.removals(id) > 0 && decided !== undefined && !membersOf(decided).includes(id)
  }

  /** Checks all responses against the final membership. */
  judge(decided: Membership | undefined, context: CheckContext): void {
    if (this.added.size + this.requestedRemovals.size === 0) return

    const check = declareCheck(context, checkNames.changes)
    // The run had membership changes, so it has put this check to the test.
    check.markInForce()
    const problem = this.verdict(decided)
    if (problem !== undefined) check.fail(problem)
  }

  /** Describes an incorrect response, or returns undefined if there was none. */
  verdict(decided: Membership | undefined): string | undefined {
    if (decided === undefined) return undefined

    const members = membersOf(decided)
    const memberList = `members are ${members.join(', ')}`

    for (const [id, outcome] of this.added) {
      if (outcome === 'rejected' && members.includes(id)) return `${id} was certainly not added, but the ${memberList}`
      if (outcome === 'ok' && this.removals(id) === 0 && !members.includes(id))
        return `${id} was added, but the ${memberList}`
    }

    // A removed member may remain among the outgoing voters of a joint membership. `checkReleasedVoters` checks those.
    const staying = new Set([...decided.voters, ...decided.learners, ...decided.learnersNext])
    for (const id of this.removed) if (staying.has(id)) return `${id} was removed, but the ${memberList}`

    // A member must remain if every request to remove it was rejected.
    for (const id of this.requestedRemovals.keys()) {
      const wasMember = !this.requestedAdditions.has(id) || this.added.get(id) === 'ok'
      if (wasMember && this.removals(id) === 0 && !members.includes(id))
        return `${id} was certainly not removed, but the ${memberList}`
    }

    return undefined
  }
}
