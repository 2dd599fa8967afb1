import { membersOf, type Membership, type MembershipChange, type NodeId } from '../../../core/index.ts'
import { declareCheck, type Answer, type CheckContext } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/**
 * Checks, in a simulated run, that the responses to membership changes were true. A response is `ok` (the change took
 * effect), `rejected` (it never will) or `unknown` (either is allowed).
 *
 * The run reports each request to `asked` and each response to `answered`. At its end, it passes the newest committed
 * membership to `judge`, as `decided`. That is undefined if the run has seen none. A node is added and removed at most
 * once, so this final membership shows which changes took effect.
 */
export class MembershipChangesCheck {
  /** The nodes that were to be added, whether or not a response has come. */
  private readonly requestedAdditions = new Set<NodeId>()
  /** The response to each request to add a node. */
  private readonly additionResponses = new Map<NodeId, Answer>()
  /** For each node that was to be removed, how many of those requests have not been rejected. */
  private readonly unrejectedRemovals = new Map<NodeId, number>()
  /** The nodes whose removal was answered with `ok`. */
  private readonly acknowledgedRemovals = new Set<NodeId>()

  asked(changes: readonly MembershipChange[]): void {
    for (const { type, id } of changes) {
      if (type === 'remove') this.countRemoval(id, 1)
      if (type === 'addVoter' || type === 'addLearner') this.requestedAdditions.add(id)
    }
  }

  answered(changes: readonly MembershipChange[], outcome: Answer): void {
    for (const { type, id } of changes) {
      if (type === 'addVoter' || type === 'addLearner') this.additionResponses.set(id, outcome)
      if (type === 'remove' && outcome === 'ok') this.acknowledgedRemovals.add(id)
      if (type === 'remove' && outcome === 'rejected') this.countRemoval(id, -1)
    }
  }

  private countRemoval(id: NodeId, difference: 1 | -1): void {
    this.unrejectedRemovals.set(id, (this.unrejectedRemovals.get(id) ?? 0) + difference)
  }

  /** Whether some request to remove the node has taken effect, or still may. */
  private mayBeRemoved(id: NodeId): boolean {
    return (this.unrejectedRemovals.get(id) ?? 0) > 0
  }

  /** Whether the node's removal was requested, and the decided membership no longer lists it. */
  isRemoved(id: NodeId, decided: Membership | undefined): boolean {
    return this.mayBeRemoved(id) && decided !== undefined && !membersOf(decided).includes(id)
  }

  /** Checks all responses against the final membership. */
  judge(decided: Membership | undefined, context: CheckContext): void {
    if (this.additionResponses.size + this.unrejectedRemovals.size === 0) return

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

    // A rejected addition must have had no effect. An acknowledged one must last, unless a removal has undone it.
    for (const [id, outcome] of this.additionResponses) {
      if (outcome === 'rejected' && members.includes(id)) return `${id} was certainly not added, but the ${memberList}`
      if (outcome === 'ok' && !this.mayBeRemoved(id) && !members.includes(id))
        return `${id} was added, but the ${memberList}`
    }

    // An acknowledged removal must have had its effect. While a change of voters is in transition (a joint membership),
    // the removed node is still listed among the outgoing voters. That is allowed here, so those are left out.
    // `learnersNext` are the voters that become learners when the transition ends.
    const staying = new Set([...decided.voters, ...decided.learners, ...decided.learnersNext])
    for (const id of this.acknowledgedRemovals) if (staying.has(id)) return `${id} was removed, but the ${memberList}`

    // A member must remain if every request to remove it was rejected. A node was certainly a member if it is an
    // initial one, which nobody asked to add, or if its addition was acknowledged.
    for (const id of this.unrejectedRemovals.keys()) {
      const wasMember = !this.requestedAdditions.has(id) || this.additionResponses.get(id) === 'ok'
      if (wasMember && !this.mayBeRemoved(id) && !members.includes(id))
        return `${id} was certainly not removed, but the ${memberList}`
    }

    return undefined
  }
}
