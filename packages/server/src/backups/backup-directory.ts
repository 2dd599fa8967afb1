import { accessSync, constants, mkdirSync } from 'node:fs'
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { syncDirectoryAsync } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../base/exit.ts'

/** Creates the directory. Throws a `CommandError` if it cannot be written. */
export function checkBackupDirectory(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK)
  } catch (error) {
    throw new CommandError(`--backup-dir ${directory} cannot be written: ${messageOf(error)}`)
  }
}

export interface Backup {
  readonly name: string
  /** When the backup began, in milliseconds since the epoch. */
  readonly time: number
  readonly revision: number
}

/**
 * The backup files of one member of one cluster. A backup goes through three places:
 *
 *     DIRECTORY/pending/MEMBER-CLUSTER-next.part   while it is written and verified (`partial`)
 *     DIRECTORY/pending/NAME                       after `stage`, while `--backup-command` uploads it
 *     DIRECTORY/NAME                               after `commit`, as a successful backup
 *
 * Files of other members or clusters are never touched. A restored cluster has a new ID, so it leaves the backups of
 * its predecessor alone.
 */
export class BackupDirectory {
  readonly path: string
  private readonly pendingPath: string
  /** The beginning of the names of this member's files. */
  private readonly prefix: string
  /** The file that says whose history the backups are of. */
  private readonly ownerPath: string
  private readonly now: () => number
  /** The file that is being written. */
  readonly partial: string

  constructor(path: string, member: string, cluster: string, now: () => number) {
    this.now = now
    this.path = path
    this.pendingPath = join(path, 'pending')
    this.prefix = `${member}-${cluster}-`
    this.ownerPath = join(path, `.${this.prefix}owner`)
    this.partial = join(this.pendingPath, `${this.prefix}next.part`)
  }

  /** The name is MEMBER-CLUSTER-20300102T030405.678Z-REVISION.db. `time` is in milliseconds since the epoch. */
  nameOf(time: number, revision: number): string {
    return `${this.prefix}${new Date(time).toISOString().replaceAll(/[-:]/g, '')}-${revision}.db`
  }

  /**
   * When the newest successful backup began. A wrong clock may have left files that are dated after `currentTime`.
   * Those are ignored, or they would postpone the next backup.
   */
  async newestTime(currentTime: number): Promise<number | undefined> {
    return (await this.list(this.path)).find(({ time }) => time <= currentTime)?.time
  }

  /** The successful backups, newest first. */
  async listSuccessful(): Promise<Backup[]> {
    return this.list(this.path)
  }

  /** The verified files whose `--backup-command` has failed or is still running, newest first. */
  async listPending(): Promise<Backup[]> {
    return this.list(this.pendingPath).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return []
      throw error
    })
  }

  /** Creates the directory in which `partial` is written. */
  async prepare(): Promise<void> {
    await mkdir(this.pendingPath, { recursive: true, mode: 0o700 })
  }

  /** Gives the verified `partial` file its name, and deletes the files of earlier failed attempts. Returns its path. */
  async stage(name: string): Promise<string> {
    await rename(this.partial, join(this.pendingPath, name))
    await syncDirectoryAsync(this.pendingPath)
    const othersToKeep = 0
    await this.deleteOthers(this.pendingPath, name, othersToKeep)
    return join(this.pendingPath, name)
  }

  /** Moves a pending file up to the successful backups. Returns its new path. */
  async commit(name: string): Promise<string> {
    await rename(join(this.pendingPath, name), join(this.path, name))
    await syncDirectoryAsync(this.path)
    return join(this.path, name)
  }

  /**
   * Protects the backups of a cluster that has lost its data and started again under the same ID. New backups of the
   * nearly empty store would otherwise displace the only copies of that data, even if its revision is higher by then.
   *
   * `owner` stays the same as long as the member's history certainly does. The backups of another owner are set aside,
   * and their new place is returned. Those without a recorded owner are from Synod 0.5.0 or earlier, and are adopted.
   */
  async claim(owner: string): Promise<string | undefined> {
    const recorded = await readFile(this.ownerPath, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined
      throw error
    })
    if (recorded === owner) return undefined

    const setAsideIn = recorded === undefined ? undefined : await this.setAside()
    await writeFile(this.ownerPath, owner, { mode: 0o600, flush: true })
    await syncDirectoryAsync(this.path)
    return setAsideIn
  }

  /**
   * A data directory that was replaced by an older copy keeps its owner. The loss shows when an existing backup has a
   * higher revision than the new one. All backups are then set aside, and their new place is returned.
   */
  async setAsideIfAhead(revision: number): Promise<string | undefined> {
    const backups = await this.list(this.path)
    return backups.some((backup) => backup.revision > revision) ? this.setAside() : undefined
  }

  /** Moves all backups to a subdirectory that is never pruned. Returns its path, or undefined if there are none. */
  private async setAside(): Promise<string | undefined> {
    const pending = (await this.listPending()).map(({ name }) => join(this.pendingPath, name))
    // Move the highest revision last. If the process crashes halfway, the next backup still finds that file, detects
    // the loss again, and moves the rest.
    const successful = (await this.list(this.path)).toReversed().map(({ name }) => join(this.path, name))
    const files = [...pending, ...successful]
    if (files.length === 0) return undefined

    const earlier = join(this.path, 'earlier')
    await mkdir(earlier, { recursive: true, mode: 0o700 })
    for (const file of files) await rename(file, join(earlier, basename(file)))
    await syncDirectoryAsync(earlier)
    return earlier
  }

  /** Deletes the oldest backups so that `keep` remain. The one named `newest` always remains. */
  async prune(newest: string, keep: number): Promise<void> {
    await this.deleteOthers(this.path, newest, keep - 1)
  }

  /**
   * Deletes all backups in a directory, except the one named `keptName` and the newest `othersToKeep` of the others.
   */
  private async deleteOthers(directory: string, keptName: string, othersToKeep: number): Promise<void> {
    const others = (await this.list(directory)).filter(({ name }) => name !== keptName)
    for (const { name } of others.slice(othersToKeep)) await rm(join(directory, name), { force: true })
  }

  /**
   * Lists the backups in a directory, newest first. The highest revision counts as newest, because the clock may have
   * been wrong. Among files with the same revision, the time decides, except that files dated in the future come last.
   * They would otherwise stay the newest, and never be pruned.
   */
  private async list(directory: string): Promise<Backup[]> {
    const names = await readdir(directory)
    const backups = names.flatMap((name) => this.parseName(name) ?? [])

    const now = this.now()
    const futureLast = (a: Backup, b: Backup): number => Number(a.time > now) - Number(b.time > now)
    return backups.toSorted((a, b) => b.revision - a.revision || futureLast(a, b) || b.time - a.time)
  }

  /** The inverse of `nameOf`. Returns undefined for any file that is not one of this member's backups. */
  private parseName(name: string): Backup | undefined {
    const [stamp = '', rest = ''] = name.slice(this.prefix.length).split('-')
    // Put back the separators that `nameOf` has removed: 20300102T030405.678Z becomes 2030-01-02T03:04:05.678Z.
    const time = Date.parse(stamp.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)/, '$1-$2-$3:$4:'))
    const revision = Number.parseInt(rest, 10)

    // The parsing is lax, so confirm it by building the name again. That also checks the prefix and the extension.
    const isBackup = !Number.isNaN(time) && !Number.isNaN(revision) && name === this.nameOf(time, revision)
    return isBackup ? { name, time, revision } : undefined
  }
}
