import type { Logger } from 'synod/internal/core'
import { CommandError } from '../../base/exit.ts'
import { attempt } from './attempt.ts'
import { firstOrdinals } from './pod.ts'
import type { Pod, PodMembership } from './pod.ts'

/**
 * Whether a pod is left over from scaling down a StatefulSet. Pods are numbered from 0 by their "ordinal", so with 3
 * replicas, `synod-3` is surplus. Scaling to 0 only stops the cluster, which keeps its members, so it makes none
 * surplus. `ordinal` is undefined for a member that runs outside the StatefulSet.
 */
export function isSurplus(ordinal: number | undefined, replicas: number): boolean {
  return replicas > 0 && ordinal !== undefined && ordinal >= replicas
}

/**
 * Removes the members of surplus pods from the cluster, and returns the failures.
 *
 * The number of replicas is read here, after the caller has read the membership. In the opposite order, a scale-up in
 * between could add a member that the old number would make look surplus.
 */
export async function removeSurplus(pod: Pod, { members }: PodMembership, log: Logger): Promise<CommandError[]> {
  const replicas = await pod.replicas()
  const failures: CommandError[] = []
  for (const { id, ordinal } of members.filter((member) => isSurplus(member.ordinal, replicas))) {
    // The request goes to the pods that stay. `attempt` returns a refusal instead of throwing it, so the loop goes on:
    // the cluster may refuse to remove a running member until a failed one, later in the list, has been removed.
    const outcome = await attempt(pod.remove(firstOrdinals(replicas), id))
    if (outcome instanceof CommandError) failures.push(outcome)
    else log.info(`removed member ${id} (${pod.statefulSet}-${ordinal}) after scaling down to ${replicas} replicas`)
  }
  return failures
}
