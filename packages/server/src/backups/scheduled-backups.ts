import { rm } from 'node:fs/promises'
import type { Logger } from 'synod/internal/core'
import { startInterval } from 'synod/internal/runtime'
import type { BackupSettings } from '../config/backup-settings.ts'
import { messageOf } from '../config/exit.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import { StoreDatabase } from '../snapshots/store-database.ts'
import { runBackupCommand } from './backup-command.ts'
import { BackupDirectory, type Backup } from './backup-directory.ts'
import { saveBackup, verifyBackup } from './backup-file.ts'
import { BackupSpace } from './backup-space.ts'

const checkMs = 250
const minute = 60_000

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
  private readonly space: BackupSpace
  private readonly log: Logger
  private readonly now: () => number
  private readonly createdAt: number
  private readonly stopping = new AbortController()
  private timer: NodeJS.Timeout | undefined
  // Each task runs only once at a time, so that a mount that hangs cannot occupy the thread pool that the journal needs.
  private running: Promise<void> | undefined
  private releasing: Promise<void> | undefined
  private listing: Promise<ListedBackup[]> | undefined
  private isReleaseFailing = false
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
    this.space = new BackupSpace(this.directory, { directory, store: () => member.store }, log)
    this.log = log
    this.now = now
    this.createdAt = now()
  }

  start(): void {
    this.timer = startInterval(() => void this.check(), checkMs)
    void this.check()
  }

  /** Interrupts a backup in progress. */
  async stop(): Promise<void> {
    clearInterval(this.timer)
    this.stopping.abort()
    await Promise.all([this.running, this.releasing])
  }

  /** When the next attempt is due, or when the one in progress was. Undefined until the directory has been read. */
  get dueAt(): number | undefined {
    return this.next && Math.max(this.next.since + this.next.waitMs, this.createdAt)
  }

  /** The files that can be restored, newest first. A pending one has not been uploaded. */
  async files(): Promise<ListedBackup[]> {
    return (this.listing ??= this.list().finally(() => (this.listing = undefined)))
  }

  private async list(): Promise<ListedBackup[]> {
    const staged = await this.directory.staged()
    return [
      ...staged.map((file) => Object.assign(file, { isPending: true } as const)),
      ...(await this.directory.saved()),
    ]
  }

  /** Frees disk space if the member needs it, and saves a backup if one is due. Never rejects. */
  async check(): Promise<void> {
    await (this.releasing ??= this.releaseSpace().finally(() => (this.releasing = undefined)))
    if (this.stopping.signal.aborted) return
    this.running ??= this.backUpIfDue().finally(() => (this.running = undefined))
    await this.running
  }

  private async releaseSpace(): Promise<void> {
    try {
      await this.space.release()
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
      if (this.next === undefined) {
        this.lastSuccess = (await this.directory.newestTime(began)) ?? 0
        this.next = { since: this.lastSuccess, waitMs: this.lastSuccess === 0 ? 0 : intervalMs }
      }
      // If the clock has been set back, the wait ends early rather than late.
      if (began >= this.next.since && began < this.next.since + this.next.waitMs) return
      await this.backUp(began)
      this.next = { since: began, waitMs: intervalMs }
      this.retryMs = minute
      this.lastError = undefined
    } catch (error) {
      if (this.stopping.signal.aborted)
        return this.log.info('the backup was interrupted, because the member is stopping')
      const waitMs = Math.min(this.retryMs, intervalMs)
      this.next = { since: this.now(), waitMs }
      this.retryMs = 2 * waitMs
      this.failures++
      this.lastError = messageOf(error)
      const lastSuccess = this.lastSuccess === 0 ? 'never' : new Date(this.lastSuccess).toISOString()
      this.log.error(`the backup failed, and is retried in ${waitMs / 1000} s: ${messageOf(error)}`, { lastSuccess })
    }
  }

  private async backUp(began: number): Promise<void> {
    const { directory } = this
    const { command, intervalMs, keep } = this.settings
    const { signal } = this.stopping
    await directory.prepare()
    let name: string
    try {
      const reserve = async (bytes: number): Promise<void> => this.space.reserve(bytes)
      const saved = await saveBackup(async () => this.readState(), directory.partial, reserve, signal)
      await verifyBackup(directory.partial, saved, signal)
      const earlier = await directory.setAsideIfAhead(saved.revision)
      if (earlier !== undefined)
        this.log.error(
          `the cluster may have lost data: its older backups have a higher revision, and are now in ${earlier}`,
        )
      name = directory.nameOf(began, saved.revision)
      const staged = await directory.stage(name)
      const timeoutMs = Math.max(intervalMs, minute)
      if (command !== undefined) await runBackupCommand(command, staged, timeoutMs, signal)
      const path = await directory.commit(name)
      this.lastSuccess = began
      this.log.info(`saved backup ${path}`, { revision: saved.revision, bytes: saved.bytes, ms: this.now() - began })
    } finally {
      await rm(directory.partial, { force: true })
    }
    // Another attempt would only add a file, so this does not fail the backup.
    await directory.prune(name, keep).catch((error: unknown) => {
      this.log.error(`cannot delete old backups: ${messageOf(error)}`)
    })
  }

  /** A linearizable read. A member that is cut off would otherwise replace good backups with copies of an old state. */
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
        // The member calls this, and an exception would stop it.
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
