import { isJoint, type EngineStatus, type Index, type MembershipChange, type NodeId } from '../../../core/index.ts'
import { declareCheck, type CheckContext } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/** What the check needs from a simulated run: each node's status, if it has a process. */
interface Stage extends CheckContext {
  readonly world: {
    readonly nodes: ReadonlyMap<NodeId, { readonly member?: { readonly status: EngineStatus } | undefined }>
  }
}

/**
 * Checks that the old voters are no longer needed when a membership change is acknowledged, because an operator may
 * switch them off at once. `StoreRun` calls it at that moment, with the change's log index.
 *
 * While a membership is "joint", decisions need a quorum of the old (`outgoing`) voters as well as of the new ones. So
 * some member must already have committed both the change and the end of any joint membership.
 */
export function checkReleasedVoters(stage: Stage, changes: readonly MembershipChange[], index: Index): void {
  // Only these kinds of change alter the voters at once.
  if (!changes.some(({ type }) => type === 'remove' || type === 'demote' || type === 'promote')) return

  const check = declareCheck(stage, checkNames.releasedVoters)
  check.inForce()

  const statuses = [...stage.world.nodes.values()].flatMap(({ member }) => member?.status ?? [])
  const pastTheChange = statuses.filter(({ decided }) => decided >= index)
  if (pastTheChange.some(({ committedMembership }) => !isJoint(committedMembership))) return

  const needed = pastTheChange[0]?.committedMembership.outgoing ?? []
  check.fail(`the change at index ${index} was acknowledged while a quorum of ${needed.join(', ')} was still needed`)
}
