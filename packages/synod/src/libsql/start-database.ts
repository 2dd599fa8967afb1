import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '../core/index.ts'
import { importOnce } from '../replicate/backup/import-once.ts'
import { restoredMarker } from '../replicate/base/lineage.ts'
import type { Replicated } from '../replicate/index.ts'
import { startReplicated } from '../replicate/start.ts'
import { startWaits, type LaunchSettings } from '../replicate/startup/launch-replica.ts'
import type { SqlState } from '../sqlite/interactive/contract.ts'
import { backupFromInteractiveDatabase } from '../sqlite/transfer/import-interactive.ts'
import type { Settings } from './config.ts'

/** Starts a client's member. If its directory is empty, it first imports the file in `url`. */
export async function startDatabase(
  { member, importedFile: file }: Settings,
  log: Logger,
  launch: LaunchSettings,
): Promise<Replicated<SqlState, never, unknown>> {
  if (file === undefined) return startReplicated(member, launch)

  const writeBackup = async (backup: string): Promise<string> => {
    if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) throw missingFile(file, member.data)

    log.info('importing the database', { file })
    return backupFromInteractiveDatabase(file, backup)
  }
  const files = ['', '-wal', '-shm', '-journal'].map((suffix) => file + suffix)

  const wasImported = await importOnce(member, { files, writeBackup }, startWaits(member, launch))
  if (wasImported) log.info('imported the database: the file is no longer used', { file })
  else reportIgnored(file, member.data, log)

  // The cluster's ID is a hash of the members and of the imported data.
  const clusterMismatchAdvice =
    'they have imported different data from `url`, or were started with different `members`. If the cluster has ' +
    `served before, delete only ${member.data}, and add this member with \`addMember\` and \`join\`. If it never has, ` +
    'stop all members, delete their data directories, and give each a copy of the same file'
  return startReplicated(member, { ...launch, clusterMismatchAdvice })
}

/** The user may expect the file's data in a directory that was first started without `url`. */
function reportIgnored(file: string, data: string, log: Logger): void {
  const wasImported = existsSync(join(data, restoredMarker))
  if (wasImported) return log.info('ignoring `url`, because the data directory already has a database', { file })

  const advice = 'remove the option, or to start from the file, stop all members and move their directories away'
  log.warn(`ignoring \`url\`, because the data directory has a database that was not imported: ${advice}`, { file })
}

function missingFile(file: string, data: string): Error {
  return new Error(
    `url: ${file} is missing or is not a file, and ${data} has no database yet: correct the path, remove \`url\` to start with an ` +
      'empty database, or set `join` if this member was added to a running cluster',
  )
}
