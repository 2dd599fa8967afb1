import { isJoint, type EngineStatus, type Index, type MembershipChange, type NodeId } from '../../../core/index.ts'
import { declareCheck, type CheckContext } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/** The part of a simulated run that this check reads. A node's `member` is undefined while the node is down. */
interface SimulatedRun extends CheckContext {
  readonly world: {
    readonly nodes: ReadonlyMap<NodeId, { readonly member?: { readonly status: EngineStatus } | undefined }>
  }
}

/**
 * A simulator check for the moment at which the cluster acknowledges a membership change. `changeIndex` is the change's
 * position in the log.
 *
 * An operator who gets that acknowledgment may switch off a removed voter at once, so the cluster must no longer depend
 * on the old voters. It does depend on them while its membership is _joint_: in that transitional phase, a decision
 * needs a quorum of the old (`outgoing`) voters as well as a quorum of the new ones. So at least one member must have
 * committed the change, and be past the joint phase.
 */
export function checkReleasedVoters(run: SimulatedRun, changes: readonly MembershipChange[], changeIndex: Index): void {
  // Adding a member is not on this list, because a new member starts without a vote and is promoted later.
  const changesVoters = changes.some(({ type }) => type === 'remove' || type === 'demote' || type === 'promote')
  if (!changesVoters) return

  const check = declareCheck(run, checkNames.releasedVoters)
  // Record that this run has exercised the check. The simulator reports the checks that no run has exercised.
  check.markInForce()

  const runningStatuses = [...run.world.nodes.values()].flatMap(({ member }) => member?.status ?? [])
  // `decided` is the index up to which a member knows that the log is committed.
  const statusesWithChange = runningStatuses.filter(({ decided }) => decided >= changeIndex)
  const isJointPhaseOver = statusesWithChange.some(({ committedMembership }) => !isJoint(committedMembership))
  if (isJointPhaseOver) return

  const oldVoters = statusesWithChange[0]?.committedMembership.outgoing ?? []
  check.fail(
    `the change at index ${changeIndex} was acknowledged while a quorum of ${oldVoters.join(', ')} was still needed`,
  )
}
