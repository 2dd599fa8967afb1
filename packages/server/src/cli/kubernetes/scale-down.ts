import type { Logger } from 'synod/internal/core'
import { CommandError } from '../../base/exit.ts'
import { attempt } from './attempt.ts'
import { firstOrdinals } from './pod.ts'
import type { Pod, PodMembership } from './pod.ts'

/**
 * Whether the pod is beyond the StatefulSet's replicas, as `synod-3` is after scaling down to 3. With 0 replicas the
 * cluster is only stopped, and keeps its members. `ordinal` is undefined for a member outside the StatefulSet.
 */
export function isSurplus(ordinal: number | undefined, replicas: number): boolean {
  return replicas > 0 && ordinal !== undefined && ordinal >= replicas
}

/**
 * Removes the members whose pods are beyond the StatefulSet's replicas, and returns the failures. The number of
 * replicas is read after the membership, so that a pod that has just joined is never compared with an older number.
 */
export async function removeSurplus(pod: Pod, { members }: PodMembership, log: Logger): Promise<CommandError[]> {
  const replicas = await pod.replicas()
  const failures: CommandError[] = []
  // A running member may be needed for the quorum until a failed one is removed, so a refusal does not end the loop.
  for (const { id, ordinal } of members.filter((member) => isSurplus(member.ordinal, replicas))) {
    const outcome = await attempt(pod.remove(firstOrdinals(replicas), id))
    if (outcome instanceof CommandError) failures.push(outcome)
    else log.info(`removed member ${id} (${pod.statefulSet}-${ordinal}) after scaling down to ${replicas} replicas`)
  }
  return failures
}
