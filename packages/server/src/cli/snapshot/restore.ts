import { faultModels } from 'synod/internal/assembly/names'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { restoredCluster } from '../../base/identity.ts'
import { isYes } from '../../config/options.ts'
import { checkDataDir } from '../../config/data-dir.ts'
import { resolveInitialMember } from '../../config/initial-members.ts'
import type { InitialMemberOptions } from '../../config/initial-members.ts'
import { publicKeysIn } from '../../config/signers.ts'
import { initialMemberIdentity } from '../../member/member-identity.ts'
import { hasOnlyRestoreMark } from '../../snapshots/directory-markers.ts'
import type { EtcdData } from '../../snapshots/etcd-directory.ts'
import { reserveDirectory, restoreDirectory } from '../../snapshots/restore-directory.ts'
import { printLine, printWarning } from '../../terminal/output.ts'
import { refuseForeignData } from '../../snapshots/foreign-directory.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { reportChoice } from '../survivor-choice.ts'
import { chooseSource, describeWal, readSource } from './source.ts'

// `synod snapshot restore`. To help with a migration, it also accepts the data directory of a stopped etcd member in
// place of a snapshot file. A boolean flag arrives as a string if it was set in the environment, so such flags are read
// with `isYes`.

export interface SnapshotRestoreOptions extends InitialMemberOptions {
  /** The directory to create. */
  readonly dataDir?: string
  /** The amount to add to the snapshot's revision. 0 keeps its revisions and their history. */
  readonly bumpRevision?: number
  /** etcdutl needs this flag with a bump. Here, every bump marks the older revisions as compacted. */
  readonly markCompacted?: boolean | string
  readonly skipHashCheck?: boolean | string
  readonly etcdWalDir?: string
}

/** Creates the data directory for one member of a new cluster. The operator runs this once for each member. */
export async function snapshotRestore(
  files: readonly [string, ...string[]],
  options: SnapshotRestoreOptions,
): Promise<number> {
  const { name, engine, bumpRevision } = options
  const skipHashCheck = isYes(options.skipHashCheck)

  checkDataDir(options.dataDir)
  if (bumpRevision === 0 && isYes(options.markCompacted))
    throw new UsageError('--bump-revision 0 keeps the history, and cannot be used with --mark-compacted')
  const signersFile = signersFileFor(options)
  const initial = resolveInitialMember(options)
  const directory = options.dataDir ?? `synod-data/${name}`
  if (!hasOnlyRestoreMark(directory)) refuseForeignData(directory, options)

  // From here on, a failure must not leave a directory in which a start would begin an empty store.
  await reserveDirectory(directory)

  const choice = await chooseSource(files)
  const file = choice?.chosen ?? files[0]
  reportChoice(choice)
  const source = await readSource(file, { skipHashCheck, bumpRevision }, options.etcdWalDir)

  const signing = signersFile === undefined ? undefined : { publicKeys: publicKeysIn(signersFile, initial.cluster) }
  const { self, membership } = initialMemberIdentity({ ...initial, signing })
  // The cluster ID is derived from the data's digest. Members that were restored from different data therefore get
  // different IDs, and cannot form one cluster by mistake.
  const clusterId = restoredCluster(initial.cluster, source.digest, String(source.bumpRevision))

  // So far only the mark was written, and Ctrl-C could simply end the process. From here on it is caught, so that
  // `restoreDirectory` can remove its unfinished files.
  const interruption = new Interruption()
  const contents = { directory, engine, cluster: clusterId, self, membership, state: source.machine }
  await restoreDirectory(contents, () => interruption.happened).finally(interruption.release)

  const { store } = source.machine
  printLine(`Restored ${store.tree.count} keys at revision ${store.revision} into ${directory}`)
  if (source.bumpRevision > 0)
    printLine(`The revision was raised by ${source.bumpRevision}, and all earlier revisions were compacted.`)

  const otherNames = initial.cluster.members.map((member) => member.name).filter((other) => other !== name)
  if (source.etcd !== undefined) {
    reportEtcdImport(source.etcd, otherNames, clusterId)
  } else if (otherNames.length > 0) {
    printLine(`Restore the same file for ${otherNames.join(', ')} too, then start all of them.`)
  }
  return exitCodes.ok
}

/** The members of a Byzantine engine sign their messages, and need a file with all public keys. Others ignore it. */
function signersFileFor({ engine, signersFile }: SnapshotRestoreOptions): string | undefined {
  if (!faultModels[engine].isByzantine) return undefined

  if (signersFile === undefined)
    throw new UsageError(`--engine ${engine}: --signers-file is missing: it must list the public keys of all members`)
  return signersFile
}

/** Tells the operator what was imported from etcd, and what remains to be done for the new cluster's other members. */
function reportEtcdImport(etcd: EtcdData, otherNames: readonly string[], clusterId: string): void {
  printLine(describeWal(etcd))
  if (otherNames.length > 0) {
    printLine(
      `Import the directories of ${otherNames.join(', ')} too. Each must report the same cluster ID: ${clusterId}`,
    )
  }

  const newClusterSize = otherNames.length + 1
  if (etcd.members > newClusterSize) {
    printWarning(
      `etcd had ${etcd.members} members, but --initial-cluster names ${newClusterSize}. This member may lack writes ` +
        'that the others acknowledged, and their imports will not join it. Name all members, or use the directory whose ' +
        'WAL ends at the highest term and index (synod snapshot status DIRECTORY)',
    )
  }
}
