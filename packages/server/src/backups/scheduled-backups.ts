import { rm } from 'node:fs/promises'
import type { Logger } from 'synod/internal/core'
import { OneAtATime, startInterval } from 'synod/internal/runtime'
import type { BackupSettings } from '../config/backup-settings.ts'
import { messageOf } from '../base/exit.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import { finishesWithin } from '../base/output/finishes-within.ts'
import type { StoreDatabase } from '../snapshots/store-database.ts'
import { runBackupCommand } from './backup-command.ts'
import { BackupDirectory, type Backup } from './backup-directory.ts'
import { saveBackup, verifyBackup, type SavedFile } from './backup-file.ts'
import { BackupMount } from './backup-mount.ts'
import { BackupSchedule } from './backup-schedule.ts'
import { BackupSpace } from './backup-space.ts'
import { openConfirmedState } from './confirmed-state.ts'

/** How often the schedule and the free disk space are checked. */
const checkMs = 250
const minuteMs = 60_000
/** A directory that takes this long to be examined is reported as failing. */
const stalledMs = 10_000
/** How long a member that stops waits for the interrupted backup. */
const closingMs = 2000
/** How long a caller waits for a fresh list of the files. */
const listingMs = 1000

/** A backup is _pending_ if its file is written and verified, but `--backup-command` has not succeeded for it. */
type ListedBackup = Backup & { readonly isPending?: true }

/**
 * Saves this member's backups on schedule. Members do not coordinate, so backups do not depend on who is the leader.
 * The time of the next backup is derived from the files in the directory, so the schedule survives a restart.
 *
 * A timer starts two independent tasks: one saves a backup if it is due, and the other deletes old backups if the
 * member needs their disk space. The directory may be a network mount that hangs, so no caller waits for it for long.
 *
 * A backup's file moves twice. It is written as `directory.partial`. Then `directory.stage` moves it among the pending
 * backups, where `--backup-command` uploads it. Finally, `directory.commit` moves it among the successful backups.
 */
export class ScheduledBackups {
  /** When the newest successful backup began, in milliseconds since the epoch. 0 if there is none. */
  lastSuccess = 0
  /** The number of failed attempts since the member started. */
  failures = 0
  /** Why the last attempt failed. Undefined if it succeeded. */
  lastError: string | undefined

  private readonly member: LocalMember
  private readonly settings: BackupSettings
  /** The backup directory, `--backup-dir`. */
  private readonly directory: BackupDirectory
  /** Detects that the directory's file system is not mounted. */
  private readonly mount: BackupMount
  /** Deletes old backups when the disk is short of space. */
  private readonly space: BackupSpace
  private readonly schedule: BackupSchedule
  private readonly log: Logger
  private readonly now: () => number
  private readonly createdAt: number
  private readonly stopController = new AbortController()
  private timer: NodeJS.Timeout | undefined
  /** Runs all work on the directory in sequence, so that a mount that hangs blocks only one thread of the pool. */
  private readonly fileWork = new OneAtATime()

  // A task's promise is kept while it runs, so that the task is not started a second time.
  /** The task that saves a backup if one is due. */
  private backingUp: Promise<void> | undefined
  /** The task that frees disk space for the member. */
  private freeingSpace: Promise<void> | undefined
  /** The task that lists the files for `files`. */
  private listing: Promise<void> | undefined

  /** Set by the first call of `stop`, and shared by later calls. */
  private stopped: Promise<void> | undefined
  private lastListing: ListedBackup[] = []
  /** Whether the last attempt to free space has failed. Only the first of a series of failures is logged. */
  private isFreeingSpaceFailing = false

  constructor(
    member: LocalMember,
    { name, directory: dataDirectory }: Pick<ServerConfig, 'name' | 'directory'>,
    settings: BackupSettings,
    log: Logger,
    now: () => number = () => Date.now(),
  ) {
    this.member = member
    this.settings = settings
    this.directory = new BackupDirectory(settings.directory, name, member.identity.cluster, now)
    this.mount = new BackupMount(settings.directory, dataDirectory)
    this.space = new BackupSpace(this.directory, { directory: dataDirectory, store: () => member.store }, log)
    this.schedule = new BackupSchedule(settings.intervalMs)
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
    this.stopController.abort()
    this.stopped ??= this.awaitTasks()
    await this.stopped
  }

  private async awaitTasks(): Promise<void> {
    const hasEnded = await finishesWithin(closingMs, Promise.all([this.backingUp, this.freeingSpace]))
    if (!hasEnded) this.log.warn(`stopping without waiting for --backup-dir ${this.directory.path}`)
  }

  /**
   * When the next attempt is due. During an attempt, this is when that one was due. It is never before the member's
   * start, so that a backup does not count as overdue just because the member was down.
   */
  get dueAt(): number {
    return Math.max(this.schedule.dueAt, this.createdAt)
  }

  /**
   * The files that can be restored, newest first. A pending one has not been uploaded. While the directory is busy or
   * hangs, this is the last list that could be read.
   */
  async files(): Promise<ListedBackup[]> {
    this.listing ??= this.fileWork.run(async () => this.refreshListing()).finally(() => (this.listing = undefined))
    await finishesWithin(listingMs, this.listing)
    return this.lastListing
  }

