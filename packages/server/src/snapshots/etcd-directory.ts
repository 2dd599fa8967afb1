import { existsSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { hasExclusiveFlock } from 'synod/internal/runtime'
import { WireError } from 'synod/internal/wire'
import type { ReplicatedStore } from 'synod/internal/store'
import { readBookkeeping } from './etcd-bookkeeping.ts'
import { replay } from './etcd-replay.ts'
import { NotReplayable } from './etcd-requests.ts'
import { readWal, walFiles } from './etcd-wal.ts'
import type { LogPosition } from './etcd-wal.ts'
import { readSnapshot } from './read-snapshot.ts'
import { SnapshotUnusable, withReadErrors } from './snapshot-unusable.ts'

// Reads the data directory of an etcd member, which `synod snapshot restore` imports. It holds a bbolt database in
// `member/snap/db`, and a write-ahead log (WAL) in `member/wal`.

/** Where an etcd member keeps its data. */
export interface EtcdFiles {
  readonly database: string
  readonly wal: string
}

/** The data of a stopped etcd member. */
export interface EtcdData {
  /** A Synod store with etcd's keys, leases, users and roles. */
  readonly machine: ReplicatedStore
  /** How many writes were only in the WAL. */
  readonly replayed: number
  /** The term and index of the last entry in the WAL. */
  readonly last: LogPosition
  /** The number of members in etcd's cluster. */
  readonly members: number
}

/**
 * Finds the files of the etcd member that `path` belongs to. `path` may be its data directory, the `member` directory
 * in that, or its database file. `wal` is etcd's `--wal-dir`, if it had one. Returns undefined for any other file, such
 * as a saved snapshot, and throws for any other directory.
 */
export function findEtcdFiles(path: string, wal?: string): EtcdFiles | undefined {
  return withReadErrors(path, () =>
    statSync(path).isDirectory() ? findInDirectory(path, wal) : findBesideFile(path, wal),
  )
}

/**
 * A database that is still in etcd's `snap` directory has its WAL in the sibling directory `wal`. A copy elsewhere has
 * a WAL only if the operator has named one.
 */
function findBesideFile(file: string, wal: string | undefined): EtcdFiles | undefined {
  const snap = dirname(realpathSync(file))
  const walBeside = join(dirname(snap), 'wal')
  const isInPlace = basename(snap) === 'snap' && existsSync(walBeside)
  return wal !== undefined || isInPlace ? { database: file, wal: wal ?? walBeside } : undefined
}

function findInDirectory(path: string, wal: string | undefined): EtcdFiles {
  // etcd's `member` directory is either in `path`, or is `path` itself. Make sure that it is a directory before looking
  // inside: in a data directory that Synod has restored, `member` is a plain file.
  const candidates = [join(path, 'member'), path].filter(
    (candidate) => statSync(candidate, { throwIfNoEntry: false })?.isDirectory() === true,
  )
  const member = candidates.find((candidate) => statSync(join(candidate, 'snap/db'), { throwIfNoEntry: false }))
  if (member !== undefined) return { database: join(member, 'snap/db'), wal: wal ?? join(member, 'wal') }

  throw new SnapshotUnusable(
    `${path} is a directory without member/snap/db: expected a snapshot file or etcd's data directory. ` +
      "To read a Synod member's directory, use synod snapshot save --data-dir",
  )
}

/**
 * Reads a stopped member's data, without changing any file. etcd acknowledges a write once it is in the WAL, and
 * updates the database later. So this reads the database, and then applies the writes from the WAL that it lacks.
 * Throws `SnapshotUnusable` if a write could be lost.
 */
export async function readEtcdFiles({ database, wal }: EtcdFiles): Promise<EtcdData> {
  // A running etcd holds an exclusive lock on its database.
  if (withReadErrors(database, () => hasExclusiveFlock(database))) {
    throw new SnapshotUnusable(
      `${database} is in use by a running etcd. Stop etcd first, or import the file that \`etcdctl snapshot save\` writes`,
    )
  }
  const hasWalFiles = existsSync(wal) && withReadErrors(wal, () => walFiles(wal)).length > 0
  if (!hasWalFiles) {
    throw new SnapshotUnusable(
      `${wal} has no WAL files, which may hold acknowledged writes. If etcd ran with --wal-dir, name it in --etcd-wal-dir`,
    )
  }

  // The database has the format of a saved snapshot, except that no checksum follows it. Its revisions stay unchanged.
  const { machine } = await readSnapshot(database, { skipHashCheck: true, bumpRevision: 0 })
  const { applied: lastAppliedIndex, hasAlarm, members } = readBookkeeping(database)

  // Apply the WAL's entries after that index. `replay` throws `NotReplayable` if it cannot tell what etcd has done with
  // a write. For example, an active alarm, such as that for a full database, may have made etcd reject it.
  try {
    const { requests, last } = withReadErrors(wal, () => readWal(wal, lastAppliedIndex))
    const replayed = replay(machine.store, requests, hasAlarm)
    return { machine, replayed, last, members: members.length }
  } catch (error) {
    // A `WireError` means that an entry is damaged or missing.
    if (!(error instanceof WireError || error instanceof NotReplayable)) throw error

    const why = error instanceof WireError ? error.message : `only etcd can apply ${error.message}`
    throw new SnapshotUnusable(
      `${wal} cannot be replayed: ${why}. Nothing was imported, because acknowledged writes could be lost.\n` +
        'Start etcd, write any key, stop it with SIGTERM, and import again, or import the file that ' +
        '`etcdctl snapshot save` writes. If etcd does not start, use ' +
        `another member's directory. To accept the loss, copy ${database} elsewhere and restore it with --skip-hash-check`,
    )
  }
}
