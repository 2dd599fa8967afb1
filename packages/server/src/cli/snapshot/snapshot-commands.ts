// Implements `synod snapshot save`, `status` and `restore`. Each exported function is one command, and returns its exit
// code. A boolean flag arrives as a string if it was set in the environment, so such flags are read with `isYes`.
//
// To help with a migration from etcd, `status` and `restore` accept the data directory of a stopped etcd member in
// place of a snapshot file. Such a directory has a database and a write-ahead log (WAL), which may hold newer writes.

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
import { restoreDirectory } from '../../snapshots/restore-directory.ts'
import { digestOf } from '../../snapshots/restored-files.ts'
import { describeSalvaged, memberOnDisk, salvageDirectory } from '../../snapshots/salvage-directory.ts'
import type { SalvagedData } from '../../snapshots/salvage-directory.ts'
import { writeSnapshot } from '../../snapshots/write-snapshot.ts'
import { printJson, printLine, printWarning, table } from '../../terminal/output.ts'
import { refuseForeignData } from '../../snapshots/foreign-directory.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { downloadSnapshot } from './snapshot-download.ts'
import type { Download, DownloadOptions } from './snapshot-download.ts'

// synod snapshot save

export interface SnapshotSaveOptions extends DownloadOptions {
  /** Read this directory of a stopped member, instead of downloading from the cluster. */
  readonly dataDir?: string
  /** Accept a `dataDir` that has lost data, and save what is left. */
  readonly skipDamaged?: boolean | string
}

/** Saves the data of a running cluster, or of a stopped member, in a snapshot file. */
export async function snapshotSave(file: string, options: SnapshotSaveOptions): Promise<number> {
  if (options.dataDir !== undefined) return saveFromDirectory(file, options.dataDir, options)
  if (isYes(options.skipDamaged)) throw new UsageError('--skip-damaged needs --data-dir')

  const { bytes, endpoint, staleRevision } = await writeAtomically(file, async (partFile) =>
    downloadUnlessInterrupted(partFile, options),
  )

  const possiblyStale = staleRevision !== undefined
  if (possiblyStale) {
    printWarning(
      `the snapshot may be stale, because no quorum confirmed it. ${endpoint} was at revision ${staleRevision}; ` +
        'writes that other members acknowledged later are missing',
    )
  }

  if (options.json === true) printJson({ file, bytes, endpoint, possiblyStale })
  else printLine(`Snapshot saved at ${file} (${size(bytes)})`)
  return exitCodes.ok
}

/** Downloads a snapshot. If the user presses Ctrl-C meanwhile, the partial file is deleted, and the process exits. */
async function downloadUnlessInterrupted(partFile: string, options: DownloadOptions): Promise<Download> {
  const onCtrlC = (): void => {
    rmSync(partFile, { force: true })
    printWarning('interrupted: nothing was saved')
    process.exit(exitCodes.interrupted)
  }

  // An `Interruption` catches Ctrl-C and similar signals until it is released. `endBy` sets the handler for them.
  const interruption = new Interruption()
  interruption.endBy(onCtrlC)
  return downloadSnapshot(partFile, options).finally(interruption.release)
}

async function saveFromDirectory(file: string, dataDir: string, options: SnapshotSaveOptions): Promise<number> {
  checkDataDir(dataDir)
  const skipDamaged = isYes(options.skipDamaged)
  const saved = await writeAtomically(file, async (partFile) => writeSalvagedData(partFile, dataDir, skipDamaged))

  for (const damage of saved.damage) printWarning(`${damage}: committed writes may be missing`)

  const { machine, bytes, ...salvageDetails } = saved
  if (options.json === true) {
    const { revision, tree } = machine.store
    // A single member cannot know whether the others have newer writes, so this snapshot may always be stale.
    printJson({ file, bytes, possiblyStale: true, keys: tree.count, revision, ...salvageDetails })
  } else {
    printLine([`Snapshot saved at ${file} (${size(bytes)})`, ...describeSalvaged(saved)].join('\n'))
  }
  return exitCodes.ok
}

