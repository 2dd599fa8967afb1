import { readBackup } from '../../replicate/backup/backup-file.ts'
import { importOnce } from '../../replicate/backup/import-once.ts'
import type { SqliteMachine } from '../../sqlite/index.ts'
import { backupFromInteractiveDatabase } from '../../sqlite/transfer/import-interactive.ts'
import { backupFromDatabase } from '../../sqlite/transfer/import.ts'
import { readConfig, type Config } from '../config.ts'

export interface FileImport {
  /** The path of a plain SQLite file. */
  readonly database: string
  /** The options that the member will have. */
  readonly config: Config
  /** Undefined for a member of `synod/libsql`. */
  readonly machine: SqliteMachine<never, unknown> | undefined
  /** How many of the machine's migrations the file has had. */
  readonly applied: number | undefined
  /** Lets the member start although its archive has data. */
  readonly acceptsLoss: boolean
  /** Called once the file is converted. If it throws, the directory stays empty. */
  readonly converted: () => Promise<void>
}

/** Implements `synod replicate import`: creates a member's data directory from a SQLite file. */
export async function importFile(request: FileImport): Promise<void> {
  const { database, config, machine, applied, acceptsLoss, converted } = request
  const { member } = readConfig(config)

  /** Returns the hash that `url` or `restoreFromBackup` would compute, so that other members may use those. */
  const convert = async (backup: string): Promise<string> => {
    if (machine === undefined) return backupFromInteractiveDatabase(database, backup)

    await backupFromDatabase({ database, machine, ...(applied !== undefined && { applied }) }, backup)
    return readBackup(backup, () => undefined)
  }
  const writeBackup = async (backup: string): Promise<string> => {
    const origin = await convert(backup)
    await converted()
    return origin
  }

  const files = ['', '-wal', '-shm', '-journal'].map((suffix) => database + suffix)
  const source = { files, writeBackup, needsArchiveCheck: !acceptsLoss }
  const wasImported = await (machine === undefined
    ? importOnce(member, source)
    : importOnce({ ...member, machine }, source))
  if (!wasImported) throw new Error(`${config.data} already belongs to a member: choose an empty directory`)
}
