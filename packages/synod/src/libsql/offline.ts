/**
 * The tools for the data directory of a member that is not running. They do the same as their namesakes in `synod`, but
 * take the options of `createClient`.
 *
 * @module
 */
import type { DirectoryBackup } from '../replicate/backup/log-replay.ts'
import * as offline from '../replicate/backup/offline.ts'
import { readConfig, type Config } from './config.ts'
import { loadReplayCode } from './replay-code.ts'

/**
 * Creates the data directory of one member of a new cluster from a backup. Call it once for each member, with the same
 * file and the options that the member will pass to `createClient`. The members may differ from those of the old cluster.
 *
 * Throws if the backup is damaged or of another kind, or if the directory is not empty, and then changes nothing.
 *
 * With the option `archive`, it also throws if the archive has newer writes than the backup, or cannot be read. Set
 * `acceptLoss` to skip that check.
 */
export async function restoreFromBackup(
  config: Config,
  file: string,
  settings: { readonly acceptLoss?: boolean | undefined } = {},
): Promise<void> {
  await loadReplayCode()
  await offline.restoreFromBackup(readConfig(config).member, file, settings)
}

/**
 * Writes a backup from the directory of a stopped member, after a quorum is lost for good. Transactions that never
 * reached this member are missing. With `skipDamaged`, it saves the newest intact state of a damaged directory.
 */
export async function backupFromDirectory(
  { skipDamaged = false, ...config }: Config & { readonly skipDamaged?: boolean },
  file: string,
): Promise<DirectoryBackup> {
  const { data, machine } = readConfig(config).member
  await loadReplayCode()
  return offline.backupFromDirectory({ data, machine, skipDamaged }, file)
}

/**
 * Prepares a stopped member whose database has diverged or is damaged to get that of its peers at its next start.
 * Returns the path of a new subdirectory of `data` with the old state. Throws and changes nothing if the member is
 * running, or if the other running voters do not form a quorum.
 */
export async function repairFromPeers(config: Config): Promise<string> {
  const { member } = readConfig(config)
  if (config.members === undefined)
    throw new TypeError('a member without `members` has no peers to repair it: use `restoreFromBackup`')
  return offline.repairFromPeers(member)
}
