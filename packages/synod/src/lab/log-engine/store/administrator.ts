import { Rejected, type NodeId } from '../../../core/index.ts'
import type { Answer, RunContext } from '../../../simulator/index.ts'
import type { MembershipChangesCheck } from '../checks/membership-changes-check.ts'
import type { QuorumAfterChange } from '../checks/quorum-after-change.ts'
import { checkReleasedVoters } from '../checks/released-voters.ts'
import type { StoreMember } from '../tested-engine.ts'
import { changesOf, type EngineAdminOperation } from './admin-operations.ts'
import { pace } from './store-workload.ts'

/** How long a leadership transfer may go unanswered. `pace` is the time scale of a run, in milliseconds. */
const transferTimeout = 10 * pace

/** The checks that must hear of each membership change, and of its response. */
interface ChangeChecks<Message, Durable> {
  /** Checks that each acknowledged change takes effect, and that no rejected one does. */
  readonly changesCheck: MembershipChangesCheck
  /** Checks that no change leaves the cluster without a working quorum. */
  readonly quorumCheck: QuorumAfterChange<StoreMember<Message, Durable>> | undefined
}

/** Sends the admin operations of a simulated run, membership changes and leadership transfers, to the members. */
export class Administrator<Message, Durable> {
  /** The simulator's services for this run. Its `world` has the nodes, and the schedule of future events. */
  private readonly stage: RunContext<StoreMember<Message, Durable>>
  private readonly checks: ChangeChecks<Message, Durable>

  constructor(stage: RunContext<StoreMember<Message, Durable>>, checks: ChangeChecks<Message, Durable>) {
    this.stage = stage
    this.checks = checks
  }

  /** Submits an operation at a member. A response is `ok`, `rejected` or `unknown`. A node that is down gives none. */
  submit(id: NodeId, request: EngineAdminOperation, answer: (how: Answer) => void): void {
    const { member } = this.stage.world.node(id)
    if (member === undefined) return

    const { leader, membership } = member.status
    if (request.type === 'transfer') {
      // `of` lists the candidates for the successor.
      const to = request.of.find((voter) => voter !== leader && membership.voters.includes(voter))
      this.transfer(leader ?? id, to, answer)
      return
    }

    // The operation was drawn before the run. Turn it into changes that suit the cluster as it is now, if any do.
    const isDown = (other: NodeId): boolean => !this.stage.world.isUp(other)
    const changes = changesOf(request, { leader, membership, isDown })
    if (changes.length === 0) {
      answer('rejected')
      return
    }

    const { changesCheck, quorumCheck } = this.checks
    changesCheck.asked(changes)
    // `requested` returns the function with which this check is told the outcome.
    const reportToQuorumCheck = quorumCheck?.requested(changes)
    member.change(changes, (outcome) => {
      // The outcome is the new membership, or an error. Only a `Rejected` error means that nothing has changed.
      let how: Answer = outcome instanceof Rejected ? 'rejected' : 'unknown'
      if ('membership' in outcome) {
        how = 'ok'
        // An operator may now switch a removed voter off, so the cluster must no longer need the old voters.
        checkReleasedVoters(this.stage, changes, outcome.index)
      }

      changesCheck.answered(changes, how)
      reportToQuorumCheck?.(how)
      answer(how)
    })
  }

  /**
   * Sends a leadership transfer to the node that the contacted member considers the leader. If `to` is undefined, the
   * leader chooses its successor.
   */
  private transfer(leader: NodeId, to: NodeId | undefined, answer: (how: Answer) => void): void {
    const { world } = this.stage
    if (!world.isUp(leader)) {
      answer('rejected')
      return
    }

    // The leader may crash before it handles the request. So a timeout answers too, and the first answer counts.
    world.schedule.after(transferTimeout, () => answer('unknown'))
    // `act` runs the request as an event of the leader's process.
    world.act(leader, () => {
      const isAccepted = world.node(leader).member?.transfer(to) === true
      answer(isAccepted ? 'ok' : 'rejected')
    })
  }
}