/** Reads as much as possible from a stopped member's directory, and writes that data to `file` as a snapshot. */
async function writeSalvagedData(
  file: string,
  directory: string,
  skipDamaged: boolean,
): Promise<SalvagedData & { readonly bytes: number }> {
  const { protocol } = await memberOnDisk(directory)
  const lock = await lockIfWritable(directory)
  const salvaged = await salvageDirectory(directory, protocol).finally(() => lock?.release())

  if (salvaged.damage.length > 0 && !skipDamaged) {
    throw new CommandError(
      `--data-dir ${directory} is damaged: ${salvaged.damage.join('; ')}. Its data is intact up to revision ` +
        `${salvaged.machine.store.revision}. Use another member's directory, or add --skip-damaged to save what is left`,
    )
  }

  try {
    const bytes = writeSnapshot(salvaged.machine.store, file)
    return { ...salvaged, bytes }
  } catch (error) {
    throw new CommandError(`${file} cannot be written: ${messageOf(error)}`)
  }
}

/**
 * Locks a data directory, and throws if a running member holds the lock. On a full or read-only disk, the lock cannot
 * be written at all. That must not prevent rescuing the data, so the function then returns undefined.
 */
async function lockIfWritable(directory: string): Promise<DirectoryLock | undefined> {
  try {
    return await lockDirectory(directory)
  } catch (error) {
    // `StartFailed` is the error for every expected reason why a directory cannot be locked.
    if (!(error instanceof StartFailed)) throw error
    if (error.detail.code !== 'locked') return undefined

    const { pid } = error.detail
    const holder = pid === undefined ? 'another process' : `process ${pid}`
    throw new CommandError(
      `--data-dir ${directory} is in use by ${holder}. ` +
        'Stop that member first, or save from the running member with --endpoints instead of --data-dir',
    )
  }
}

/**
 * Lets `write` create a complete and durable temporary file, and only then renames that file to `file`. So a failure
 * never destroys a good snapshot that already has the name.
 */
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

// synod snapshot status

export interface SnapshotStatusOptions {
  /** Accept a plain copy of etcd's database, which lacks the checksum that ends a saved snapshot. */
  readonly skipHashCheck?: boolean | string
  /** Where etcd's WAL is, if it is not in etcd's data directory. */
  readonly etcdWalDir?: string
  readonly json?: boolean
}

/** The data that `status` and `restore` work on. It comes from a snapshot file, or from etcd's data directory. */
interface Source extends ReadSnapshot {
  /** The size of the snapshot file, or of etcd's database. */
  readonly bytes: number
  /** Details about etcd's WAL and cluster. Present only if the data comes from etcd's directory. */
  readonly etcd?: EtcdData
}

/** Reads and verifies all of the data, just as a restore would, and prints a summary. */
export async function snapshotStatus(file: string, options: SnapshotStatusOptions): Promise<number> {
  // The summary should show the revisions as they are stored, so nothing is bumped or compacted.
  const readOptions = { skipHashCheck: isYes(options.skipHashCheck), bumpRevision: 0, markCompacted: false }
  const { machine, digest, bytes, etcd } = await readSource(file, readOptions, options.etcdWalDir)

  const { store } = machine
  const summary = {
    revision: store.revision,
    compacted: store.compacted,
    keys: store.tree.count,
    leases: store.leases.count,
    users: store.users.users.size,
  }

  if (options.json === true) {
    const walField = etcd === undefined ? {} : { wal: { replayed: etcd.replayed, ...etcd.last } }
    // `leftOut` is always empty. It is printed only so that the JSON output keeps its fields.
    printJson({ ...summary, bytes, sha256: digest, leftOut: [], ...walField })
  } else {
    const columns = { ...summary, size: size(bytes) }
    printLine(table([Object.keys(columns), Object.values(columns).map(String)]))
    if (etcd !== undefined) printLine(describeWal(etcd))
  }
  return exitCodes.ok
}

// synod snapshot restore

export interface SnapshotRestoreOptions extends InitialMemberOptions {
  /** The directory to create. */
  readonly dataDir?: string
  /** The amount to add to the snapshot's revision. */
  readonly bumpRevision?: number
  /** Mark the new revision as compacted, so that watches from before the restore fail instead of resuming. */
  readonly markCompacted?: boolean | string
  readonly skipHashCheck?: boolean | string
  readonly etcdWalDir?: string
}

