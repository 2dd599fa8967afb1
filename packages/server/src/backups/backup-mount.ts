import { readFile, realpath, rename, stat, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { syncDirectoryAsync } from 'synod/internal/runtime'
import { statIfExists } from '../base/output/sinks.ts'

/** The file in the data directory that names the backup directory and its mount point, each on one line. */
const recordFile = 'backup-mount'

/**
 * Detects that the file system for the backups is not mounted, by recording where it was mounted before.
 *
 * Suppose that the backups go to /mnt/nfs/backups. While /mnt/nfs is not mounted, that path leads to the root disk.
 * Backups would seem to succeed, fill the root disk, and be hidden when the mount returns.
 */
export class BackupMount {
  private readonly directory: string
  private readonly dataDirectory: string
  private readonly recordPath: string

  constructor(directory: string, dataDirectory: string) {
    this.directory = directory
    this.dataDirectory = dataDirectory
    this.recordPath = join(dataDirectory, recordFile)
  }

  /** Rejects if the directory was on a file system that is not mounted now. Otherwise remembers the current one. */
  async check(): Promise<void> {
    const current = await this.mountPointOf(this.directory)
    const recorded = await this.readRecord()
    if (current === recorded) return

    // If the recorded mount (/mnt/nfs) has gone, the path now belongs to a file system that is mounted further up (/).
    if (recorded !== undefined && isBelow(recorded, current)) {
      throw new Error(
        `${recorded} is not mounted, so --backup-dir ${this.directory} would be on another disk: ` +
          `mount it, or delete ${this.recordPath} to use that disk`,
      )
    }

    // The data directory's file system need not be remembered: if that is missing, the member does not run at all.
    const isOnDataDisk = current === (await this.mountPointOf(this.dataDirectory))
    if (!isOnDataDisk) await this.writeRecord(current)
  }

  /** The top directory of the file system on which the path is, or would be created. */
  private async mountPointOf(path: string): Promise<string> {
    // Find the nearest ancestor that exists. Only the root directory is its own `dirname`.
    let existing = path
    while (existing !== dirname(existing) && (await statIfExists(existing)) === undefined) existing = dirname(existing)

    // Climb for as long as the parent is on the same device.
    let top = await realpath(existing)
    const device = await this.deviceOf(top)
    while (top !== dirname(top) && (await this.deviceOf(dirname(top))) === device) top = dirname(top)
    return top
  }

  /** Public only so that tests can simulate mounts. */
  async deviceOf(path: string): Promise<number> {
    return (await stat(path)).dev
  }

  /** Returns undefined if nothing is recorded for this backup directory. */
  private async readRecord(): Promise<string | undefined> {
    if ((await statIfExists(this.recordPath)) === undefined) return undefined

    const [directory, mountPoint] = (await readFile(this.recordPath, 'utf8')).split('\n')
    return directory === this.directory ? mountPoint : undefined
  }

  private async writeRecord(mountPoint: string): Promise<void> {
    const partial = `${this.recordPath}.part`
    await writeFile(partial, `${this.directory}\n${mountPoint}\n`, { mode: 0o600, flush: true })
    await rename(partial, this.recordPath)
    await syncDirectoryAsync(this.dataDirectory)
  }
}

/** Whether `path` is inside `directory`. `startsWith` alone would take /mnt/nfs2 to be inside /mnt/nfs. */
function isBelow(path: string, directory: string): boolean {
  return path.startsWith(directory) && !relative(directory, path).startsWith('..')
}
