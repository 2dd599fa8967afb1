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
 * Checks that a removed voter is no longer needed, even if all members lose power now. A simulated PBFT run calls it
 * when an honest member acknowledges a removal. A quorum of the new voters must have the new configuration on disk.
 * Faulty voters count toward it, because they can claim anything.
 *
 * A "configuration" is one set of voters (`state.replicas`), and configurations are numbered in order. `replicas` has
 * the observer of each honest member.
 */
export function checkStoredHandover(
  context: CheckContext,
  replicas: ReadonlyMap<NodeId, ObservedPbft>,
  faulty: readonly NodeId[],
  { removed, acknowledgedBy }: Removal,
): void {
  const check = declareCheck(context, checkNames.releasedVoters)
  check.markInForce()

  const { state } = present(replicas.get(acknowledgedBy), 'a member that responds must have a replica')
  const acknowledgement = `${acknowledgedBy} acknowledged the removal of ${removed}`
  if (state.replicas.includes(removed)) {
    check.fail(`${acknowledgement}, which is still a voter`)
    return
  }

  const hasStored = (id: NodeId): boolean => (replicas.get(id)?.storedConfiguration ?? 0) >= state.configuration
  const lacking = state.replicas.filter((id) => !faulty.includes(id) && !hasStored(id))
  if (state.replicas.length - lacking.length >= quorumOf(state)) return

  check.fail(`${acknowledgement} before ${lacking.join(', ')} had the new configuration on disk`)
}
