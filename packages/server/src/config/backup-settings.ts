import { resolve, sep } from 'node:path'
import { messageOf, UsageError } from '../base/exit.ts'
import { integerIn, parseTime } from './options.ts'
import { settingTable, type ValuesOf } from './setting-table.ts'

/** Where and how often a member saves backups. */
export interface BackupSettings {
  readonly directory: string
  readonly intervalMs: number
  /** The number of backups to keep. */
  readonly keep: number
  /** A shell command that runs for each backup. */
  readonly command: string | undefined
}

const defaultInterval = '24h'
const defaultKeep = 7

/** The flags of `synod start` for scheduled backups. */
export const backupSettings = settingTable([
  {
    flag: '--backup-dir',
    argument: 'directory',
    description:
      'Directory in which this member saves scheduled backups, as NAME-CLUSTERID-TIME-REVISION.db. Members may share it: each deletes only its own files (default: no backups)',
  },
  {
    flag: '--backup-interval',
    argument: 'time',
    description: `Time between backups, such as 30m or 6h. It counts from the newest backup in the directory, also after a restart. A failed backup is retried after a minute, and then at growing intervals (default: ${defaultInterval})`,
  },
  {
    flag: '--backup-keep',
    argument: 'count',
    parse: integerIn(1, 100_000),
    description: `Number of backups to keep. Older ones are deleted after a new one has succeeded, or earlier if disk space is short (default: ${defaultKeep})`,
  },
  {
    flag: '--backup-command',
    argument: 'command',
    description:
      'Shell command that uploads each verified backup. $BACKUP_FILE is the path of the file, which must stay in place. The backup succeeds only if the command exits with 0 within the interval, or within a minute if that is longer. Otherwise the newest file stays in the subdirectory pending',
  },
])

/** The values of those flags, under their names in camelCase. A flag that was not given is undefined. */
export type BackupOptions = ValuesOf<typeof backupSettings>

/** Returns undefined if backups are off. Throws a `UsageError` that names the flag. */
export function backupSettingsOf(options: BackupOptions, dataDirectory: string): BackupSettings | undefined {
  const { backupDir, backupInterval, backupKeep, backupCommand: command } = options
  if (backupDir === undefined) {
    const hasOtherBackupFlags = [backupInterval, backupKeep, command].some((value) => value !== undefined)
    if (!hasOtherBackupFlags) return undefined
    throw new UsageError('--backup-interval, --backup-keep and --backup-command need --backup-dir')
  }

  // A shell does not expand ~ in `--backup-dir=~/x`, so that would create a directory named ~.
  if (backupDir === '' || /^~(?:\/|$)/.test(backupDir))
    throw new UsageError(`--backup-dir ${JSON.stringify(backupDir)}: expected the path of a directory, without ~`)

  const directory = resolve(backupDir)
  // Both paths get a trailing separator, so that /data-backups does not count as being inside /data.
  const isInsideData = `${directory}${sep}`.startsWith(`${resolve(dataDirectory)}${sep}`)
  if (isInsideData)
    throw new UsageError(
      `--backup-dir ${backupDir} is inside the data directory: choose another, ideally on another disk`,
    )

  if (command?.trim() === '') throw new UsageError('--backup-command is empty: expected a shell command')

  return {
    directory,
    intervalMs: intervalOf(backupInterval ?? defaultInterval),
    keep: backupKeep ?? defaultKeep,
    command,
  }
}

/** Parses `--backup-interval` to milliseconds. */
function intervalOf(text: string): number {
  let intervalMs: number
  try {
    intervalMs = parseTime(text)
  } catch (error) {
    throw new UsageError(`--backup-interval: ${messageOf(error)}`)
  }

  if (intervalMs >= 1000) return intervalMs
  throw new UsageError(`--backup-interval ${text}: at least 1s is expected. To turn backups off, omit --backup-dir`)
}
