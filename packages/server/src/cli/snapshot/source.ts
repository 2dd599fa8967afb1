import { statSync } from 'node:fs'
import { isError } from 'synod/internal/core'
import { chooseSurvivor, type Candidate, type SurvivorChoice } from 'synod/internal/member'
import { CommandError, UsageError } from '../../base/exit.ts'
import { defaultRevisionBump } from '../../config/start-settings.ts'
import { findEtcdFiles, readEtcdFiles, type EtcdData } from '../../snapshots/etcd-directory.ts'
import { v2KeysWarning } from '../../snapshots/etcd-v2-keys.ts'
import { readSnapshot, readVerifiedOrigin, type ReadOptions, type ReadSnapshot } from '../../snapshots/read-snapshot.ts'
import { digestOf } from '../../snapshots/restored-files.ts'
import { printWarning } from '../../terminal/output.ts'

// Reads the data for `synod snapshot status` and `restore`: a snapshot file, or the data directory of a stopped etcd
// member. Such a directory has a database and a write-ahead log (WAL), which may hold newer writes.
//
// Each source has a _digest_, a hash from which `restore` derives the new cluster's ID. Restored members can therefore
// form a cluster only if their digests are equal. A snapshot's digest is the hash of its database file.

/** The data that `status` and `restore` work on. It comes from a snapshot file, or from etcd's data directory. */
interface Source extends ReadSnapshot {
  /** The size of the snapshot file, or of etcd's database. */
  readonly bytes: number
  /** The amount that was added to the revision. */
  readonly bumpRevision: number
  /** Details about etcd's WAL and cluster. Present only if the data comes from etcd's directory. */
  readonly etcd?: EtcdData
}

interface SourceOptions {
  readonly skipHashCheck: boolean
  /** Undefined selects the default, which depends on the kind of source. */
  readonly bumpRevision: number | undefined
}

/** Given the snapshots of several survivors, returns the one that an election would choose. */
export async function chooseSource(paths: readonly string[]): Promise<SurvivorChoice | undefined> {
  if (paths.length === 1) return undefined

  const candidates: Candidate[] = []
  for (const path of paths) {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true)
      throw new UsageError(
        `${path} is a directory, but only snapshots are compared here: save one with ` +
          '`synod snapshot save FILE --data-dir DIRECTORY`, which also accepts several directories',
      )
    candidates.push({ path, survivor: (await readVerifiedOrigin(path)).survivor })
  }

  const choice = chooseSurvivor(candidates)
  if (isError(choice)) throw new CommandError(choice.message)
  return choice
}

/** Reads `path`, which is a snapshot file, etcd's data directory, or the database file inside that directory. */
export async function readSource(
  path: string,
  options: SourceOptions,
  etcdWalDir: string | undefined,
): Promise<Source> {
  // Clients may have seen later revisions than a snapshot has.
  const { skipHashCheck, bumpRevision = defaultRevisionBump } = options
  const asSnapshot = { skipHashCheck, bumpRevision }

  const etcdFiles = findEtcdFiles(path, etcdWalDir)
  if (etcdFiles === undefined) return readSnapshotFile(path, asSnapshot)

  const etcd = await readEtcdFiles(etcdFiles)
  // Keys that were written through etcd's old v2 API are not imported.
  const v2Warning = v2KeysWarning(etcdFiles)
  if (v2Warning !== undefined) printWarning(v2Warning)
  const bytes = statSync(etcdFiles.database).size

  // A special case: the user names the database file itself, and may restore the other members from copies of it. The
  // copies lie outside etcd's directory, so they are read as snapshots. To get the same digest, read the original as a
  // snapshot too. That would lose writes if any had to be `replayed` from the WAL, so it is done only if none were.
  const isDatabaseNamed = etcdFiles.database === path
  if (isDatabaseNamed && etcd.replayed === 0) return { ...(await readSnapshot(path, asSnapshot)), bytes, bumpRevision }

  // etcd's directory lacks no write, so its history simply continues.
  if (options.bumpRevision !== undefined && options.bumpRevision > 0) {
    throw new UsageError(
      "--bump-revision needs a snapshot file. etcd's data directory keeps its revisions: omit the flag",
    )
  }

  // Two etcd members with the same data still have different files. So this digest is computed from the data, and not
  // from the file. Each host can then import its own directory, and only members with equal data form a cluster. If
  // those are a majority of etcd's members, their data includes every write that etcd has acknowledged.
  return { machine: etcd.machine, digest: digestOf(etcd.machine), bytes, bumpRevision: 0, etcd }
}

async function readSnapshotFile(path: string, options: ReadOptions): Promise<Source> {
  const snapshot = await readSnapshot(path, options)

  // `--skip-hash-check` suggests that the file is a plain copy of etcd's database, taken without its WAL.
  if (options.skipHashCheck) {
    printWarning(
      `if ${path} comes from an etcd that was not stopped cleanly, it lacks the writes that were only in etcd's WAL`,
    )
  }
  return { ...snapshot, bytes: statSync(path).size, bumpRevision: options.bumpRevision }
}

/** One line for the user about the writes that were replayed from etcd's WAL. */
export function describeWal({ replayed, last }: EtcdData): string {
  const writes = `${replayed} ${replayed === 1 ? 'write' : 'writes'}`
  return `Replayed ${writes} from etcd's WAL, which ends at term ${last.term}, index ${last.index}`
}
