/**
 * The public functions that work on the data directory of a member that is not running. Each imports its implementation
 * only when it is called.
 *
 * @module
 */
import type { SurvivorChoice } from '../../member/index.ts'
import type { ReplicateOptions } from '../options.ts'
import type { DirectoryBackup } from './log-replay.ts'
import type { DirectoryBackupOptions } from './recover.ts'

export type { SurvivorChoice }

/**
 * Writes a backup from the directory of a stopped member, for disaster recovery after a quorum is lost for good. It
 * replays the member's whole log, and changes none of its data. Commands that never reached this member are missing.
 *
 * Like `Replicated.backup`, it replaces only an earlier backup of the same history. A machine with its own files, such
 * as a database, needs space for a copy of them beside `file`. Throws `StartFailed` if the member is running.
 */
export async function backupFromDirectory<State, Command, Result, Piece = unknown, Effect = never>(
  options: DirectoryBackupOptions<State, Command, Result, Piece, Effect>,
  file: string,
): Promise<DirectoryBackup> {
  const { recover } = await import('./recover.ts')
  return recover(options, file)
}

/**
 * Given the backups that `backupFromDirectory` has written on several survivors, restores the one that an election would
 * choose, and says why. Throws if they are from different clusters.
 */
export function restoreFromBackup<State, Command, Result, Piece = unknown, Effect = never>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  files: readonly string[],
  settings?: { readonly acceptLoss?: boolean | undefined },
): Promise<SurvivorChoice>
/**
 * Creates the data directory of one member of a new cluster from a backup. Call it once for each member, with the same
 * file and the options that the member will pass to `replicate`. The members and the engine may differ from those of
 * the old cluster, whose members are refused as peers. Effects that were pending at the backup are performed again.
 *
 * Throws if the backup is damaged, the machine cannot load it, or the directory is not empty. After a failure, no
 * member starts in the empty directory until a restore succeeds, or you delete `.import` in it.
 *
 * With the option `archive`, it also throws if the archive has newer writes than the backup, or cannot be read. Set
 * `acceptLoss` to skip that check.
 */
export function restoreFromBackup<State, Command, Result, Piece = unknown, Effect = never>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  file: string,
  settings?: { readonly acceptLoss?: boolean | undefined },
): Promise<void>
export async function restoreFromBackup<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  files: string | readonly string[],
  settings: { readonly acceptLoss?: boolean | undefined } = {},
): Promise<SurvivorChoice | void> {
  const { restore } = await import('./restore.ts')
  return restore(options, files, settings)
}

/**
 * Prepares a stopped member whose state has diverged or is damaged to get the state of its peers at its next start. It
 * keeps its identity and its votes, and serves calls again once a majority has confirmed the new state.
 *
 * Returns the path of a new subdirectory of `data` with the old state, which `backupFromDirectory` can read. Throws and
 * changes nothing if the member is running, or if the other running voters do not form a quorum.
 */
export async function repairFromPeers<State, Command, Result, Piece = unknown, Effect = never>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
): Promise<string> {
  const { repair } = await import('./repair.ts')
  return repair(options)
}
