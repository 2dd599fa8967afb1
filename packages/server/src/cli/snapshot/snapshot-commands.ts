// `synod snapshot save`, `status` and `restore`, which snapshot-program.ts declares. The file formats are in
// ../../snapshots. `status` and `restore` also accept a stopped etcd's data directory in place of a snapshot file.

import { existsSync, renameSync, rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { lockDirectory, StartFailed, syncDirectory, type DirectoryLock } from 'synod/internal/runtime'
import { faultModels } from 'synod/internal/assembly/names'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { restoredCluster } from '../../base/identity.ts'
import { isYes } from '../../config/options.ts'
import { checkDataDir } from '../../config/data-dir.ts'
import { resolveInitialMember } from '../../config/initial-members.ts'
import type { InitialMemberOptions } from '../../config/initial-members.ts'
import { size } from '../../base/size.ts'
import { publicKeysIn } from '../../config/signers.ts'
import { initialMemberIdentity } from '../../member/member-identity.ts'
import { findEtcdFiles, readEtcdFiles, type EtcdData } from '../../snapshots/etcd-directory.ts'
import { v2KeysWarning } from '../../snapshots/etcd-v2-keys.ts'
import { readSnapshot, type ReadOptions, type ReadSnapshot } from '../../snapshots/read-snapshot.ts'
import { digestOf, restoreDirectory } from '../../snapshots/restore-directory.ts'
import { describeSalvaged, memberOnDisk, salvageDirectory } from '../../snapshots/salvage-directory.ts'
import type { SalvagedData } from '../../snapshots/salvage-directory.ts'
import { writeSnapshot } from '../../snapshots/write-snapshot.ts'
import { printJson, printLine, printWarning, table } from '../../terminal/output.ts'
import { refuseForeignData } from '../../snapshots/foreign-directory.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { downloadSnapshot } from './snapshot-download.ts'
import type { Download, DownloadOptions } from './snapshot-download.ts'

export interface SnapshotSaveOptions extends DownloadOptions {
  readonly dataDir?: string
  readonly skipDamaged?: boolean | string
}

/** Writes the state of the cluster, or of a stopped member, to a file. */
export async function snapshotSave(file: string, options: SnapshotSaveOptions): Promise<number> {
  if (options.dataDir !== undefined) return saveOffline(file, options.dataDir, options)
  if (isYes(options.skipDamaged)) throw new UsageError('--skip-damaged needs --data-dir')

  const { bytes, endpoint, staleRevision } = await writeAtomically(file, async (partFile) =>
    download(partFile, options),
  )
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

async function download(partFile: string, options: DownloadOptions): Promise<Download> {
  const interruption = new Interruption()
  interruption.endBy(() => {
    rmSync(partFile, { force: true })
    printWarning('interrupted: nothing was saved')
    process.exit(exitCodes.interrupted)
  })
  return downloadSnapshot(partFile, options).finally(interruption.release)
}

/** `snapshot save --data-dir`: reads a stopped member's files instead of asking the cluster. */
async function saveOffline(file: string, dataDir: string, options: SnapshotSaveOptions): Promise<number> {
  checkDataDir(dataDir)
  const skipDamaged = isYes(options.skipDamaged)
  const saved = await writeAtomically(file, async (partFile) => snapshotFromDirectory(partFile, dataDir, skipDamaged))

  const { machine, bytes, ...counts } = saved
  for (const damage of saved.damage) printWarning(`${damage}: committed writes may be missing`)
  const { revision, tree } = machine.store
  if (options.json === true) printJson({ file, bytes, possiblyStale: true, keys: tree.count, revision, ...counts })
  else printLine([`Snapshot saved at ${file} (${size(bytes)})`, ...describeSalvaged(saved)].join('\n'))
  return exitCodes.ok
}

/** The file gets its name only when it is complete and durable, so a failure never replaces a good snapshot. */
async function writeAtomically<Result>(file: string, write: (partFile: string) => Promise<Result>): Promise<Result> {
  const directory = dirname(file)
  if (!existsSync(directory)) throw new CommandError(`${file} cannot be written: there is no directory ${directory}`)
  if (statSync(file, { throwIfNoEntry: false })?.isDirectory() === true)
    throw new CommandError(`${file} is a directory: give the name of the snapshot file`)

  const partFile = `${file}.part`
  try {
    const result = await write(partFile)
    renameSync(partFile, file)
    syncDirectory(directory)
    return result
  } finally {
    rmSync(partFile, { force: true })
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
  const source = await readSource(file, { skipHashCheck, bumpRevision: 0, markCompacted: false }, options.etcdWalDir)

  const { store } = source.machine
  const { bytes, etcd } = source
  const summary = {
    revision: store.revision,
    compacted: store.compacted,
    keys: store.tree.count,
    leases: store.leases.count,
    users: store.users.users.size,
  }
  const wal = etcd === undefined ? {} : { wal: { replayed: etcd.replayed, ...etcd.last } }
  // `leftOut` is always empty, and remains only as a field of the JSON output.
  if (options.json === true) printJson({ ...summary, bytes, sha256: source.digest, leftOut: [], ...wal })
  else {
    const columns = { ...summary, size: size(bytes) }
    printLine(table([Object.keys(columns), Object.values(columns).map(String)]))
    if (etcd !== undefined) printLine(describeWal(etcd))
  }
  return exitCodes.ok
}

export interface SnapshotRestoreOptions extends InitialMemberOptions {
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
  const isBumped = bumpRevision > 0
  if (markCompacted !== isBumped) {
    throw new UsageError(
      '--bump-revision and --mark-compacted must be used together, so that watches learn that their revisions are gone',
    )
  }
  const { isByzantine } = faultModels[engine]
  if (isByzantine && options.signersFile === undefined)
    throw new UsageError(`--engine ${engine}: --signers-file is missing: it must list the public keys of all members`)

  const initial = resolveInitialMember(options)
  const skipHashCheck = isYes(options.skipHashCheck)
  const directory = dataDir ?? `synod-data/${name}`
  refuseForeignData(directory, options)
  const source = await readSource(file, { skipHashCheck, bumpRevision, markCompacted }, options.etcdWalDir)

  const signersFile = isByzantine ? options.signersFile : undefined
  const signing = signersFile === undefined ? undefined : { publicKeys: publicKeysIn(signersFile, initial.cluster) }
  const { self, membership } = initialMemberIdentity({ ...initial, signing })
  // The cluster's ID depends on the data, so that members restored from different data do not form one cluster.
  const cluster = restoredCluster(initial.cluster, source.digest, String(bumpRevision))

  // Until here, nothing was written, and a signal may end the process at once.
  const interruption = new Interruption()
  const restored = { directory, engine, cluster, self, membership, state: source.machine }
  await restoreDirectory(restored, () => interruption.happened).finally(interruption.release)

  const { store } = source.machine
  printLine(`Restored ${store.tree.count} keys at revision ${store.revision} into ${directory}`)
  const others = initial.cluster.members.flatMap((member) => (member.name === name ? [] : member.name))
  if (source.etcd !== undefined) reportImport(source.etcd, others, cluster)
  else if (others.length > 0) printLine(`Restore the same file for ${others.join(', ')} too, then start all of them.`)
  return exitCodes.ok
}

/** `others` names the other initial members. */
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

/** Writes a snapshot from the files of a stopped member. `skipDamaged` accepts a directory that has lost data. */
async function snapshotFromDirectory(
  file: string,
  directory: string,
  skipDamaged: boolean,
): Promise<SalvagedData & { readonly bytes: number }> {
  const { protocol } = await memberOnDisk(directory)
  const lock = await lockIfWritable(directory)
  const data = await salvageDirectory(directory, protocol).finally(() => lock?.release())
  if (data.damage.length > 0 && !skipDamaged) {
    throw new CommandError(
      `--data-dir ${directory} is damaged: ${data.damage.join('; ')}. Its data is intact up to revision ` +
        `${data.machine.store.revision}. Use another member's directory, or add --skip-damaged to save what is left`,
    )
  }

  try {
    return { ...data, bytes: writeSnapshot(data.machine.store, file) }
  } catch (error) {
    throw new CommandError(`${file} cannot be written: ${messageOf(error)}`)
  }
}

/** Returns undefined if the lock cannot be written, as on a read-only or full disk, which must not prevent a rescue. */
async function lockIfWritable(directory: string): Promise<DirectoryLock | undefined> {
  try {
    return await lockDirectory(directory)
  } catch (error) {
    if (!(error instanceof StartFailed)) throw error
    if (error.detail.code !== 'locked') return undefined
    const { pid } = error.detail
    throw new CommandError(
      `--data-dir ${directory} is in use by ${pid === undefined ? 'another process' : `process ${pid}`}. ` +
        'Stop that member first, or save from the running member with --endpoints instead of --data-dir',
    )
  }
}

/** The contents of a snapshot file, or of an etcd member's data directory. */
interface Source extends ReadSnapshot {
  /** The size of the database. */
  readonly bytes: number
  readonly etcd?: EtcdData
}

/** Reads a snapshot file, or etcd's data if `path` is its directory or the database in it. */
async function readSource(path: string, options: ReadOptions, etcdWalDir: string | undefined): Promise<Source> {
  const files = findEtcdFiles(path, etcdWalDir)
  if (files === undefined) {
    const read = await readSnapshot(path, options)
    if (options.skipHashCheck)
      printWarning(
        `if ${path} comes from an etcd that was not stopped cleanly, it lacks the writes that were only in etcd's WAL`,
      )
    return { ...read, bytes: statSync(path).size }
  }

  const etcd = await readEtcdFiles(files)
  const leftOut = v2KeysWarning(files)
  if (leftOut !== undefined) printWarning(leftOut)
  const bytes = statSync(files.database).size

  // The user has named the database file, and the WAL adds nothing to it. Treat it as a snapshot file, because other
  // members may be restored from copies of it, and must get the same digest.
  if (files.database === path && etcd.replayed === 0) return { ...(await readSnapshot(path, options)), bytes }
  if (options.markCompacted)
    throw new UsageError(
      "--bump-revision needs a snapshot file. etcd's data directory keeps its revisions: omit the flag",
    )

  // Each etcd member lays out its database differently. With a digest of the contents, every host can import its own
  // directory, and only members with the same data form a cluster. If they are a majority of etcd's members, that data
  // includes every acknowledged write.
  return { machine: etcd.machine, digest: digestOf(etcd.machine), bytes, etcd }
}

function describeWal({ replayed, last }: EtcdData): string {
  const writes = `${replayed} ${replayed === 1 ? 'write' : 'writes'}`
  return `Replayed ${writes} from etcd's WAL, which ends at term ${last.term}, index ${last.index}`
}
