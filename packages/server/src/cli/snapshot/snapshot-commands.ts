import { existsSync, renameSync, rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { syncDirectory } from 'synod/internal/runtime'
import { faultModels } from 'synod/internal/assembly/names'
import { CommandError, exitCodes, UsageError } from '../../config/exit.ts'
import { restoredCluster } from '../../config/identity.ts'
import { isYes } from '../../config/options.ts'
import { checkDataDir, resolveFirstMember } from '../../config/server-config.ts'
import type { FirstMemberOptions } from '../../config/server-config.ts'
import { size } from '../../config/size.ts'
import { publicKeysIn } from '../../config/signers.ts'
import { firstMemberIdentity } from '../../member-identity.ts'
import type { EtcdData } from '../../snapshots/etcd-directory.ts'
import { restoreDirectory } from '../../snapshots/restore-directory.ts'
import { describeSalvaged } from '../../snapshots/salvage-directory.ts'
import { refuseForeignData } from '../start/foreign-directory.ts'
import { Interruption } from '../interruption.ts'
import { printJson, printLine, printWarning, table } from '../output.ts'
import { downloadSnapshot } from './snapshot-download.ts'
import type { Download, DownloadOptions } from './snapshot-download.ts'
import { snapshotFromDirectory } from './snapshot-offline.ts'
import { describeWal, readSource } from './snapshot-source.ts'

export interface SnapshotSaveOptions extends DownloadOptions {
  readonly dataDir?: string
  readonly skipDamaged?: boolean | string
}

/** Writes the state of the cluster, or of a stopped member, to a file. */
export async function snapshotSave(file: string, options: SnapshotSaveOptions): Promise<number> {
  if (options.dataDir !== undefined) return saveOffline(file, options.dataDir, options)
  if (isYes(options.skipDamaged)) throw new UsageError('--skip-damaged needs --data-dir')
  const { bytes, endpoint, staleRevision } = await writeWhole(file, async (part) => download(part, options))
  if (staleRevision !== undefined) {
    printWarning(
      `the snapshot may be stale, because no quorum confirmed it. ${endpoint} was at revision ${staleRevision}; ` +
        'writes that other members acknowledged later are missing',
    )
  }
  if (options.json === true) printJson({ file, bytes, endpoint, possiblyStale: staleRevision !== undefined })
  else printLine(`Snapshot saved at ${file} (${size(bytes)})`)
  return exitCodes.ok
}

async function download(part: string, options: DownloadOptions): Promise<Download> {
  const interruption = new Interruption()
  interruption.endBy(() => {
    rmSync(part, { force: true })
    printWarning('interrupted: nothing was saved')
    process.exit(exitCodes.interrupted)
  })
  return downloadSnapshot(part, options).finally(interruption.release)
}

async function saveOffline(file: string, dataDir: string, options: SnapshotSaveOptions): Promise<number> {
  checkDataDir(dataDir)
  const skipDamaged = isYes(options.skipDamaged)
  const saved = await writeWhole(file, async (part) => snapshotFromDirectory(part, dataDir, skipDamaged))
  const { machine, bytes, ...counts } = saved
  for (const damage of saved.damage) printWarning(`${damage}: committed writes may be missing`)
  const { revision, tree } = machine.store
  if (options.json === true) printJson({ file, bytes, possiblyStale: true, keys: tree.count, revision, ...counts })
  else printLine([`Snapshot saved at ${file} (${size(bytes)})`, ...describeSalvaged(saved)].join('\n'))
  return exitCodes.ok
}

/** The file gets its name only when it is complete and durable, so a failure never replaces a good snapshot. */
async function writeWhole<Result>(file: string, write: (part: string) => Promise<Result>): Promise<Result> {
  const directory = dirname(file)
  if (!existsSync(directory)) throw new CommandError(`${file} cannot be written: there is no directory ${directory}`)
  if (statSync(file, { throwIfNoEntry: false })?.isDirectory() === true)
    throw new CommandError(`${file} is a directory: give the name of the snapshot file`)
  const part = `${file}.part`
  try {
    const result = await write(part)
    renameSync(part, file)
    syncDirectory(directory)
    return result
  } finally {
    rmSync(part, { force: true })
  }
}

export interface SnapshotStatusOptions {
  readonly skipHashCheck?: boolean | string
  readonly etcdWalDir?: string
  readonly json?: boolean
}

/** Verifies the whole file, as a restore does, and prints a summary. */
export async function snapshotStatus(file: string, options: SnapshotStatusOptions): Promise<number> {
  const skipHashCheck = isYes(options.skipHashCheck)
  const read = await readSource(file, { skipHashCheck, bumpRevision: 0, markCompacted: false }, options.etcdWalDir)
  const { store } = read.machine
  const { bytes, etcd } = read
  const told = {
    revision: store.revision,
    compacted: store.compacted,
    keys: store.tree.count,
    leases: store.leases.count,
    users: store.users.users.size,
  }
  const wal = etcd === undefined ? {} : { wal: { replayed: etcd.replayed, ...etcd.last } }
  if (options.json === true) printJson({ ...told, bytes, sha256: read.digest, leftOut: [], ...wal })
  else {
    const rows = Object.entries({ ...told, size: size(bytes) }).map(([name, value]) => [name, String(value)] as const)
    printLine(table([rows.map(([name]) => name), rows.map(([, value]) => value)]))
    if (etcd !== undefined) printLine(describeWal(etcd))
  }
  return exitCodes.ok
}

export interface SnapshotRestoreOptions extends FirstMemberOptions {
  readonly dataDir?: string
  readonly bumpRevision?: number
  readonly markCompacted?: boolean | string
  readonly skipHashCheck?: boolean | string
  readonly etcdWalDir?: string
}

/** Creates one member's data directory for a new cluster that starts with the snapshot's state. */
export async function snapshotRestore(file: string, options: SnapshotRestoreOptions): Promise<number> {
  const { dataDir, name, engine, bumpRevision = 0 } = options
  checkDataDir(dataDir)
  const markCompacted = isYes(options.markCompacted)
  if (markCompacted !== bumpRevision > 0) {
    throw new UsageError(
      '--bump-revision and --mark-compacted must be used together, so that watches learn that their revisions are gone',
    )
  }
  const { isByzantine } = faultModels[engine]
  if (isByzantine && options.signersFile === undefined)
    throw new UsageError(`--engine ${engine}: --signers-file is missing: it must list the public keys of all members`)
  const first = resolveFirstMember(options)
  const skipHashCheck = isYes(options.skipHashCheck)
  const directory = dataDir ?? `synod-data/${name}`
  refuseForeignData(directory, options)
  const read = await readSource(file, { skipHashCheck, bumpRevision, markCompacted }, options.etcdWalDir)
  const signersFile = isByzantine ? options.signersFile : undefined
  const signing = signersFile === undefined ? undefined : { publicKeys: publicKeysIn(signersFile, first.cluster) }
  const { self, membership } = firstMemberIdentity({ ...first, signing })
  const cluster = restoredCluster(first.cluster, read.digest, String(bumpRevision))
  // Until here, nothing was written, and a signal may end the process at once.
  const interruption = new Interruption()
  const restored = { directory, engine, cluster, self, membership, state: read.machine }
  await restoreDirectory(restored, () => interruption.happened).finally(interruption.release)
  const { store } = read.machine
  printLine(`Restored ${store.tree.count} keys at revision ${store.revision} into ${directory}`)
  const others = first.cluster.members.flatMap((member) => (member.name === name ? [] : member.name))
  if (read.etcd !== undefined) reportImport(read.etcd, others, cluster)
  else if (others.length > 0) printLine(`Restore the same file for ${others.join(', ')} too, then start all of them.`)
  return exitCodes.ok
}

function reportImport(etcd: EtcdData, others: readonly string[], cluster: string): void {
  printLine(describeWal(etcd))
  if (others.length > 0) {
    printLine(`Import the directories of ${others.join(', ')} too. Each must report the same cluster ID: ${cluster}`)
  }
  if (etcd.members <= others.length + 1) return
  printWarning(
    `etcd had ${etcd.members} members, but --initial-cluster names ${others.length + 1}. This member may lack writes ` +
      'that the others acknowledged, and their imports will not join it. Name all members, or use the directory whose ' +
      'WAL ends at the highest term and index (synod snapshot status DIRECTORY)',
  )
}