  private async refreshListing(): Promise<void> {
    const pending = await this.directory.listPending()
    const successful = await this.directory.listSuccessful()
    this.lastListing = [...pending.map((file) => Object.assign(file, { isPending: true } as const)), ...successful]
  }

  /** Frees disk space if the member needs it, and saves a backup if one is due. Never rejects. */
  async check(): Promise<void> {
    this.beginTasks()
    await Promise.all([this.freeingSpace, this.backingUp])
  }

  private beginTasks(): void {
    if (this.stopController.signal.aborted) return

    this.freeingSpace ??= this.freeSpace().finally(() => (this.freeingSpace = undefined))
    this.backingUp ??= this.backUpIfDue().finally(() => (this.backingUp = undefined))
  }

  private async freeSpace(): Promise<void> {
    // Until there is a schedule, the directory may not have been created yet.
    if (!this.schedule.isKnown) return

    try {
      await this.fileWork.run(async () => this.space.releaseForMember())
      this.isFreeingSpaceFailing = false
    } catch (error) {
      if (!this.isFreeingSpaceFailing) this.log.error(`cannot limit the disk space of backups: ${messageOf(error)}`)
      this.isFreeingSpaceFailing = true
    }
  }

  private async backUpIfDue(): Promise<void> {
    const began = this.now()
    try {
      if (!this.schedule.isKnown) await this.resumeSchedule(began)
      if (!this.schedule.isDue(began)) return

      await this.backUp(began)
      this.schedule.succeeded(began)
      this.lastError = undefined
    } catch (error) {
      if (this.stopController.signal.aborted)
        this.log.info('the backup was interrupted, because the member is stopping')
      else this.scheduleRetry(error)
    }
  }

  /** Derives the schedule from the existing files, after the member has started. */
  private async resumeSchedule(now: number): Promise<void> {
    await this.prepareDirectory()
    this.lastSuccess = (await this.fileWork.run(async () => this.directory.newestTime(now))) ?? 0
    // `prepareDirectory` may have reported a hung mount, which has now responded.
    this.lastError = undefined
    this.schedule.resume(this.lastSuccess)
  }

  private scheduleRetry(error: unknown): void {
    const waitMs = this.schedule.failed(this.now())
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
      await this.claimDirectory()
    })
    if (await finishesWithin(stalledMs, prepared)) return

    this.failures++
    this.lastError = `--backup-dir ${this.directory.path} does not respond: check its mount`
    this.log.error(`the backup is waiting, because ${this.lastError}`)
    await prepared
  }

  /**
   * A data directory holds one history, until the cluster recovers from a reverted majority. Comparing the files
   * themselves would prove less, because a compaction removes the evidence.
   */
  private async claimDirectory(): Promise<void> {
    const { replica, snapshotOrigin } = this.member
    const setAsideIn = await this.directory.claim(`${replica.diskId} ${snapshotOrigin.generation}\n`)
    if (setAsideIn === undefined) return

    this.log.warn(
      `the older backups are from another data directory, or from before a recovery, and are now in ${setAsideIn}: ` +
        'delete them once you are sure that the cluster has lost no data',
    )
  }

  /** Writes a file, runs `--backup-command` on it, records it as successful, and deletes the backups it supersedes. */
  private async backUp(began: number): Promise<void> {
    const { directory, fileWork } = this
    const { command, intervalMs, keep } = this.settings

    await this.prepareDirectory()
    const { written, name, pendingPath } = await fileWork.run(async () => this.writeAndStage(began))

    // The command may take until the next backup is due, but gets at least a minute.
    const timeoutMs = Math.max(intervalMs, minuteMs)
    if (command !== undefined) await runBackupCommand(command, pendingPath, timeoutMs, this.stopController.signal)

    const path = await fileWork.run(async () => directory.commit(name))
    this.lastSuccess = began
    this.log.info(`saved backup ${path}`, { revision: written.revision, bytes: written.bytes, ms: this.now() - began })

    try {
      await fileWork.run(async () => directory.prune(name, keep))
    } catch (error) {
      // The backup itself has succeeded. Counting it as failed would cause a retry, which would only add another file.
      this.log.error(`cannot delete old backups: ${messageOf(error)}`)
    }
  }

  /** Writes a new file under a temporary name, verifies it, and gives it its final name among the pending backups. */
  private async writeAndStage(began: number): Promise<{ written: SavedFile; name: string; pendingPath: string }> {
    const { directory } = this
    const { signal } = this.stopController

    try {
      const reserve = async (bytes: number): Promise<void> => this.space.reserve(bytes)
      const openDatabase = async (): Promise<StoreDatabase> => openConfirmedState(this.member, signal)
      const written = await saveBackup(openDatabase, directory.partial, reserve, signal)
      await verifyBackup(directory.partial, written, signal)

      // If an existing backup has a higher revision than the new one, the cluster has probably lost data. The existing
      // backups may be the only copies of that data, so they move to a directory that is never pruned.
      const setAsideIn = await directory.setAsideIfAhead(written.revision)
      if (setAsideIn !== undefined)
        this.log.error(
          `the cluster may have lost data: its older backups have a higher revision, and are now in ${setAsideIn}`,
        )

      const name = directory.nameOf(began, written.revision)
      return { written, name, pendingPath: await directory.stage(name) }
    } finally {
      await rm(directory.partial, { force: true })
    }
  }
}
