import { isJoint, type EngineStatus, type Index, type MembershipChange, type NodeId } from '../../../core/index.ts'
import { declareCheck, type CheckContext } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

interface Stage extends CheckContext {
  readonly world: {
    readonly nodes: ReadonlyMap<NodeId, { readonly member?: { readonly status: EngineStatus } | undefined }>
  }
}

/**
 * Checks that the old voters are no longer needed when a change is acknowledged, because an operator may switch them
 * off at once. An engine releases them by ending the joint membership, so some member must have seen that end.
 */
export function checkReleasedVoters(stage: Stage, changes: readonly MembershipChange[], index: Index): void {
  if (!changes.some(({ type }) => type === 'remove' || type === 'demote' || type === 'promote')) return

  const check = declareCheck(stage, checkNames.releasedVoters)
  check.inForce()

  const statuses = [...stage.world.nodes.values()].flatMap(({ member }) => member?.status ?? [])
  const informed = statuses.filter(({ decided }) => decided >= index)
  if (informed.some(({ committedMembership }) => !isJoint(committedMembership))) return

  const needed = informed[0]?.committedMembership.outgoing ?? []
  check.fail(`the change at index ${index} was acknowledged while a quorum of ${needed.join(', ')} was still needed`)
}
