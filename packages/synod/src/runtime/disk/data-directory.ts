import type { Disk, Logger } from '../../core/index.ts'
import { StartFailed } from '../start-failed.ts'
import type { StartWaits } from '../start-waits.ts'
import { lockDirectory } from './directory-lock.ts'
import { findForeignData, strayEntries } from './foreign-data.ts'
import { createDirectory } from './create-directory.ts'
import { NodeDisk, type Enter } from './node-disk.ts'

/** A data directory that this process has locked. */
export interface DataDirectory {
  /**
   * Opens the directory's files. The disk runs each of its callbacks inside `enter`, which halts the member if the
   * callback throws. The disk may run a quick sync on the main thread, but only while `mayBlock` returns true.
   */
  openDisk(enter: Enter, mayBlock?: () => boolean): Disk & { close(): Promise<void> }
  /** Unlocks the directory. */
  release(): void
}

interface DataDirectories {
  /** Creates the directory if it is missing, and locks it. Throws `StartFailed` if it is in use or cannot be used. */
  lock(directory: string, log: Logger, waits?: StartWaits): Promise<DataDirectory>
  /** The path for a storage that opens files itself, as SQLite does. Undefined if the directory is simulated. */
  nativePath(directory: string): string | undefined
}

/** Members reach the file system only through this object, so that a simulation can replace its methods. */
export const dataDirectories: DataDirectories = {
  nativePath: (directory) => directory,
  async lock(directory, log, waits) {
    refuseForeignData(directory)
    warnOfStrayFiles(directory, log)
    createDirectory(directory)
    const lock = await lockDirectory(directory, waits)
    return { openDisk: (enter, mayBlock) => new NodeDisk(directory, enter, mayBlock), release: () => lock.release() }
  },
}

/** How many unexpected files a warning lists. */
const listedFilesMax = 10

/**
 * Throws if the directory holds the data of another store, such as etcd. A new member would ignore that data and start
 * empty, as if the data were lost.
 */
function refuseForeignData(directory: string): void {
  const found = findForeignData(directory)
  if (found !== undefined) {
    const message = `${directory} is not an empty directory: found ${found.description} at ${found.path}. Use another directory`
    throw new StartFailed(message, { code: 'directory', directory })
  }
}

/** Warns if a new member's directory has unknown files. Once a member has run there, no file counts as stray. */
function warnOfStrayFiles(directory: string, log: Logger): void {
  const stray = strayEntries(directory)
  if (stray.length > 0)
    log.warn(`${directory} has no Synod data, so this member starts empty and leaves the other files untouched`, {
      files: stray.slice(0, listedFilesMax),
    })
}
