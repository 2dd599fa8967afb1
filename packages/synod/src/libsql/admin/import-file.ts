import { existsSync } from 'node:fs'
import { importOnce } from '../../replicate/backup/import-once.ts'
import { readConfig, type Config } from '../config.ts'
import { backupFromSource, type Conversion } from '../import-source.ts'

export interface FileImport extends Omit<Conversion, 'extensions' | 'hasPeers'> {
  /** The options that the member will have. */
  readonly config: Config
  /** Lets the member start although its archive has writes that the source lacks. */
  readonly acceptsLoss: boolean
  /** Called once the source is converted. If it throws, the import has failed. */
  readonly converted: () => Promise<void>
}

/** Implements `synod replicate import`: creates a member's data directory from a file or an old directory. */
export async function importFile(request: FileImport): Promise<void> {
  const { source, config, machine, acceptsLoss, converted } = request
  const { member, extensions } = readConfig(config)
  const hasPeers = Object.keys(member.members).length > 1

  const writeBackup = async (backup: string): Promise<string> => {
    // This is checked only now, so that the directory keeps the mark of a failed import.
    if (!existsSync(source)) throw new TypeError(`${source} does not exist`)

    const origin = await backupFromSource({ ...request, extensions, hasPeers }, backup)
    await converted()
    return origin
  }

  const files = ['', '-wal', '-shm', '-journal'].map((suffix) => source + suffix)
  const contents = { files, writeBackup, needsArchiveCheck: !acceptsLoss }
  const wasImported = await (machine === undefined
    ? importOnce(member, contents)
    : importOnce({ ...member, machine }, contents))
  if (!wasImported)
    throw new Error(`${config.data} already belongs to a member: move it away, or choose an empty directory`)
}
