/**
 * Connects the archive to a real process.
 *
 * @module
 */
import { statfsSync } from 'node:fs'
import type { Replica } from '../replica.ts'
import { archiverWith, type BuildArchiver } from './archiver.ts'
import { keepMsOf, type ArchiveOptions } from './options.ts'
import { openStore } from './stores/open-store.ts'

/** Opens the store without contacting it. Throws if it needs a package or a variable that is missing. */
export async function openArchive({ url, keep }: ArchiveOptions, dataDirectory: string): Promise<BuildArchiver> {
  const freeBytes = (): number => {
    const { bavail: freeBlocks, bsize: blockBytes } = statfsSync(dataDirectory)
    return freeBlocks * blockBytes
  }

  const store = await openStore(url, { isBackground: true })
  return archiverWith({ store, keepMs: keepMsOf(keep), freeBytes, holdProcess })
}

function holdProcess(): () => void {
  const timer = setInterval(() => undefined, 60_000)
  return () => clearInterval(timer)
}

/**
 * A lone member lets its process exit without `close`. This uploads the last changes first. It tries once for each
 * state, so a store that is down cannot keep the process alive.
 */
export function flushBeforeExit({ archiver, machine, closed }: Replica): void {
  if (archiver === undefined) return
  let flushedCommands: number | undefined

  const flush = (): void => {
    if (flushedCommands === machine.state.commands || !archiver.hasWork) return
    flushedCommands = machine.state.commands
    void archiver.flush().then(() => archiver.warnIfBehind())
  }
  process.on('beforeExit', flush)
  void closed.then(() => process.off('beforeExit', flush))
}
