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
import type { Restore } from './bootstrap-record.ts'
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
 * `synod kubernetes restore`: replaces the data of the pods' cluster with a snapshot. It runs inside one of the pods.
 *
 * 1. It verifies the snapshot and "stages" it: it puts a copy in a folder beside this pod's data directory.
 * 2. It commits the restore in the bootstrap record, a ConfigMap that all pods watch. Until then, nothing has changed.
 * 3. The pods see that their cluster is replaced, and restart. This pod then creates the new cluster from the staged
 *    copy (staged-restore.ts), and the others join it.
 */
export async function restore(file: string, options: RestoreOptions): Promise<number> {
  if (options.dataDir === undefined) throw new UsageError('--data-dir is required: run this in a pod of the chart')

  const pod = new Pod(options)
  const volume = new Volume(options.dataDir)
  // The lock keeps two restores from running at once.
  const lock = await volume.withCommandErrors(async () => {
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

  let staged: StagedSnapshot
  let replaced: readonly string[]
  try {
    // An earlier attempt may have left a staged copy behind.
    discardUncommittedSnapshots(volume, earlierRestore)
    staged = await stageSnapshot(file, pod, volume, cluster)
    replaced = await clustersToReplace(pod, volume, staged, isYes(options.replace))
  } catch (error) {
    discardUncommittedSnapshots(volume, earlierRestore)
    throw new CommandError(`nothing was changed: ${messageOf(error)}`)
  }

  const revision = firstRevision(staged.revision, options.bumpRevision, earlierRestore)

  // Commit. `attempt` returns a failure instead of throwing it. A failure leaves the outcome unknown, because
  // Kubernetes may have stored the record, and only its response may have been lost.
  const failure = await attempt(recordRestore(pod, { cluster, revision, bump: revision - staged.revision }, replaced))
  if (failure instanceof CommandError) {
    throw new CommandError(
      `${failure.message}. The restore has begun only if ConfigMap ${recordName(pod)} names cluster ${cluster}`,
      exitCodes.unknown,
    )
  }

  printLine(`Verified ${staged.contents}. The pods now restart as cluster ${cluster}, at revision ${revision}.`)
}

/**
 * The revision at which the new cluster starts. It is raised ("bumped"), so that clients never see a revision number
 * that an earlier cluster has used. With a bump of 1,000, a snapshot at revision 7 starts at 1,007. If it is restored
 * again, it starts at 2,007, because the first restore has used the numbers from 1,007 on.
 */
function firstRevision(snapshotRevision: number, bump: number, earlierRestore: Restore | undefined): number {
  // A bump of 0 means that the user wants the snapshot's own revisions.
  if (bump === 0) return snapshotRevision
  return Math.max(snapshotRevision, earlierRestore?.revision ?? 0) + bump
}

/** Deletes the staged snapshots, except that of the `committed` restore, which the pod may not have used yet. */
function discardUncommittedSnapshots(volume: Volume, committed: Restore | undefined): void {
  const folder = stagingFolder(volume)
  for (const name of readdirSync(folder)) {
    if (name.endsWith('.db') && name !== `${committed?.cluster}.db`) rmSync(join(folder, name))
  }
}

interface StagedSnapshot {
  readonly revision: number
  /** A description for the user, such as "3 keys at revision 7". */
  readonly contents: string
}

/**
 * Reads and verifies the snapshot in `file`, and stages a copy for the new `cluster`. The Helm chart's users are added
 * to the copy, so that the new cluster never runs without authentication.
 */
async function stageSnapshot(file: string, pod: Pod, volume: Volume, cluster: string): Promise<StagedSnapshot> {
  const configMap = `${pod.statefulSet}-users`
  const { users: usersJson = '' } = await pod.api.configMap(configMap)
  const users = parseUsers(usersJson, `ConfigMap ${configMap}`)

  // A snapshot is read from a file, so standard input (`-`) is first saved in one.
  const standardInputCopy = join(stagingFolder(volume), 'standard-input.db')
  if (file === '-') {
    await pipeline(process.stdin, createWriteStream(standardInputCopy, { mode: 0o600 }))
    if (statSync(standardInputCopy).size === 0)
      throw new Error('standard input is empty: kubectl exec needs the flag -i')
  } else if (!existsSync(file))
    throw new Error(`${file} does not exist in this pod. For a file elsewhere, pass - and use standard input`)

  // The revision is bumped later, when the pod creates the cluster.
  const asSaved = { skipHashCheck: false, bumpRevision: 0 }
  const { machine } = await readSnapshot(file === '-' ? standardInputCopy : file, asSaved)
  const { store } = machine
  rmSync(standardInputCopy, { force: true })
  imposeUsers(store.users, users)
  const bytes = writeSnapshot(store, stagedSnapshot(volume, cluster))

  syncDirectory(stagingFolder(volume))
  // The pod will write about `bytes` more when it builds the data directory from this copy. The error states the space
  // for both, because the copy is deleted after a failure.
  const { bavail, bsize } = statfsSync(stagingFolder(volume))
  if (bavail * bsize < bytes) throw new Error(`the data volume needs ${size(2 * bytes)} of free space`)
  return { revision: store.revision, contents: `${store.tree.count} keys at revision ${store.revision}` }
}

/**
 * Returns the IDs of the clusters that the restore replaces: the one on this pod's volume, and the one that is running.
 * The bootstrap record normally names them too, but pods update it only every few seconds, and only with a quorum.
 * Throws if a cluster is running with a quorum, unless `mayReplaceLive` is set.
 */
async function clustersToReplace(
  pod: Pod,
  volume: Volume,
  { contents }: StagedSnapshot,
  mayReplaceLive: boolean,
): Promise<string[]> {
  const replicas = await pod.replicas()
  if (pod.ordinal >= replicas) throw new Error(`the StatefulSet has only ${replicas} replicas: use another pod`)

  const storedCluster = await attempt(volume.cluster())
  // A volume without data, or one that cannot be read, contributes no ID.
  const clusters = typeof storedCluster === 'string' ? [storedCluster] : []

  // Asking for the membership fails if no cluster has a quorum.
  const live = await attempt(pod.membership(firstOrdinals(replicas)))
  if (live instanceof CommandError) return clusters
  if (mayReplaceLive) return [...clusters, live.cluster]
  throw new Error(
    `cluster ${live.cluster} has a quorum. Add --replace to replace all its data with the snapshot's ${contents}`,
  )
}
