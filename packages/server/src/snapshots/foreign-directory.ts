import { accessSync, constants, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { findForeignData } from 'synod/internal/runtime'
import type { ForeignData } from 'synod/internal/runtime'
import { defaultEngine } from 'synod/internal/assembly/names'
import { UsageError } from '../base/exit.ts'
import { hasFileModes } from '../base/file-modes.ts'
import type { InitialMemberOptions } from '../config/initial-members.ts'
import { defaultClusterToken } from '../config/start-settings.ts'
import type { StartOptions } from '../config/start-settings.ts'
import { findUnfinishedRestore } from './directory-markers.ts'
import { refuseLibraryData } from './library-directory.ts'
import { quoted } from '../base/shell.ts'

// A member must not start in a directory that holds other data, such as etcd's. This file words the refusal, with the
// commands that import the data.

/** The member's settings, which an import must repeat. */
type Settings = Partial<InitialMemberOptions> & Pick<StartOptions, 'walDir'>

/**
 * Throws a `UsageError` that says what to do if the directory holds another program's data, or an incomplete import.
 * Writes nothing.
 */
export function refuseForeignData(directory: string, settings: Settings): void {
  const unfinished = findUnfinishedRestore(directory)
  if (unfinished !== undefined) throw new UsageError(`--data-dir ${unfinished.found}; ${unfinished.advice}`)

  refuseLibraryData(directory)
  const found = findForeignData(directory)
  if (found !== undefined) throw foreignDataError(directory, found, settings)
}

export function foreignDataError(directory: string, found: ForeignData, settings: Settings): UsageError {
  const where = found.path === resolve(directory) ? '' : ` at ${found.path}`
  const problem = `--data-dir ${directory} is not an empty directory: found ${found.description}${where}. Nothing was changed.`
  return new UsageError(`${problem}\n${adviceFor(directory, found, settings)}`)
}

/** `path` is where the data was found, which may be below `directory`. */
function adviceFor(directory: string, { kind, path }: ForeignData, settings: Settings): string {
  switch (kind) {
    case 'etcd':
      return `To import it, stop etcd and run:\n${importSteps({ source: path, beside: path }, settings)}`
    // A single file in etcd's database format, such as a backup.
    case 'bbolt':
      return `To start from its contents, run:\n${importSteps({ source: path, beside: resolve(directory) }, settings)}`
    case 'synod':
      return `To start that member, use --data-dir ${quoted(path)}. Otherwise, move it away or choose another directory.`
    case 'other':
      return 'Choose another --data-dir.'
  }
}

interface ImportPaths {
  /** What to import: etcd's data directory, or a database file. */
  readonly source: string
  /** The directory next to which the new one is created. For etcd's data directory, that is `source` itself. */
  readonly beside: string
}

/**
 * The instructions for importing data into a new directory, and starting the member there. For example:
 *
 *     source            beside            new directory
 *     /var/lib/etcd     /var/lib/etcd     /var/lib/etcd-synod
 *     /data/backup.db   /data             /data-synod
 */
function importSteps({ source, beside }: ImportPaths, settings: Settings): string {
  const { name, initialCluster, initialAdvertisePeerUrls, initialClusterToken, engine, signersFile } = settings
  const target = targetBeside(beside)
  // Only etcd's data directory is imported beside itself. Any other source is a single file.
  const isDirectory = source === beside

  // An undefined value leaves its flag out, as for a setting that has its default.
  const values = {
    '--etcd-wal-dir': isDirectory && typeof settings.walDir === 'string' ? settings.walDir : undefined,
    '--data-dir': target,
    '--name': name === 'default' ? undefined : name,
    '--initial-cluster': initialCluster,
    '--initial-advertise-peer-urls': initialAdvertisePeerUrls,
    '--initial-cluster-token': initialClusterToken === defaultClusterToken ? undefined : initialClusterToken,
    '--engine': engine === defaultEngine ? undefined : engine,
    '--signers-file': signersFile,
  }
  const flags = Object.entries(values).flatMap(([flag, value]) =>
    value === undefined ? [] : `${flag}=${quoted(value)}`,
  )
  if (!isDirectory && !hasChecksum(source)) flags.unshift('--skip-hash-check')
  const steps = [`  synod snapshot restore ${[quoted(source), ...flags].join(' ')}`]

  // If another user ran etcd, that user will run the member too, and must own the new directory.
  const hasOtherOwner = isDirectory && hasFileModes() && statSync(source).uid !== process.getuid?.()
  if (hasOtherOwner) steps.push(`  chown -R --reference=${quoted(source)} ${quoted(target)}`)

  const hasOtherMembers = initialCluster?.includes(',') === true
  if (hasOtherMembers) {
    steps.push(
      isDirectory
        ? 'Do the same on every host, after all etcd members have stopped.'
        : 'All members must import the same file.',
    )
  }

  steps.push(`Then start the member with --data-dir=${quoted(target)} (docs/operate/migrate-from-etcd.md).`)
  return steps.join('\n')
}

/**
 * Whether the file is a saved snapshot rather than a copy of etcd's own database. Both consist of pages whose size is a
 * multiple of 512 bytes, but only a snapshot has a SHA-256 of 32 bytes after them.
 */
function hasChecksum(file: string): boolean {
  return statSync(file).size % 512 === 32
}

/** A sibling of the directory, or a subdirectory if the sibling would be on another volume or cannot be created. */
function targetBeside(directory: string): string {
  const parent = dirname(directory)
  try {
    accessSync(parent, constants.W_OK)
  } catch {
    return join(directory, 'synod')
  }
  return statSync(parent).dev === statSync(directory).dev ? `${directory}-synod` : join(directory, 'synod')
}