/** Creates the data directory for one member of a new cluster. The operator runs this once for each member. */
export async function snapshotRestore(file: string, options: SnapshotRestoreOptions): Promise<number> {
  const { name, engine, bumpRevision = 0 } = options
  const markCompacted = isYes(options.markCompacted)
  const skipHashCheck = isYes(options.skipHashCheck)

  checkDataDir(options.dataDir)
  checkRevisionFlags(bumpRevision, markCompacted)
  const signersFile = signersFileFor(options)
  const initial = resolveInitialMember(options)
  const directory = options.dataDir ?? `synod-data/${name}`
  refuseForeignData(directory, options)

  const source = await readSource(file, { skipHashCheck, bumpRevision, markCompacted }, options.etcdWalDir)

  const signing = signersFile === undefined ? undefined : { publicKeys: publicKeysIn(signersFile, initial.cluster) }
  const { self, membership } = initialMemberIdentity({ ...initial, signing })
  // The cluster ID is derived from the data's digest. Members that were restored from different data therefore get
  // different IDs, and cannot form one cluster by mistake.
  const clusterId = restoredCluster(initial.cluster, source.digest, String(bumpRevision))

  // So far nothing was written, and Ctrl-C could simply end the process. From here on it is caught, so that
  // `restoreDirectory` can remove its unfinished files.
  const interruption = new Interruption()
  const contents = { directory, engine, cluster: clusterId, self, membership, state: source.machine }
  await restoreDirectory(contents, () => interruption.happened).finally(interruption.release)

  const { store } = source.machine
  printLine(`Restored ${store.tree.count} keys at revision ${store.revision} into ${directory}`)

  const otherNames = initial.cluster.members.map((member) => member.name).filter((other) => other !== name)
  if (source.etcd !== undefined) {
    reportEtcdImport(source.etcd, otherNames, clusterId)
  } else if (otherNames.length > 0) {
    printLine(`Restore the same file for ${otherNames.join(', ')} too, then start all of them.`)
  }
  return exitCodes.ok
}

function checkRevisionFlags(bumpRevision: number, markCompacted: boolean): void {
  const isBumped = bumpRevision > 0
  const hasBothOrNeither = isBumped === markCompacted
  if (hasBothOrNeither) return

  throw new UsageError(
    '--bump-revision and --mark-compacted must be used together, so that watches learn that their revisions are gone',
  )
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

// Shared by `status` and `restore`

/** Reads `path`, which is a snapshot file, etcd's data directory, or the database file inside that directory. */
async function readSource(path: string, options: ReadOptions, etcdWalDir: string | undefined): Promise<Source> {
  const etcdFiles = findEtcdFiles(path, etcdWalDir)
  if (etcdFiles === undefined) return readSnapshotFile(path, options)

  const etcd = await readEtcdFiles(etcdFiles)
  // Keys that were written through etcd's old v2 API are not imported.
  const v2Warning = v2KeysWarning(etcdFiles)
  if (v2Warning !== undefined) printWarning(v2Warning)
  const bytes = statSync(etcdFiles.database).size

  // Suppose that the user restores this member from etcd's database file, and the other members from copies of that
  // file. The copies lie outside etcd's directory, so they are read as snapshots. All members must get the same digest,
  // so read the original as a snapshot too. That is possible only if the WAL has no writes that the database lacks.
  const isDatabaseNamed = etcdFiles.database === path
  if (isDatabaseNamed && etcd.replayed === 0) return { ...(await readSnapshot(path, options)), bytes }

  // `--bump-revision` and `--mark-compacted` are only accepted together, so testing one of them is enough.
  if (options.markCompacted) {
    throw new UsageError(
      "--bump-revision needs a snapshot file. etcd's data directory keeps its revisions: omit the flag",
    )
  }

  // Two etcd members with the same data still have different files. So this digest is computed from the data, and not
  // from the file. Each host can then import its own directory, and only members with equal data form a cluster. If
  // those are a majority of etcd's members, their data includes every write that etcd has acknowledged.
  return { machine: etcd.machine, digest: digestOf(etcd.machine), bytes, etcd }
}

async function readSnapshotFile(path: string, options: ReadOptions): Promise<Source> {
  const snapshot = await readSnapshot(path, options)

  // `--skip-hash-check` suggests that the file is a plain copy of etcd's database, taken without its WAL.
  if (options.skipHashCheck) {
    printWarning(
      `if ${path} comes from an etcd that was not stopped cleanly, it lacks the writes that were only in etcd's WAL`,
    )
  }
  return { ...snapshot, bytes: statSync(path).size }
}

function describeWal({ replayed, last }: EtcdData): string {
  const writes = `${replayed} ${replayed === 1 ? 'write' : 'writes'}`
  return `Replayed ${writes} from etcd's WAL, which ends at term ${last.term}, index ${last.index}`
}
