import type { Milliseconds, NodeId } from '../../core/index.ts'
import { conditions, isHealthy } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'status'>

/**
 * Tells a leader's engine whether a learner that has caught up may become a voter. The engine sees only that the learner
 * stores entries. The conditions are those for an operator's promotion: the learner is healthy, and the new voters can
 * commit. Waiting costs nothing, because the cluster goes on with its current voters.
 */
export class AutomaticPromotion {
  private readonly core: Core
  private readonly health: Health
  /** The earliest time at which a learner is asked for its health report again. */
  private askAt: Milliseconds = -Infinity

  constructor(core: Core, health: Health) {
    this.core = core
    this.health = health
  }

  /** Whether the learner may be promoted now. If its health is not known, it is asked for a report. */
  allows(learner: NodeId): boolean {
    const { health } = this
    const condition = health.conditionOf(learner)
    if (condition === 'unreachable') this.askForReport(learner)
    if (!isHealthy(condition)) return false

    const voters = [...this.core.status.membership.voters, learner]
    const helpsToCommit = (id: NodeId): boolean => conditions[health.conditionOf(id)].votes
    // `spare` is the number of such voters beyond a quorum.
    return health.spare({ voters, outgoing: [] }, helpsToCommit) >= 0
  }

  /** Asks at once, because a learner that has just connected would otherwise wait for the next health check. */
  private askForReport(learner: NodeId): void {
    const now = this.core.ports.clock.now()
    if (now < this.askAt) return

    this.askAt = now + this.core.options.retry
    this.health.ask(learner)
  }
}
