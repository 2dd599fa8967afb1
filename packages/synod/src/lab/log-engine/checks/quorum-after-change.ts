import type { FaultModel, Membership, MembershipChange, NodeId } from '../../../core/index.ts'
import type { Answer, Check, SimulatedNode, World } from '../../../simulator/index.ts'
import { currentFaults, type KnownFault } from './lasting-faults.ts'

/** A request to change the membership. */
interface Request {
  /** The request's removals, demotions and promotions, which are the changes that alter the voters directly. */
  readonly changes: readonly MembershipChange[]
  /** The machines that had a fault when it was made. */
  readonly faults: ReadonlyMap<NodeId, KnownFault>
}

/**
 * A cluster must refuse a membership change after which too few of its voters would work. For example, if c is down,
 * the voters a, b and c must not remove b, because a and c would have no quorum. This class checks that in a simulated
 * run.
 *
 * The run reports each request to `requested`, and each membership that appears in a log to `logged`. The check is made
 * at that second moment, and not at the response, because a change that loses the quorum never gets a response. A voter
 * counts as failed only if one fault has lasted all the way from the request until then.
 */
export class QuorumAfterChange<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly faultModel: FaultModel
  private readonly check: Check
  /** The requests that may still take effect, the oldest first. */
  private readonly requests = new Set<Request>()
  /** The sets of voters that have been checked already, each as a comma-separated list. */
  private readonly checkedVoters = new Set<string>()

  constructor(world: World<Simulated>, faultModel: FaultModel, check: Check) {
    this.world = world
    this.faultModel = faultModel
    this.check = check
  }

  /** Records a request, with the faults that exist now. The returned function must be called with the response. */
  requested(changes: readonly MembershipChange[]): (answer: Answer) => void {
    const voterChanges = changes.filter(({ type }) => ['remove', 'demote', 'promote'].includes(type))
    const faults = currentFaults(this.world)

    // A run's report says which checks it has put to the test. For this check, that needs a member with a fault.
    const hasEverStarted = (id: NodeId): boolean => this.world.node(id).life > 0
    const hasFaultyMember = [...faults.keys()].some(hasEverStarted)
    if (voterChanges.length > 0 && hasFaultyMember) this.check.markInForce()

    const request = { changes: voterChanges, faults }
    this.requests.add(request)
    return (answer) => {
      // A request with an unknown outcome may still take effect.
      if (answer !== 'unknown') this.requests.delete(request)
    }
  }

  /**
   * Called with each membership that is in some member's log. `decided` is the newest committed membership, if any is
   * known, and so is the one that is being changed.
   */
  logged({ voters }: Membership, decided: Membership | undefined): void {
    const key = voters.join()
    // A node that is added later begins with an empty membership, which is not a change.
    if (this.checkedVoters.has(key) || voters.length === 0) return

    this.checkedVoters.add(key)
    if (decided === undefined) return

    // Find the new voters whose fault has lasted since the request. If no request caused the change, none counts.
    const faultsAtRequest = this.findRequest(decided, voters)?.faults ?? []
    const failed = [...faultsAtRequest].filter(([id, fault]) => voters.includes(id) && fault.lasts())
    if (voters.length - failed.length >= this.faultModel.quorum(voters.length)) return

    const reasons = failed.map(([id, { text }]) => `${id} ${text}`).join(', and ')
    this.check.fail(
      `the voters were changed from ${decided.voters.join(', ')} to ${voters.join(', ')}, although ${reasons}`,
    )
  }

  /** Returns the oldest open request that explains how the membership `before` came to have these voters. */
  private findRequest(before: Membership, voters: readonly NodeId[]): Request | undefined {
    const isCause = ({ type, id }: MembershipChange): boolean => {
      // A joining member becomes a voter by itself once it has caught up, so no request is the cause of that.
      if (before.joining.includes(id)) return false

      const wasVoter = before.voters.includes(id)
      const isVoter = voters.includes(id)
      return type === 'promote' ? !wasVoter && isVoter : wasVoter && !isVoter
    }
    return [...this.requests].find(({ changes }) => changes.some(isCause))
  }
}
