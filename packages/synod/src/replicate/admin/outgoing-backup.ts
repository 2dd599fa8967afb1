import { createReadStream, existsSync, readdirSync, rmSync, statfsSync, statSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Rejected } from '../../core/index.ts'

const mebibyte = 2 ** 20
/** The disk space that a backup must leave free for the journal. */
const reserveBytes = 64 * mebibyte

type WriteBackup = (file: string, options: { readonly signal: AbortSignal }) => Promise<void>

/**
 * Sends backups to an administrator. Each backup is first written to a temporary file in the data directory, and then
 * sent from there.
 *
 * While a backup is being written, the member must keep the old state in memory or in SQLite's write-ahead log. Writing
 * straight to the network would let a slow download prolong that. The file also has checksums, with which the receiver
 * can verify the transfer.
 */
export class OutgoingBackup {
  private readonly dataDirectory: string
  private readonly folder: string
  private readonly writeBackup: WriteBackup
  private isBusy = false

  /** Removes any file that a crash has left. This process must already hold the lock on the data directory. */
  constructor(dataDirectory: string, writeBackup: WriteBackup) {
    this.dataDirectory = dataDirectory
    this.folder = join(dataDirectory, 'outgoing-backup')
    this.writeBackup = writeBackup
    if (existsSync(this.folder)) rmSync(this.folder, { recursive: true, force: true })
  }

  /**
   * Writes a backup, and yields its bytes. Throws `Rejected` if another one is in progress, or the disk is too full.
   */
  async *send(signal: AbortSignal): AsyncGenerator<Uint8Array> {
    if (this.isBusy)
      throw new Rejected('this member is already sending a backup: try again later', { code: 'overloaded' })
    this.checkSpace()

    this.isBusy = true
    try {
      const file = join(this.folder, 'backup')
      await mkdir(this.folder, { recursive: true })
      await this.writeBackup(file, { signal })

      for await (const chunk of createReadStream(file, { highWaterMark: mebibyte / 4 }))
        yield new Uint8Array(chunk as Buffer)
    } finally {
      // The next backup may begin only once the folder is gone, or removing it has failed.
      await rm(this.folder, { recursive: true, force: true }).finally(() => (this.isBusy = false))
    }
  }

  /**
   * Throws `Rejected` unless the disk has room for a backup. The state is at most as large as the directory's files.
   * Twice that is needed, because a database is first compacted into a temporary copy.
   */
  private checkSpace(): void {
    const sizes = readdirSync(this.dataDirectory).map(
      (name) => statSync(join(this.dataDirectory, name), { throwIfNoEntry: false })?.size ?? 0,
    )
    const directoryBytes = sizes.reduce((sum, size) => sum + size, 0)
    const needed = 2 * directoryBytes + reserveBytes

    const { bavail: availableBlocks, bsize: blockSize } = statfsSync(this.dataDirectory)
    const free = availableBlocks * blockSize
    if (free >= needed) return

    throw new Rejected(
      `a backup needs up to ${Math.ceil(needed / mebibyte)} MiB in ${this.dataDirectory}, but ${Math.floor(free / mebibyte)} MiB ` +
        'are free: free some space, or use another member',
      { code: 'overloaded' },
    )
  }
}
