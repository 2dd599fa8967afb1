import { accessSync, constants, mkdirSync } from 'node:fs'
import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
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
 * The backups of one member of one cluster. Other files are never touched, so a restored cluster keeps the backups of
 * its predecessor. A backup is written to `partial`, gets its name in the subdirectory `pending` once it is verified
 * (`stage`), and moves up when its upload has succeeded (`commit`).
 */
export class BackupDirectory {
  readonly path: string
  private readonly pending: string
  /** The beginning of the names of this member's files. */
  private readonly prefix: string
  private readonly now: () => number
  /** The file that is being written. */
  readonly partial: string

  constructor(path: string, member: string, cluster: string, now: () => number) {
    this.now = now
    this.path = path
    this.pending = join(path, 'pending')
    this.prefix = `${member}-${cluster}-`
    this.partial = join(this.pending, `${this.prefix}next.part`)
  }

  /** The name is MEMBER-CLUSTER-20300102T030405.678Z-REVISION.db. `time` is in milliseconds since the epoch. */
  nameOf(time: number, revision: number): string {
    return `${this.prefix}${new Date(time).toISOString().replaceAll(/[-:]/g, '')}-${revision}.db`
  }

  /** The time of the newest backup. Files from the future, left by a wrong clock, must not postpone the next one. */
  async newestTime(now: number): Promise<number | undefined> {
    return (await this.list(this.path)).find(({ time }) => time <= now)?.time
  }

  /** The successful backups, newest first. */
  async saved(): Promise<Backup[]> {
    return this.list(this.path)
  }

  /** The verified files whose `--backup-command` has failed or is still running, newest first. */
  async staged(): Promise<Backup[]> {
    return this.list(this.pending).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return []
      throw error
    })
  }

  async prepare(): Promise<void> {
    await mkdir(this.pending, { recursive: true, mode: 0o700 })
  }

  /** Gives the verified file its name, and deletes the files of earlier failed attempts. Returns its path. */
  async stage(name: string): Promise<string> {
    await rename(this.partial, join(this.pending, name))
    await syncDirectoryAsync(this.pending)
    await this.deleteOthers(this.pending, name, 0)
    return join(this.pending, name)
  }

  /** Moves a staged file among the successful backups. Returns its path. */
  async commit(name: string): Promise<string> {
    await rename(join(this.pending, name), join(this.path, name))
    await syncDirectoryAsync(this.path)
    return join(this.path, name)
  }

  /**
   * Protects the backups of a cluster that has lost its data and started again under the same ID. That shows when a
   * saved backup has a higher revision than the new one's `revision`. All saved backups then move to a subdirectory
   * that is never pruned, and its path is returned. Otherwise this returns undefined.
   */
  async setAsideIfAhead(revision: number): Promise<string | undefined> {
    const backups = await this.list(this.path)
    if (backups.every((backup) => backup.revision <= revision)) return undefined

    const earlier = join(this.path, 'earlier')
    await mkdir(earlier, { recursive: true, mode: 0o700 })
    // The highest revision moves last, so that the next attempt continues after a crash.
    for (const { name } of backups.toSorted((a, b) => a.revision - b.revision))
      await rename(join(this.path, name), join(earlier, name))
    await syncDirectoryAsync(earlier)
    return earlier
  }

  /** Deletes the oldest backups so that `keep` remain. The one named `newest` always remains. */
  async prune(newest: string, keep: number): Promise<void> {
    await this.deleteOthers(this.path, newest, keep - 1)
  }

  /** Deletes all backups except `kept` and the newest `spared` others. */
  private async deleteOthers(directory: string, kept: string, spared: number): Promise<void> {
    const others = (await this.list(directory)).filter(({ name }) => name !== kept)
    for (const { name } of others.slice(spared)) await rm(join(directory, name), { force: true })
  }

  /**
   * Newest first. The revision decides, because the clock may have been wrong. Among files with the same revision, those
   * from the future count as the oldest, or they would be kept forever.
   */
  private async list(directory: string): Promise<Backup[]> {
    const names = await readdir(directory)
    const backups = names.flatMap((name) => this.parseName(name) ?? [])

    const now = this.now()
    return backups.toSorted(
      (a, b) => b.revision - a.revision || Number(a.time > now) - Number(b.time > now) || b.time - a.time,
    )
  }

  /** The inverse of `nameOf`. Returns undefined for any file that is not one of this member's backups. */
  private parseName(name: string): Backup | undefined {
    const [stamp = '', rest = ''] = name.slice(this.prefix.length).split('-')
    const time = Date.parse(stamp.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)/, '$1-$2-$3:$4:'))
    const revision = Number.parseInt(rest, 10)

    const isBackup = !Number.isNaN(time + revision) && name === this.nameOf(time, revision)
    return isBackup ? { name, time, revision } : undefined
  }
}
