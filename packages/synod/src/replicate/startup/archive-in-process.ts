/**
 * Connects the archive to a real process.
 *
 * @module
 */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { messageOf, type Logger } from '../../core/index.ts'
import { hasRoomFor, volumeOf } from '../../runtime/index.ts'
import type { Replica } from '../replica.ts'
import type { BuildArchiver } from '../archive/archiver.ts'
import { keepMsOf, type ArchiveOptions } from '../archive/options.ts'
import { FileStore } from '../archive/stores/file-store.ts'
import { openStore } from '../archive/stores/open-store.ts'
import type { Signals } from '../base/signals.ts'
import { ArchiveRecord } from './archive-record.ts'

/** One hour. A shorter `keep` is probably in the wrong unit. */
const usualKeepMsMin = 3_600_000

const bootIdFile = '/proc/sys/kernel/random/boot_id'

/** Opens the store without contacting it. Throws if it needs a package or a variable that is missing. */
export async function openArchive(archive: ArchiveOptions, dataDirectory: string, log: Logger): Promise<BuildArchiver> {
  const keepMs = keepMsOf(archive.keep)
  if (keepMs < usualKeepMsMin)
    log.warn(
      `archive.keep is only ${keepMs / 1000} s, and older history is deleted for good: a number means ` +
        "milliseconds, and 'm' means minutes. For months, write days, as in '180d'",
    )

  const hasRoomForCopy = (copiedBytes: number): boolean => hasRoomIn(dataDirectory, copiedBytes)
  const record = new ArchiveRecord(dataDirectory, log)
  const store = await openStore(archive.url, { ...archive, isBackground: true, memory: record })

  const { archiverWith } = await import('../archive/archiver.ts')

  // The data directory exists, and is locked, only when the replica is built.
  return (parts) => {
    record.open(store.url, parts.machine)
    if (store instanceof FileStore) watchForUse(store, record, parts.signals, log)
    return archiverWith({ store, keepMs, place: placeOf(dataDirectory), hasRoomForCopy, holdProcess })(parts)
  }
}

/** A database's size is known, so its copy does not even begin unless all of it fits. Other states stop at the reserve. */
function hasRoomIn(directory: string, copiedBytes: number): boolean {
  const databaseBytes = statSync(join(directory, 'state.sqlite'), { throwIfNoEntry: false })?.size ?? 0
  const moreBytes = Math.max(databaseBytes - copiedBytes, 0)

  return hasRoomFor({ heldBytes: copiedBytes, moreBytes, mayUseReserve: false }, volumeOf(directory))
}

/**
 * Only the leader uses the store. After a change of the URL, a follower must notice too that the new directory is in use,
 * or it would take the bare mount point for a new archive when it leads.
 */
function watchForUse(store: FileStore, record: ArchiveRecord, signals: Signals, log: Logger): void {
  let isLooking = false

  signals.healthChanged.on(() => {
    if (isLooking || !record.awaitsUse) return

    isLooking = true
    void store
      .lookForUse()
      .catch((error: unknown) => log.debug('the new archive is not available', { error: messageOf(error) }))
      .finally(() => (isLooking = false))
  })
}

/**
 * Identifies this directory on this running machine. Only one process can lock it, so a lease from the same place is
 * that of a process that has ended. A clone of a volume has the same inodes, and in Kubernetes also the same host name.
 */
function placeOf(directory: string): string {
  const machine = existsSync(bootIdFile) ? readFileSync(bootIdFile, 'utf8') : hostname()
  const { dev, ino } = statSync(directory, { bigint: true })
  return createHash('sha256').update(`${machine} ${dev} ${ino}`).digest('hex').slice(0, 16)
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
