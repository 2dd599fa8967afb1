/**
 * Connects the archive to a real process.
 *
 * @module
 */
import type { Logger } from '../../core/index.ts'
import { volumeOf } from '../../runtime/index.ts'
import type { Replica } from '../replica.ts'
import type { BuildArchiver } from '../archive/archiver.ts'
import { keepMsOf, type ArchiveOptions } from '../archive/options.ts'
import { openStore } from '../archive/stores/open-store.ts'

/** One hour. A shorter `keep` is probably in the wrong unit. */
const usualKeepMsMin = 3_600_000

/** Opens the store without contacting it. Throws if it needs a package or a variable that is missing. */
export async function openArchive(archive: ArchiveOptions, dataDirectory: string, log: Logger): Promise<BuildArchiver> {
  const keepMs = keepMsOf(archive.keep)
  if (keepMs < usualKeepMsMin)
    log.warn(
      `archive.keep is only ${keepMs / 1000} s, and older history is deleted for good: a number means ` +
        "milliseconds, and 'm' means minutes. For months, write days, as in '180d'",
    )

  const freeBytes = (): number => volumeOf(dataDirectory).freeBytes
  const store = await openStore(archive.url, { ...archive, isBackground: true })

  const { archiverWith } = await import('../archive/archiver.ts')
  return archiverWith({ store, keepMs, freeBytes, holdProcess })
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
