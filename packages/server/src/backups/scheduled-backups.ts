import { rm } from 'node:fs/promises'
import type { Logger } from 'synod/internal/core'
import { OneAtATime, startInterval } from 'synod/internal/runtime'
import type { BackupSettings } from '../config/backup-settings.ts'
import { messageOf } from '../base/exit.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import { finishesWithin } from '../base/output/finishes-within.ts'
import { StoreDatabase } from '../snapshots/store-database.ts'
import { runBackupCommand } from './backup-command.ts'
import { BackupDirectory, type Backup } from './backup-directory.ts'
import { saveBackup, verifyBackup, type SavedFile } from './backup-file.ts'
import { BackupMount } from './backup-mount.ts'
import { BackupSpace } from './backup-space.ts'

/** How often the schedule and the free disk space are checked. */
const checkMs = 250
const minute = 60_000
/** A directory that takes this long to be examined is reported as failing. */
const stalledMs = 10_000
/** How long a member that stops waits for the interrupted backup. */
const closingMs = 2000
/** How long a caller waits for a fresh list of the files. */
const listingMs = 1000

/** A pending backup is verified, but its `--backup-command` has not succeeded. */
type ListedBackup = Backup & { readonly isPending?: true }

/**
 * Saves this member's backups on schedule. Members do not coordinate, so that backups do not depend on who leads. The
 * schedule follows from the files in the directory, and so survives a restart.
 */
export class ScheduledBackups {
  /** When the newest successful backup began, in milliseconds since the epoch. 0 if there is none. */
  lastSuccess = 0
  failures = 0
  /** Why the last attempt failed. Undefined if it succeeded. */
  lastError: string | undefined
  private readonly member: LocalMember
  private readonly settings: BackupSettings
  private readonly directory: BackupDirectory
  private readonly mount: BackupMount
  private readonly space: BackupSpace
  private readonly log: Logger
  private readonly now: () => number
  private readonly createdAt: number
  private readonly stopping = new AbortController()
  private timer: NodeJS.Timeout | undefined
  /** All work on the directory goes through here, so a mount that hangs occupies only one thread. */
  private readonly fileWork = new OneAtATime()
  // Each of these four is set while its task runs, so that no task overlaps itself: waiting for the others at a stop
  // (which stays set), saving a backup, freeing disk space, and listing the files.
  private stopped: Promise<void> | undefined
  private backingUp: Promise<void> | undefined
  private releasing: Promise<void> | undefined
  private listing: Promise<void> | undefined
  /** The result of the last listing. */
  private listed: ListedBackup[] = []
  private isReleaseFailing = false
  /** How long to wait if the next attempt fails. */
  private retryMs = minute
  /** The next backup is due `waitMs` after `since`. Undefined until the directory has been read. */
  private next: { readonly since: number; readonly waitMs: number } | undefined

  constructor(
    member: LocalMember,
    { name, directory }: Pick<ServerConfig, 'name' | 'directory'>,
    settings: BackupSettings,
    log: Logger,
    now: () => number = () => Date.now(),
  ) {
    this.member = member
    this.settings = settings
    this.directory = new BackupDirectory(settings.directory, name, member.identity.cluster, now)
    this.mount = new BackupMount(settings.directory, directory)
    this.space = new BackupSpace(this.directory, { directory, store: () => member.store }, log)
    this.log = log
    this.now = now
    this.createdAt = now()
  }

  start(): void {
    this.timer = startInterval(() => this.beginTasks(), checkMs)
    void this.check()
  }

  /** Interrupts a backup in progress. Does not wait long for a directory that hangs. */
  async stop(): Promise<void> {
    clearInterval(this.timer)
    this.stopping.abort()
    this.stopped ??= this.awaitTasks()
    await this.stopped
  }

  private async awaitTasks(): Promise<void> {
    const hasEnded = await finishesWithin(closingMs, Promise.all([this.backingUp, this.releasing]))
    if (!hasEnded) this.log.warn(`stopping without waiting for --backup-dir ${this.directory.path}`)
  }

  /** When the next attempt is due, or when the one in progress was. */
  get dueAt(): number {
    const scheduled = this.next === undefined ? 0 : this.next.since + this.next.waitMs
    return Math.max(scheduled, this.createdAt)
  }

  /**
   * The files that can be restored, newest first. A pending one has not been uploaded. While the directory is busy or
   * hangs, this is the last list that could be read.
   */
  async files(): Promise<ListedBackup[]> {
    this.listing ??= this.fileWork.run(async () => this.list()).finally(() => (this.listing = undefined))
    await finishesWithin(listingMs, this.listing)
    return this.listed
  }

  private async list(): Promise<void> {
    const staged = await this.directory.staged()
    const saved = await this.directory.saved()
    this.listed = [...staged.map((file) => Object.assign(file, { isPending: true } as const)), ...saved]
  }

  /** Frees disk space if the member needs it, and saves a backup if one is due. Never rejects. */
  async check(): Promise<void> {
    this.beginTasks()
    await Promise.all([this.releasing, this.backingUp])
  }

  private beginTasks(): void {
    if (this.stopping.signal.aborted) return

    this.releasing ??= this.releaseSpace().finally(() => (this.releasing = undefined))
    this.backingUp ??= this.backUpIfDue().finally(() => (this.backingUp = undefined))
  }

