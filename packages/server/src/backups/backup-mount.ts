import { readFile, realpath, rename, stat, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { syncDirectoryAsync } from 'synod/internal/runtime'
import { statIfExists } from '../base/output/sinks.ts'

/** The file in the data directory that names the backup directory and its mount point, each on one line. */
const recordFile = 'backup-mount'

/**
 * Remembers where the file system of the backup directory is mounted. While it is not mounted, the same path leads to
 * the disk below, where backups would seem to succeed, fill that disk, and vanish behind the mount when it returns.
 */
export class BackupMount {
  private readonly directory: string
  private readonly dataDirectory: string
  private readonly record: string

  constructor(directory: string, dataDirectory: string) {
    this.directory = directory
    this.dataDirectory = dataDirectory
    this.record = join(dataDirectory, recordFile)
  }

  /** Rejects if the directory was on a file system that is not mounted now. Otherwise remembers the current one. */
  async check(): Promise<void> {
    const current = await this.mountPointOf(this.directory)
    const remembered = await this.remembered()
    if (current === remembered) return

    // If the remembered mount has gone, the path now belongs to a file system that is mounted further up.
    if (remembered !== undefined && isBelow(remembered, current)) {
      throw new Error(
        `${remembered} is not mounted, so --backup-dir ${this.directory} would be on another disk: ` +
          `mount it, or delete ${this.record} to use that disk`,
      )
    }

    // The data directory's file system need not be remembered: if that is missing, the member does not run at all.
    const isOnDataDisk = current === (await this.mountPointOf(this.dataDirectory))
    if (!isOnDataDisk) await this.remember(current)
  }

  /** The top directory of the file system on which the path is, or would be created. */
  private async mountPointOf(path: string): Promise<string> {
    let existing = path
    while (existing !== dirname(existing) && (await statIfExists(existing)) === undefined) existing = dirname(existing)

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
  private async remembered(): Promise<string | undefined> {
    if ((await statIfExists(this.record)) === undefined) return undefined

    const [directory, mountPoint] = (await readFile(this.record, 'utf8')).split('\n')
    return directory === this.directory ? mountPoint : undefined
  }

  private async remember(mountPoint: string): Promise<void> {
    const partial = `${this.record}.part`
    await writeFile(partial, `${this.directory}\n${mountPoint}\n`, { mode: 0o600, flush: true })
    await rename(partial, this.record)
    await syncDirectoryAsync(this.dataDirectory)
  }
}

function isBelow(path: string, directory: string): boolean {
  return path.startsWith(directory) && !relative(directory, path).startsWith('..')
}
