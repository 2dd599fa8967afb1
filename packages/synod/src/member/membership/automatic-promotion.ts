import type { Milliseconds, NodeId } from '../../core/index.ts'
import { conditions, isHealthy } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'status'>

/**
 * Decides, on the leader, whether a learner may become a voter.
 *
 * The engine wants to promote a new member as soon as its log has caught up. But the engine sees only that the learner
 * stores entries, not whether it is otherwise healthy. So it asks here first, and the same two conditions apply as when
 * an operator promotes a learner: the learner must be healthy, and the enlarged set of voters must be able to commit.
 * Saying no costs nothing, because the cluster goes on with its current voters.
 */
export class AutomaticPromotion {
  private readonly core: Core
  private readonly health: Health
  /** The earliest time at which a learner is asked for its health report again. */
  private nextRequestAt: Milliseconds = -Infinity

  constructor(core: Core, health: Health) {
    this.core = core
    this.health = health
  }

  /** Whether the learner may be promoted now. */
  allows(learner: NodeId): boolean {
    const condition = this.health.conditionOf(learner)
    // A learner that has only just connected has sent no health report yet, and so still counts as unreachable.
    if (condition === 'unreachable') this.askForReport(learner)

    return isHealthy(condition) && this.hasQuorumAfterPromoting(learner)
  }

  /** Whether enough voters would be in a condition to vote, once the learner is one of them. */
  private hasQuorumAfterPromoting(learner: NodeId): boolean {
    const { health } = this
    const voters = [...this.core.status.membership.voters, learner]
    const helpsToCommit = (id: NodeId): boolean => conditions[health.conditionOf(id)].votes

    // Only the final set of voters is judged, so the list of `outgoing` voters, which would need a quorum too, is left
    // empty.
    const votersBeyondQuorum = health.spare({ voters, outgoing: [] }, helpsToCommit)
    return votersBeyondQuorum >= 0
  }

  /** Asks for a report without waiting for the next regular health check, but at most once per retry interval. */
  private askForReport(learner: NodeId): void {
    const now = this.core.ports.clock.now()
    if (now < this.nextRequestAt) return

    this.nextRequestAt = now + this.core.options.retry
    this.health.ask(learner)
  }
}
