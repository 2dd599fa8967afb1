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

// `synod kubernetes restore` "stages" a snapshot: it puts a copy beside one pod's data directory. It then commits the
// restore by naming the new cluster in the pods' shared ConfigMap. The pod's own process does the rest, in this file,
// because only it has all of the member's settings.

export function stagingFolder({ directory }: Volume): string {
  return `${directory}.restore`
}

export function stagedSnapshot(volume: Volume, cluster: string): string {
  return join(stagingFolder(volume), `${cluster}.db`)
}

/** If the restore is staged on this volume, makes this pod the only member of its cluster. It is safe to repeat. */
export async function finishRestore(pod: Pod, volume: Volume, { cluster, bump }: Restore, log: Logger): Promise<void> {
  const file = stagedSnapshot(volume, cluster)
  if (!existsSync(file)) return

  // An earlier attempt may have installed the snapshot already. An unreadable directory is replaced like any other.
  const installedCluster = await attempt(volume.cluster())
  if (installedCluster !== cluster) {
    // Two clusters must not accept writes behind one Service.
    const others = pod.others(await pod.replicas())
    const live = await attempt(pod.membership(others))
    if (!(live instanceof CommandError))
      throw new CommandError(`the snapshot is restored once the other pods have stopped cluster ${live.cluster}`)

    await volume.setAside(log)
    await volume.explaining(async () => {
      // Build the directory beside the real one and rename it, so that a crash leaves no partial directory.
      const directory = join(stagingFolder(volume), 'data')
      rmSync(directory, { recursive: true, force: true })
      const { machine } = await readSnapshot(file, {
        skipHashCheck: false,
        bumpRevision: bump,
        markCompacted: bump > 0,
      })
      // Describe a new cluster with no other members. Its ID also serves as the cluster token.
      const config = resolveConfig(pod.startOptions([], cluster))
      const { self, membership } = initialMemberIdentity(config)
      await restoreDirectory({ directory, engine: config.engine, cluster, self, membership, state: machine })

      renameSync(directory, volume.directory)
      syncDirectory(dirname(volume.directory))
      log.info(`restored ${machine.store.tree.count} keys at revision ${machine.store.revision} as cluster ${cluster}`)
    })
  }

  await volume.explaining(async () => {
    rmSync(stagingFolder(volume), { recursive: true })
    syncDirectory(dirname(volume.directory))
  })
}
