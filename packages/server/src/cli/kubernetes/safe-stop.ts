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
// Kubernetes may stop more pods at once than the cluster can spare, because the StatefulSet controller ignores
// disruption budgets. In an update, it restarts a pod even while one with a lower ordinal (the number in its name) is
// down. In a scale-down, it stops all "surplus" pods, those beyond the new number of replicas, at once. So after
// SIGTERM, each member uses its grace period to wait until it can stop safely.
//
// `attempt(promise)` returns a `CommandError` as a value, instead of throwing it.

/** For how many election timeouts a pod tries to reach the API server and a majority, before it gives up on them. */
const timeoutsToWait = 30

/** `voters` has each voter's `ordinal`, which is undefined outside the StatefulSet, and whether it `isHealthy`. */
export interface StopRequest extends Pick<PodHealth, 'voters'> {
  /** The ordinal of the pod that wants to stop. */
  readonly self: number
  readonly replicas: number
  /** The other pods that are terminating or gone. */
  readonly deleted: readonly number[]
}

/** Whether the member must keep running for the cluster to keep its quorum. */
export function isNeeded({ self, replicas, voters, deleted }: StopRequest): boolean {
  // Only a voter can be needed.
  if (!voters.some(({ ordinal }) => ordinal === self)) return false
  // A surplus voter stays until it is removed, because the remaining pods may not be a quorum of the old membership.
  if (isSurplus(self, replicas)) return true

  // The two exceptions below do not apply during a scale-down, whose removals need the quorum.
  const isScalingDown = voters.some(({ ordinal }) => isSurplus(ordinal, replicas))
  if (!isScalingDown) {
    // With fewer than three members, any stop breaks the quorum, so waiting cannot help.
    if (Math.max(replicas, voters.length) < 3) return false
    // Nor can it help if all other pods are being deleted too.
    if (firstOrdinals(replicas).every((ordinal) => ordinal === self || deleted.includes(ordinal))) return false
  }

  // Of two terminating pods, the one with the higher ordinal goes first. Otherwise they might both stop, or both wait
  // forever. So this pod counts the higher ones as gone, and the lower ones as staying.
  //
  // Say that pods 1 and 2 of three are terminating. Pod 2 counts on 0 and 1, which are a majority, and stops. Pod 1
  // counts only on 0, and waits until 2 is back.
  const leaving = new Set<number | undefined>([self, ...deleted.filter((ordinal) => ordinal > self)])
  const staying = voters.filter(({ ordinal, isHealthy }) => isHealthy && !leaving.has(ordinal))
  // The member is needed if the healthy voters that stay are no majority.
  return 2 * staying.length <= voters.length
}

/**
 * Called when the pod is told to stop. Checks once per election timeout, and resolves when the member may stop, or when
 * `signal` aborts because it has stopped for another reason.
 *
 * Each check applies the first row of this table that fits. The last column is for a pod that has seen a running
 * majority depend on it in an earlier check (`wasNeeded`). The deadline is `timeoutsToWait` election timeouts away.
 *
 *     Situation                          Not needed so far           Needed before
 *     The StatefulSet is scaled to 0     stops                       stops
 *     The chart is uninstalled           stops                       (see the rows below)
 *     The quorum does not need it        stops (the normal case)     stops
 *     A running majority needs it        waits                       waits
 *     No majority is running             waits until the deadline    waits until the chart is uninstalled
 */
