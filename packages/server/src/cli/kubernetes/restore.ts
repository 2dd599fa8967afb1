import { randomBytes } from 'node:crypto'
import { createWriteStream, existsSync, readdirSync, rmSync, statfsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createDirectory, lockDirectory, syncDirectory } from 'synod/internal/runtime'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { size } from '../../base/size.ts'
import { readSnapshot } from '../../snapshots/read-snapshot.ts'
import { writeSnapshot } from '../../snapshots/write-snapshot.ts'
import { printLine } from '../../terminal/output.ts'
import { attempt } from './attempt.ts'
import { readRecord, recordName, recordRestore } from './bootstrap-record.ts'
import { imposeUsers, parseUsers } from './chart-users.ts'
import { firstOrdinals, Pod } from './pod.ts'
import type { PodOptions } from './pod.ts'
import { stagedSnapshot, stagingFolder } from './staged-restore.ts'
import { Volume } from './volume.ts'

export interface RestoreOptions extends PodOptions {
  readonly replace?: boolean | string
  readonly bumpRevision: number
}

/**
 * `synod kubernetes restore`: verifies a snapshot and "stages" it, that is, puts a copy beside this pod's data
 * directory. It then commits the restore in the bootstrap record, a ConfigMap that tells all pods to replace their
 * cluster. staged-restore.ts does the rest when this pod restarts.
 */
export async function restore(file: string, options: RestoreOptions): Promise<number> {
  if (options.dataDir === undefined) throw new UsageError('--data-dir is required: run this in a pod of the chart')

  const pod = new Pod(options)
  const volume = new Volume(options.dataDir)
  const lock = await volume.explaining(async () => {
    createDirectory(stagingFolder(volume))
    return lockDirectory(stagingFolder(volume))
  })
  try {
    await replaceCluster(file, pod, volume, options)
    return exitCodes.ok
  } finally {
    lock.release()
  }
}

async function replaceCluster(file: string, pod: Pod, volume: Volume, options: RestoreOptions): Promise<void> {
  const { restore: earlierRestore } = await readRecord(pod)
  // The ID of the new cluster.
  const cluster = randomBytes(8).toString('hex')

  // The snapshot of an earlier, committed restore stays, because the pod may not have used it yet.
  const discardUncommitted = (): void => {
    for (const name of readdirSync(stagingFolder(volume)))
      if (name.endsWith('.db') && name !== `${earlierRestore?.cluster}.db`) rmSync(join(stagingFolder(volume), name))
  }
  const prepare = async (): Promise<Staged & { readonly replaced: readonly string[] }> => {
    discardUncommitted()
    const staged = await stage(file, pod, volume, cluster)
    return { ...staged, replaced: await clustersToReplace(pod, volume, staged, isYes(options.replace)) }
  }
  const staged = await prepare().catch((error: unknown) => {
    discardUncommitted()
    throw new CommandError(`nothing was changed: ${messageOf(error)}`)
  })

  // A second restore of the same snapshot must not repeat the revisions of the first.
  const base = options.bumpRevision === 0 ? staged.revision : Math.max(staged.revision, earlierRestore?.revision ?? 0)
  const revision = base + options.bumpRevision
  const failure = await attempt(
    recordRestore(pod, { cluster, revision, bump: revision - staged.revision }, staged.replaced),
  )
  if (failure instanceof CommandError) {
    throw new CommandError(
      `${failure.message}. The restore has begun only if ConfigMap ${recordName(pod)} names cluster ${cluster}`,
      exitCodes.unknown,
    )
  }

  printLine(`Verified ${staged.contents}. The pods now restart as cluster ${cluster}, at revision ${revision}.`)
}

interface Staged {
  readonly revision: number
  /** A description for the user, such as "3 keys at revision 7". */
  readonly contents: string
}

/** Writes a verified copy with the chart's users, so that the new cluster never runs without authentication. */
async function stage(file: string, pod: Pod, volume: Volume, cluster: string): Promise<Staged> {
  const configMap = `${pod.statefulSet}-users`
  const users = parseUsers((await pod.api.configMap(configMap))['users'] ?? '', `ConfigMap ${configMap}`)

  const standardInputCopy = join(stagingFolder(volume), 'standard-input.db')
  if (file === '-') {
    await pipeline(process.stdin, createWriteStream(standardInputCopy, { mode: 0o600 }))
    if (statSync(standardInputCopy).size === 0)
      throw new Error('standard input is empty: kubectl exec needs the flag -i')
  } else if (!existsSync(file))
    throw new Error(`${file} does not exist in this pod. For a file elsewhere, pass - and use standard input`)

  const asSaved = { skipHashCheck: false, bumpRevision: 0, markCompacted: false }
  const { store } = (await readSnapshot(file === '-' ? standardInputCopy : file, asSaved)).machine
  rmSync(standardInputCopy, { force: true })
  imposeUsers(store.users, users)
  const bytes = writeSnapshot(store, stagedSnapshot(volume, cluster))

  syncDirectory(stagingFolder(volume))
  // The pod will write about as much again when it builds the data directory from this copy.
  const { bavail, bsize } = statfsSync(stagingFolder(volume))
  if (bavail * bsize < bytes) throw new Error(`the data volume needs ${size(2 * bytes)} of free space`)
  return { revision: store.revision, contents: `${store.tree.count} keys at revision ${store.revision}` }
}

/**
 * Returns the IDs of this pod's cluster and of the running one. The record may lack them, because pods update it only
 * every few seconds, and only with a quorum. Throws if a cluster has a quorum, unless `mayReplaceLive` is set.
 */
async function clustersToReplace(
  pod: Pod,
  volume: Volume,
  { contents }: Staged,
  mayReplaceLive: boolean,
): Promise<string[]> {
  const replicas = await pod.replicas()
  if (pod.ordinal >= replicas) throw new Error(`the StatefulSet has only ${replicas} replicas: use another pod`)

  const stored = await attempt(volume.cluster())
  // A volume without data, or one that cannot be read, contributes no ID.
  const clusters = typeof stored === 'string' ? [stored] : []
  const live = await attempt(pod.membership(firstOrdinals(replicas)))
  if (live instanceof CommandError) return clusters
  if (mayReplaceLive) return [...clusters, live.cluster]
  throw new Error(
    `cluster ${live.cluster} has a quorum. Add --replace to replace all its data with the snapshot's ${contents}`,
  )
}