  private async releaseSpace(): Promise<void> {
    // The directory may not exist before the first attempt.
    if (this.next === undefined) return

    try {
      await this.fileWork.run(async () => this.space.release())
      this.isReleaseFailing = false
    } catch (error) {
      if (!this.isReleaseFailing) this.log.error(`cannot limit the disk space of backups: ${messageOf(error)}`)
      this.isReleaseFailing = true
    }
  }

  private async backUpIfDue(): Promise<void> {
    const { intervalMs } = this.settings
    const began = this.now()
    try {
      // The first run derives the schedule from the existing files. Without a backup, one is due at once.
      if (this.next === undefined) {
        await this.prepareDirectory()
        this.lastSuccess = (await this.fileWork.run(async () => this.directory.newestTime(began))) ?? 0
        this.lastError = undefined
        this.next = { since: this.lastSuccess, waitMs: this.lastSuccess === 0 ? 0 : intervalMs }
      }

      // Nothing is due during the wait. If the clock was set back to before the wait began, a backup is due at once.
      if (began >= this.next.since && began < this.next.since + this.next.waitMs) return

      await this.backUp(began)
      this.next = { since: began, waitMs: intervalMs }
      this.retryMs = minute
      this.lastError = undefined
    } catch (error) {
      if (this.stopping.signal.aborted) this.log.info('the backup was interrupted, because the member is stopping')
      else this.scheduleRetry(error)
    }
  }

  /** Records a failed attempt. The wait before the next one doubles each time, up to the backup interval. */
  private scheduleRetry(error: unknown): void {
    const waitMs = Math.min(this.retryMs, this.settings.intervalMs)
    this.next = { since: this.now(), waitMs }
    this.retryMs = 2 * waitMs

    this.failures++
    this.lastError = messageOf(error)
    const lastSuccess = this.lastSuccess === 0 ? 'never' : new Date(this.lastSuccess).toISOString()
    this.log.error(`the backup failed, and is retried in ${waitMs / 1000} s: ${messageOf(error)}`, { lastSuccess })
  }

  /**
   * Creates the directory. Rejects if its mount is missing. If the mount hangs, this logs an error and keeps waiting.
   */
  private async prepareDirectory(): Promise<void> {
    const prepared = this.fileWork.run(async () => {
      await this.mount.check()
      await this.directory.prepare()
    })
    if (await finishesWithin(stalledMs, prepared)) return

    this.failures++
    this.lastError = `--backup-dir ${this.directory.path} does not respond: check its mount`
    this.log.error(`the backup is waiting, because ${this.lastError}`)
    await prepared
  }

  private async backUp(began: number): Promise<void> {
    const { directory, fileWork } = this
    const { command, intervalMs, keep } = this.settings

    await this.prepareDirectory()
    const { saved, name, staged } = await fileWork.run(async () => this.writeAndStage(began))

    const timeoutMs = Math.max(intervalMs, minute)
    if (command !== undefined) await runBackupCommand(command, staged, timeoutMs, this.stopping.signal)

    const path = await fileWork.run(async () => directory.commit(name))
    this.lastSuccess = began
    this.log.info(`saved backup ${path}`, { revision: saved.revision, bytes: saved.bytes, ms: this.now() - began })

    try {
      await fileWork.run(async () => directory.prune(name, keep))
    } catch (error) {
      // Another attempt would only add a file, so this does not fail the backup.
      this.log.error(`cannot delete old backups: ${messageOf(error)}`)
    }
  }

  /** Writes and verifies a new file. `staged` is its path among the pending ones. */
  private async writeAndStage(began: number): Promise<{ saved: SavedFile; name: string; staged: string }> {
    const { directory } = this
    const { signal } = this.stopping

    try {
      const reserve = async (bytes: number): Promise<void> => this.space.reserve(bytes)
      const saved = await saveBackup(async () => this.readState(), directory.partial, reserve, signal)
      await verifyBackup(directory.partial, saved, signal)

      const earlier = await directory.setAsideIfAhead(saved.revision)
      if (earlier !== undefined)
        this.log.error(
          `the cluster may have lost data: its older backups have a higher revision, and are now in ${earlier}`,
        )

      const name = directory.nameOf(began, saved.revision)
      return { saved, name, staged: await directory.stage(name) }
    } finally {
      await rm(directory.partial, { force: true })
    }
  }

  /**
   * Opens the store's current state after a linearizable read. Without that read, a member that is cut off from the
   * others would replace good backups with copies of an old state.
   */
  private async readState(): Promise<StoreDatabase> {
    const { member } = this
    const { signal } = this.stopping
    signal.throwIfAborted()

    return new Promise((resolve, reject) => {
      const abort = (): void => fail('the member is stopping')
      const fail = (why: string): void => {
        signal.removeEventListener('abort', abort)
        reject(new Error(why))
      }
      const readable = (): void => {
        if (signal.aborted) return
        if (member.isRolledBack) return fail('this member is being repaired')
        if (member.store.alarms.corrupt) return fail('the CORRUPT alarm is active')
        signal.removeEventListener('abort', abort)
        // This callback runs inside the member, which an exception would halt.
        try {
          resolve(new StoreDatabase(member.store))
        } catch (error) {
          reject(error)
        }
      }

      signal.addEventListener('abort', abort)
      member.read(readable, ({ message }) => fail(`this member cannot reach a quorum (${message})`))
    })
  }
}
