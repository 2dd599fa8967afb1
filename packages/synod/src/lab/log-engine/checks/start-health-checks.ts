import type { FaultModel, Milliseconds, NodeId } from '../../../core/index.ts'
import { declareCheck, type Plan, type RunContext } from '../../../simulator/index.ts'
import type { StoreMember } from '../tested-engine.ts'
import { PlacementCheck } from './placement-check.ts'
import { QuorumAfterChange } from './quorum-after-change.ts'
import { checkNames } from './store-checks.ts'
import { ToleranceCheck } from './tolerance-check.ts'

interface Cluster {
  readonly faultModel: FaultModel
  readonly electionTimeout: Milliseconds
  /** The Byzantine members. */
  readonly liars: ReadonlySet<NodeId>
  /** The members' leader priorities, if the run has any. */
  readonly priorities: Readonly<Record<NodeId, number>> | undefined
}

/** What the run must know about the checks that `startHealthChecks` has started. */
export interface HealthChecks<Message, Durable> {
  /** The run must report its membership changes to this check. */
  readonly quorumCheck: QuorumAfterChange<StoreMember<Message, Durable>>
  /** How long the run must go on after its faults have ended. */
  readonly calmTime: Milliseconds
}

/**
 * Starts the three checks of a simulated run that rely on members sharing their health:
 *
 * - A membership change leaves a working quorum.
 * - Members report the true number of further failures that the cluster tolerates.
 * - Leadership settles on the highest priority.
 */
export function startHealthChecks<Message, Durable>(
  stage: RunContext<StoreMember<Message, Durable>>,
  plan: Plan,
  { faultModel, electionTimeout, liars, priorities }: Cluster,
): HealthChecks<Message, Durable> {
  const quorumCheck = new QuorumAfterChange(stage.world, faultModel, declareCheck(stage, checkNames.quorumAfterChange))

  // `run` makes a check inspect the cluster at regular intervals, for the rest of the run.
  const tolerance = new ToleranceCheck(stage, { faultModel, electionTimeout, liars })
  tolerance.run()
  if (priorities === undefined) return { quorumCheck, calmTime: 0 }

  const placement = new PlacementCheck(stage, plan, { electionTimeout, priorities })
  placement.run()
  return { quorumCheck, calmTime: placement.calmTime }
}