export async function waitUntilSafeToStop(pod: Pod, log: Logger, signal: AbortSignal): Promise<void> {
  const { electionTimeout } = pod.options
  const deadline = performance.now() + timeoutsToWait * electionTimeout
  // The last number of replicas that the API server has reported. It is kept if a later request fails.
  let replicas: number | undefined
  // Whether this pod has ever seen a running majority that depends on it.
  let wasNeeded = false
  let lastReported = ''

  for (; !signal.aborted; await sleep(electionTimeout)) {
    // Step 1: ask Kubernetes how many pods there should be.
    const replicasOrError = await attempt(pod.replicas())
    const isScaledToZero = replicasOrError === 0
    const isChartGone = isUninstalled(replicasOrError)
    if (isScaledToZero || (isChartGone && !wasNeeded)) return

    if (typeof replicasOrError === 'number') replicas = replicasOrError
    // Without the number of replicas, this stop cannot be told from a scale-down, so wait for the API server.
    if (replicas === undefined && performance.now() < deadline) continue

    // Step 2: after a scale-down, a surplus pod tries to have its member removed from the cluster.
    const isSurplusPod = replicas !== undefined && isSurplus(pod.ordinal, replicas)
    const leaveFailure = isSurplusPod ? await attempt(leaveCluster(pod, log)) : undefined

    // Step 3: stop if the quorum can do without this member.
    const health = await attempt(pod.health())
    if (signal.aborted) return
    if (!(health instanceof CommandError)) {
      const request = await stopRequestOf(pod, health, replicas)
      if (!isNeeded(request)) return
    }

    // Step 4: if no majority is running, decide whether to wait for one.
    if (health instanceof CommandError || !health.reachesMajority) {
      // If this pod was needed before, the majority has been lost since, so yet another member has failed. This pod
      // then keeps running, because its replacement might fail to start too.
      const keepsWaiting = wasNeeded ? !isChartGone : performance.now() < deadline
      if (keepsWaiting) continue
      const why = health instanceof CommandError ? health.message : 'the quorum is already lost'
      log.warn(`this pod stops without waiting for the others: ${why}`)
      return
    }

    // Step 5: a running majority depends on this member. Tell the operator, and check again.
    wasNeeded = true
    const reason =
      leaveFailure === undefined ? dependenceText(pod, health) : `it cannot leave the cluster: ${leaveFailure.message}`
    const override = `kubectl delete pod ${pod.options.name} --grace-period=1`
    if (reason !== lastReported)
      log.warn(`this pod keeps running, because ${reason}. To stop it anyway, run: ${override}`)
    lastReported = reason
  }
}

/**
 * Whether the API server's error shows that the StatefulSet, or the pod's service account or role, has been deleted.
 */
function isUninstalled(outcome: unknown): boolean {
  return outcome instanceof ApiError && [401, 403, 404].includes(outcome.status)
}

/** Removes the surplus members, which include this pod's. Returns the first failure, or undefined if there is none. */
async function leaveCluster(pod: Pod, log: Logger): Promise<CommandError | undefined> {
  const replicas = await pod.replicas()
  const membership = await pod.membership(firstOrdinals(replicas))
  const [failure] = await removeSurplus(pod, membership, log)
  return failure
}

/** Collects what `isNeeded` must know. Without the API server, it assumes that all other pods stay. */
async function stopRequestOf(pod: Pod, { voters }: PodHealth, replicas: number | undefined): Promise<StopRequest> {
  // During a scale-down, voters may have ordinals beyond the number of replicas.
  const podCount = Math.max(replicas ?? 0, ...voters.map(({ ordinal = 0 }) => ordinal + 1))
  const ordinalIfDeleted = async (ordinal: number): Promise<number[]> => {
    const isDeleted = await attempt(pod.api.isDeleted(pod.nameOf(ordinal)))
    return isDeleted === true ? [ordinal] : []
  }
  const deleted = await Promise.all(pod.others(podCount).map(ordinalIfDeleted))
  return { self: pod.ordinal, replicas: replicas ?? podCount, voters, deleted: deleted.flat() }
}

/** Says why the quorum depends on this pod, for the log. */
function dependenceText(pod: Pod, { voters }: PodHealth): string {
  const unhealthyPods = voters.flatMap(({ ordinal, isHealthy }) =>
    isHealthy || ordinal === undefined ? [] : pod.nameOf(ordinal),
  )
  const cause =
    unhealthyPods.length === 0 ? 'other pods are joining or stopping' : `not healthy: ${unhealthyPods.join(', ')}`
  return `the quorum depends on it (${cause})`
}
