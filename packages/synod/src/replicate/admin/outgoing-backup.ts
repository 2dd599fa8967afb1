import { createReadStream, existsSync, readdirSync, rmSync, statfsSync, statSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Rejected } from '../../core/index.ts'

const mebibyte = 2 ** 20
/** The disk space that a backup must leave free for the journal. */
const reserveBytes = 64 * mebibyte

type Backup = (file: string, options: { readonly signal: AbortSignal }) => Promise<void>

/**
 * Sends backups to an administrator. Each is first written to the data directory, so a slow download keeps no old state
 * in memory or in the WAL, and the file's checksums cover the transfer too.
 */
export class OutgoingBackup {
  private readonly data: string
  private readonly folder: string
  private readonly backup: Backup
  private isBusy = false

  /** Removes the backup that a crash may have left. The data directory must be locked. */
  constructor(data: string, backup: Backup) {
    this.data = data
    this.folder = join(data, 'outgoing-backup')
    this.backup = backup
    if (existsSync(this.folder)) rmSync(this.folder, { recursive: true, force: true })
  }

  /** Writes a backup, and yields its bytes. Throws `Rejected` if another one is in progress, or the disk is too full. */
  async *send(signal: AbortSignal): AsyncGenerator<Uint8Array> {
    if (this.isBusy)
      throw new Rejected('this member is already sending a backup: try again later', { code: 'overloaded' })
    this.checkSpace()

    this.isBusy = true
    try {
      const file = join(this.folder, 'backup')
      await mkdir(this.folder, { recursive: true })
      await this.backup(file, { signal })

      for await (const chunk of createReadStream(file, { highWaterMark: mebibyte / 4 }))
        yield new Uint8Array(chunk as Buffer)
    } finally {
      await rm(this.folder, { recursive: true, force: true }).finally(() => (this.isBusy = false))
    }
  }

  /**
   * Throws `Rejected` unless the disk has room for a backup. The state is at most as large as the directory's files.
   * Twice that is needed, because a database is first compacted into a temporary copy.
   */
  private checkSpace(): void {
    const sizes = readdirSync(this.data).map(
      (name) => statSync(join(this.data, name), { throwIfNoEntry: false })?.size ?? 0,
    )
    const needed = sizes.reduce((sum, size) => sum + 2 * size, reserveBytes)

    const { bavail, bsize } = statfsSync(this.data)
    const free = bavail * bsize
    if (free >= needed) return

    throw new Rejected(
      `a backup needs up to ${Math.ceil(needed / mebibyte)} MiB in ${this.data}, but ${Math.floor(free / mebibyte)} MiB ` +
        'are free: free some space, or use another member',
      { code: 'overloaded' },
    )
  }
}
