import { existsSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Logger } from 'synod/internal/core'
import { syncDirectory } from 'synod/internal/runtime'
import { CommandError } from '../../base/exit.ts'
import { resolveConfig } from '../../config/resolve-config.ts'
import { initialMemberIdentity } from '../../member/member-identity.ts'
import { readSnapshot } from '../../snapshots/read-snapshot.ts'
import { restoreDirectory } from '../../snapshots/restore-directory.ts'
import { attempt } from './attempt.ts'
import type { Restore } from './bootstrap-record.ts'
import type { Pod } from './pod.ts'
import type { Volume } from './volume.ts'

// The second half of restoring a snapshot in Kubernetes.
//
// In the first half, `synod kubernetes restore` has "staged" the snapshot, by putting a copy beside one pod's data
// directory, and has named the new cluster in the pods' shared ConfigMap. When that pod restarts, it turns the copy
// into its data directory. The command cannot do so itself, because only the pod's main process has all the member's
// settings.
//
// `Pod` is this pod, `Volume` is its data directory, and `Restore` is the ConfigMap's entry with the new cluster's ID.

export function stagingFolder({ directory }: Volume): string {
  return `${directory}.restore`
}

export function stagedSnapshot(volume: Volume, cluster: string): string {
  return join(stagingFolder(volume), `${cluster}.db`)
}

/** If the restore is staged on this volume, makes this pod the only member of its cluster. It is safe to repeat. */
export async function finishRestore(pod: Pod, volume: Volume, restore: Restore, log: Logger): Promise<void> {
  const file = stagedSnapshot(volume, restore.cluster)
  if (!existsSync(file)) return

  // An earlier start may have installed the snapshot, and crashed before it removed the staged copy. If the directory
  // cannot be read, `attempt` returns the error instead of throwing it, and the directory is replaced like any other.
  const installedCluster = await attempt(volume.cluster())
  if (installedCluster !== restore.cluster) {
    await checkOldClusterHasStopped(pod)
    // This renames the old data directory, because it may be all that is left of its cluster.
    await volume.setAside(log)
    await volume.withCommandErrors(async () => installSnapshot(file, pod, volume, restore, log))
  }

  await volume.withCommandErrors(async () => {
    rmSync(stagingFolder(volume), { recursive: true })
    syncDirectory(dirname(volume.directory))
  })
}

/**
 * Throws if the other pods still have a quorum, and the caller then tries again later. Clients reach all pods through
 * one Service, so the old and the new cluster must never accept writes at the same time.
 */
async function checkOldClusterHasStopped(pod: Pod): Promise<void> {
  // Pods are identified by their numbers in the StatefulSet, and `replicas` says how many there are.
  const others = pod.others(await pod.replicas())
  // The other pods can report their membership only while they have a quorum.
  const membership = await attempt(pod.membership(others))
  const hasQuorum = !(membership instanceof CommandError)
  if (hasQuorum)
    throw new CommandError(`the snapshot is restored once the other pods have stopped cluster ${membership.cluster}`)
}

/** Builds the data directory in the staging folder and then renames it, so that a crash leaves no partial directory. */
async function installSnapshot(file: string, pod: Pod, volume: Volume, restore: Restore, log: Logger): Promise<void> {
  const { cluster, bump } = restore
  const directory = join(stagingFolder(volume), 'data')
  rmSync(directory, { recursive: true, force: true })

  // `bump` is added to the snapshot's revision. The revisions before the new one then count as compacted.
  const { machine } = await readSnapshot(file, { skipHashCheck: false, bumpRevision: bump })
  // These are the settings for a new cluster without other pods. The second argument is the token that distinguishes a
  // new cluster from earlier ones (`--initial-cluster-token`), for which the cluster's ID will do.
  const config = resolveConfig(pod.startOptions([], cluster))
  const { self, membership } = initialMemberIdentity(config)
  await restoreDirectory({ directory, engine: config.engine, cluster, self, membership, state: machine })

  renameSync(directory, volume.directory)
  syncDirectory(dirname(volume.directory))
  log.info(`restored ${machine.store.tree.count} keys at revision ${machine.store.revision} as cluster ${cluster}`)
}
