import { setTimeout as sleep } from 'node:timers/promises'
import { Rejected } from '@synod/client/internal/cluster'
import type { Logger } from 'synod/internal/core'
import { Code } from 'synod/internal/grpc'
import { CommandError, exitCodes } from '../../config/exit.ts'
import { resolveConfig } from '../../config/server-config.ts'
import { exitNow } from '../start/force-exit.ts'
import { refuseForeignData } from '../start/foreign-directory.ts'
import { createLogger } from '../start/logging.ts'
import { start } from '../start/start.ts'
import { onStopSignals } from '../stop-signals.ts'
import { attempt } from './attempt.ts'
import { recordCluster } from './bootstrap-record.ts'
import { prepareMember } from './join.ts'
import { Pod } from './pod.ts'
import type { PodOptions } from './pod.ts'
import { leaveIfSurplus, removeSurplus } from './scale-down.ts'
import { Volume } from './volume.ts'

/** `synod kubernetes start`: runs a pod's member, and keeps the membership equal to the StatefulSet's pods. */
export async function startPod(options: PodOptions): Promise<number> {
  const pod = new Pod(options)
  // Wrong settings must be reported before they change the membership.
  const { directory } = resolveConfig(pod.startOptions([]))
  refuseForeignData(directory, options)
  const log = createLogger(options.logLevel, options.logFormat, { outputs: options.logOutputs })
  // The first process of a container ignores signals that it has no handler for.
  const exit = (): void => exitNow(exitCodes.ok)
  const removeHandlers = onStopSignals(exit, exit)
  const settings = await prepareMember(pod, new Volume(directory), log).finally(removeHandlers)
  const stopped = new AbortController()
  void reconcile(pod, log, stopped.signal)
  try {
    return await start(settings, { log, beforeStop: async () => leaveIfSurplus(pod, log) })
  } finally {
    stopped.abort()
  }
}

/** Records that the cluster exists, and removes the members of pods that were deleted without leaving. */
async function reconcile(pod: Pod, log: Logger, signal: AbortSignal): Promise<void> {
  const step = async (): Promise<CommandError | undefined> => {
    const found = await attempt(pod.membership([pod.ordinal]))
    // The member itself reports that it has no quorum.
    if (found instanceof CommandError) return isUnavailable(found) ? undefined : found
    // Every time, because a reinstallation of the chart may have emptied the ConfigMap.
    await recordCluster(pod, found.cluster)
    return (await removeSurplus(pod, found, log))[0]
  }
  for (let reported: string | undefined; !signal.aborted;) {
    const problem = (await attempt(step()))?.message
    if (problem !== undefined && problem !== reported)
      log.warn(`cannot compare the membership with the StatefulSet, and will retry: ${problem}`)
    reported = problem
    await sleep(10 * pod.options.electionTimeout, undefined, { ref: false })
  }
}

/** A learner, too, is only unavailable for now. */
function isUnavailable({ cause }: CommandError): boolean {
  return cause instanceof Rejected && cause.code === Code.unavailable
}
