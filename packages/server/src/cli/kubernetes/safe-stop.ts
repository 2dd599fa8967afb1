import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import { CommandError } from '../../base/exit.ts'
import { ApiError } from './api-server.ts'
import { attempt } from './attempt.ts'
import { firstOrdinals } from './pod.ts'
import type { Pod, PodHealth } from './pod.ts'
import { isSurplus, removeSurplus } from './scale-down.ts'

// Delays the stop of a pod's member while the quorum depends on it.
//
// The StatefulSet controller ignores disruption budgets. It restarts a pod while one with a lower ordinal is down, and
// it stops all surplus pods (those beyond its replicas) at once. So each member decides for itself when it can stop,
// within the grace period.

/** For how many election timeouts a pod tries to reach the API server and a majority, before it gives up on them. */
const timeoutsToWait = 30

export interface StopRequest extends Pick<PodHealth, 'voters'> {
  /** The ordinal of the pod that wants to stop. */
  readonly self: number
  readonly replicas: number
  /** The other pods that are terminating or gone. */
  readonly deleted: readonly number[]
}

/** Whether the member must keep running for the cluster to keep its quorum. */
export function isNeeded({ self, replicas, voters, deleted }: StopRequest): boolean {
  if (!voters.some(({ ordinal }) => ordinal === self)) return false
  // A surplus voter stays until it is removed, because the remaining pods may not be a quorum of the old membership.
  if (isSurplus(self, replicas)) return true

  const isScalingDown = voters.some(({ ordinal }) => isSurplus(ordinal, replicas))
  if (!isScalingDown) {
    // Waiting cannot help in so small a cluster, or if all pods are meant to stop.
    if (Math.max(replicas, voters.length) < 3) return false
    if (firstOrdinals(replicas).every((ordinal) => ordinal === self || deleted.includes(ordinal))) return false
  }

  // Of two terminating pods, the one with the higher ordinal goes first.
  const leaving = new Set<number | undefined>([self, ...deleted.filter((ordinal) => ordinal > self)])
  const staying = voters.filter(({ ordinal, isHealthy }) => isHealthy && !leaving.has(ordinal))
  return 2 * staying.length <= voters.length
}

/**
 * Called when the pod is told to stop. Checks once per election timeout, and resolves when the member is not needed, or
 * when waiting cannot help. After a scale-down, it also removes the surplus members.
 */
export async function waitUntilSafeToStop(pod: Pod, log: Logger, signal: AbortSignal): Promise<void> {
  const { electionTimeout } = pod.options
  const deadline = performance.now() + timeoutsToWait * electionTimeout
  // The last number of replicas that the API server has reported.
  let replicas: number | undefined
  // Whether this pod has seen that a running majority depends on it. If so, the deadline no longer applies.
  let hadMajority = false
  let lastReported = ''

  for (; !signal.aborted; await sleep(electionTimeout)) {
    const replicasOrError = await attempt(pod.replicas())
    // With 0 replicas, the whole cluster is meant to stop.
    if (replicasOrError === 0 || (!hadMajority && isUninstalled(replicasOrError))) return
    if (typeof replicasOrError === 'number') replicas = replicasOrError
    // Without the number of replicas, this stop cannot be told from a scale-down, so wait for the API server.
    if (replicas === undefined && performance.now() < deadline) continue

    // A surplus pod first tries to have its member removed from the cluster.
    const leaveFailure = isSurplus(pod.ordinal, replicas ?? 0) ? await attempt(leave(pod, log)) : undefined
    const health = await attempt(pod.health())
    if (signal.aborted) return
    if (!(health instanceof CommandError) && !isNeeded(await requestOf(pod, health, replicas))) return

    if (health instanceof CommandError || !health.reachesMajority) {
      // Without a majority, wait for one until the deadline. But a pod on which the quorum has depended keeps waiting
      // when yet another member fails, because the pod that replaces it might not start.
      const keepsWaiting = hadMajority ? !isUninstalled(replicasOrError) : performance.now() < deadline
      if (keepsWaiting) continue
      const why = health instanceof CommandError ? health.message : 'the quorum is already lost'
      log.warn(`this pod stops without waiting for the others: ${why}`)
      return
    }

    hadMajority = true
    const reason =
      leaveFailure === undefined ? dependenceText(pod, health) : `it cannot leave the cluster: ${leaveFailure.message}`
    const override = `kubectl delete pod ${pod.options.name} --grace-period=1`
    if (reason !== lastReported)
      log.warn(`this pod keeps running, because ${reason}. To stop it anyway, run: ${override}`)
    lastReported = reason
  }
}

/** The StatefulSet, or the pod's service account or role, has been deleted. */
function isUninstalled(outcome: unknown): boolean {
  return outcome instanceof ApiError && [401, 403, 404].includes(outcome.status)
}

/** Removes the surplus members, which include this pod's. Returns the first failure, or undefined if there is none. */
async function leave(pod: Pod, log: Logger): Promise<CommandError | undefined> {
  const replicas = await pod.replicas()
  const membership = await pod.membership(firstOrdinals(replicas))
  const [failure] = await removeSurplus(pod, membership, log)
  return failure
}

/** Collects what `isNeeded` must know. Without the API server, it assumes that all other pods stay. */
async function requestOf(pod: Pod, { voters }: PodHealth, replicas: number | undefined): Promise<StopRequest> {
  const podCount = Math.max(replicas ?? 0, ...voters.map(({ ordinal = 0 }) => ordinal + 1))
  const ordinalIfDeleted = async (ordinal: number): Promise<number[]> => {
    const isDeleted = await attempt(pod.api.isDeleted(pod.nameOf(ordinal)))
    return isDeleted === true ? [ordinal] : []
  }
  const deleted = await Promise.all(pod.others(podCount).map(ordinalIfDeleted))
  return { self: pod.ordinal, replicas: replicas ?? podCount, voters, deleted: deleted.flat() }
}

function dependenceText(pod: Pod, { voters }: PodHealth): string {
  const names = voters.flatMap(({ ordinal, isHealthy }) =>
    isHealthy || ordinal === undefined ? [] : pod.nameOf(ordinal),
  )
  const cause = names.length === 0 ? 'other pods are joining or stopping' : `not healthy: ${names.join(', ')}`
  return `the quorum depends on it (${cause})`
}
