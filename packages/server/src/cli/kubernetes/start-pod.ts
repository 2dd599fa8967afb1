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
  // Wrong settings must be reported before they change the membership.
  const { directory } = resolveConfig(pod.startOptions([]))
  refuseForeignData(directory, options)
  const asEtcd = false
  const log = openProcessLog(options, directory, asEtcd)

  // The first process of a container ignores signals that it has no handler for. `start` adds its own handler once the
  // member serves, so while this one is the only one, there is nothing to stop gracefully.
  const exitUnlessServing = (): void => {
    const isOnlyHandler = process.listenerCount('SIGTERM') === 1
    if (isOnlyHandler) exitNow(exitCodes.ok)
  }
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

/**
 * Runs in the background until `stopped` aborts. Records that the cluster exists, and removes the members of pods that
 * were deleted without leaving. If the cluster has been replaced, stops the member, so that Kubernetes restarts it.
 */
async function reconcile(pod: Pod, volume: Volume, log: Logger, stopped: AbortController): Promise<void> {
  const { signal } = stopped
  // One round. Returns a failure to report, if any.
  const step = async (): Promise<CommandError | undefined> => {
    const cluster = await volume.cluster()
    if (cluster !== undefined && (await readRecord(pod)).replaced.includes(cluster)) {
      log.warn(`cluster ${cluster} was replaced, so this pod restarts`)
      stopped.abort()
      process.kill(process.pid, 'SIGTERM')
      return undefined
    }

    const found = await attempt(pod.membership([pod.ordinal]))
    // A missing quorum is not reported here, because the member logs that itself.
    if (found instanceof CommandError) return isUnavailable(found) ? undefined : found

    // Record it every time, because a reinstallation of the chart may have emptied the ConfigMap.
    await recordCluster(pod, found.cluster, await volume.forcedFrom())
    const [failure] = await removeSurplus(pod, found, log)
    return failure
  }

  let lastReported: string | undefined
  while (!signal.aborted) {
    const failure = await attempt(step())
    const problem = failure?.message
    if (problem !== undefined && problem !== lastReported)
      log.warn(`cannot compare the membership with the StatefulSet, and will retry: ${problem}`)
    lastReported = problem
    await sleep(reconcilePauseTimeouts * pod.options.electionTimeout, undefined, { ref: false })
  }
}

/** Whether the member cannot serve at the moment, because it has no quorum or is still a learner. */
function isUnavailable({ cause }: CommandError): boolean {
  return cause instanceof Rejected && cause.code === Code.unavailable
}
