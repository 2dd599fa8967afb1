import { present, type NodeId } from '../../core/index.ts'
import { quorumOf } from '../../protocols/pbft/index.ts'
import { declareCheck, type CheckContext } from '../../simulator/index.ts'
import { checkNames } from '../log-engine/checks/store-checks.ts'
import type { ObservedPbft } from './observed-pbft.ts'

interface Removal {
  readonly removed: NodeId
  /** The honest member that has just acknowledged the removal. */
  readonly acknowledgedBy: NodeId
}

/**
 * A simulated PBFT run calls this check when an honest member acknowledges the removal of a voter. The administrator
 * may then switch that voter off, so the cluster must not need it again, even if all members lose power now.
 *
 * The voters (`state.replicas`) form a numbered "configuration". The check demands that a quorum of the new voters has
 * the new configuration on disk. Faulty voters count toward that quorum, because they can claim anything.
 *
 * `observers` gives access to the state of each honest member.
 */
export function checkStoredHandover(
  context: CheckContext,
  observers: ReadonlyMap<NodeId, ObservedPbft>,
  faulty: readonly NodeId[],
  { removed, acknowledgedBy }: Removal,
): void {
  const check = declareCheck(context, checkNames.releasedVoters)
  // Note that this run has exercised the check.
  check.markInForce()

  const { state } = present(observers.get(acknowledgedBy), 'a member that responds must have a replica')
  const acknowledgement = `${acknowledgedBy} acknowledged the removal of ${removed}`
  if (state.replicas.includes(removed)) {
    check.fail(`${acknowledgement}, which is still a voter`)
    return
  }

  const hasStored = (id: NodeId): boolean => (observers.get(id)?.storedConfiguration ?? 0) >= state.configuration
  const lacking = state.replicas.filter((id) => !faulty.includes(id) && !hasStored(id))
  if (state.replicas.length - lacking.length >= quorumOf(state)) return

  check.fail(`${acknowledgement} before ${lacking.join(', ')} had the new configuration on disk`)
}
