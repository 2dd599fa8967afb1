import { setTimeout as sleep } from 'node:timers/promises'
import { Rejected } from '@synod/client/internal/cluster'
import type { Logger } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { resolveConfig } from '../../config/resolve-config.ts'
import { exitNow } from '../start/force-exit.ts'
import { refuseForeignData } from '../../snapshots/foreign-directory.ts'
import { openProcessLog } from '../start/process-log.ts'
import { start } from '../start/start.ts'
import { onStopSignals, serverStopSignals } from '../../terminal/stop-signals.ts'
import { attempt } from './attempt.ts'
import { readRecord, recordCluster } from './bootstrap-record.ts'
import { prepareMember } from './join.ts'
import { Pod } from './pod.ts'
import type { PodOptions } from './pod.ts'
import { waitUntilSafeToStop } from './safe-stop.ts'
import { removeSurplus } from './scale-down.ts'
import { Volume } from './volume.ts'

/** The pause between two rounds of `reconcile`, in election timeouts. */
const reconcilePauseTimeouts = 10

/** `synod kubernetes start`: runs a pod's member, and keeps the membership equal to the StatefulSet's pods. */
export async function startPod(options: PodOptions): Promise<number> {
  const pod = new Pod(options)
  // Validate the settings now, for a member without peers. `prepareMember` may add this pod to the cluster, which must
  // not happen if the member then cannot start.
  const { directory } = resolveConfig(pod.startOptions([]))
  refuseForeignData(directory, options)

  const asEtcd = false
  const log = openProcessLog(options, directory, asEtcd)

  // The first process of a container ignores any signal for which it has no handler, so a pod that is still waiting to
  // join could not be stopped. This handler exits in that phase. Once the member serves, `start` adds a second handler,
  // which stops gracefully, and this one then does nothing.
  const exitUnlessServing = (): void => {
    const isOnlyHandler = process.listenerCount('SIGTERM') === 1
    if (isOnlyHandler) exitNow(exitCodes.ok)
  }
  // The same handler serves for the first signal and for a repeated one.
  onStopSignals(exitUnlessServing, exitUnlessServing, serverStopSignals())

  const volume = new Volume(directory)
  const settings = await prepareMember(pod, volume, log)

  const stopped = new AbortController()
  void reconcile(pod, volume, log, stopped)
  try {
    return await start(settings, { log, beforeStop: async () => waitUntilSafeToStop(pod, log, stopped.signal) })
  } finally {
    stopped.abort()
  }
}

/** Runs `reconcileOnce` periodically in the background, until `stopped` aborts. */
async function reconcile(pod: Pod, volume: Volume, log: Logger, stopped: AbortController): Promise<void> {
  let lastReported: string | undefined
  while (!stopped.signal.aborted) {
    // `attempt` returns a `CommandError` instead of throwing it, so thrown and returned failures are treated alike.
    const failure = await attempt(reconcileOnce(pod, volume, log, stopped))
    const problem = failure?.message
    if (problem !== undefined && problem !== lastReported)
      log.warn(`cannot compare the membership with the StatefulSet, and will retry: ${problem}`)
    lastReported = problem

    // With `ref: false`, the timer does not keep the process alive.
    await sleep(reconcilePauseTimeouts * pod.options.electionTimeout, undefined, { ref: false })
  }
}

/**
 * Brings the cluster and Kubernetes into agreement. The pods share a ConfigMap, the "record", which says which cluster
 * is the current one and which ones a restore has replaced. Returns a failure to report, if any.
 */
async function reconcileOnce(
  pod: Pod,
  volume: Volume,
  log: Logger,
  stopped: AbortController,
): Promise<CommandError | undefined> {
  // A member of a replaced cluster must stop. Kubernetes restarts the pod, which then joins the new cluster.
  const cluster = await volume.cluster()
  if (cluster !== undefined && (await readRecord(pod)).replaced.includes(cluster)) {
    log.warn(`cluster ${cluster} was replaced, so this pod restarts`)
    // Abort first, so that the stop does not wait for the sake of the old cluster's quorum.
    stopped.abort()
    process.kill(process.pid, 'SIGTERM')
    return undefined
  }

  // Ask this pod's own member for the membership. A pod is identified by its `ordinal`, its number in the StatefulSet.
  // A missing quorum is not reported, because the member logs that itself.
  const membership = await attempt(pod.membership([pod.ordinal]))
  if (membership instanceof CommandError) return isUnavailable(membership) ? undefined : membership

  // Record the cluster in every round, because a reinstallation of the Helm chart may have emptied the ConfigMap.
  // `forcedFrom` lists the clusters that this one has replaced through `--force-new-cluster`.
  await recordCluster(pod, membership.cluster, await volume.forcedFrom())
  // After a scale-down, a pod may have been deleted before it could remove its own member.
  const [failure] = await removeSurplus(pod, membership, log)
  return failure
}

/** Whether the member cannot serve at the moment, because it has no quorum or is still a learner. */
function isUnavailable({ cause }: CommandError): boolean {
  return cause instanceof Rejected && cause.code === Code.unavailable
}
